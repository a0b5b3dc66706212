package engine_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// keepingParts is the log of a release below level 14, which left the parts of an effect after its commit.
type keepingParts struct{ storage.Log }

func (l keepingParts) Propose(ctx context.Context, entry []byte) ([]byte, error) {
	const kindDropUpload = 811
	if kind, _ := binary.Uvarint(entry[1:]); kind == kindDropUpload {
		return nil, errors.New("the parts stay")
	}
	return l.Log.Propose(ctx, entry)
}

func TestDatabaseSurvivesRestartStreamAndPowerCut(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.SetLevel(13) // later levels sync the file to discard the parts
	f.Attach(keepingParts{f.Log})
	ctx := context.Background()
	alice := f.AddAccount("alice@example.org")
	d, err := f.CreateDatabase(ctx, "shop", alice.Address, 0)
	f.Must(err)
	f.MustSQL(alice, "shop",
		"CREATE TABLE t (a, b); INSERT INTO t VALUES (random(), datetime('now'))")
	early := filepath.Join(copyState(f), "state", engine.DatabaseFileName(d.ID))
	// This write is too large for one command.
	f.MustSQL(alice, "shop", "INSERT INTO t SELECT randomblob(1000), 1 FROM json_each('["+
		strings.Repeat("1,", 1999)+"1]')")
	f.MustSQL(alice, "shop", "UPDATE t SET b = 5")
	if n := f.Count("SELECT count(*) FROM database_part"); n < 2 {
		t.Fatalf("%d parts, want at least 2", n)
	}
	sum := f.Sound()

	// Send the state to another node.
	var stream bytes.Buffer
	_, err = f.Machine().Persist(ctx)
	f.Must(err)
	state, err := f.Machine().Stream(ctx)
	f.Must(err)
	_, err = state.WriteTo(&stream)
	f.Must(err)
	f.Must(state.Close())
	other := storagetest.NewFixture(t)
	_, err = other.ServeSQL(ctx, storage.SQLRun, emptySQLRequest(f, d.ID)) // it has met the database before
	f.Must(err)
	f.Must(other.Machine().Restore(&stream))
	if got := other.Sound().Sum; got != sum.Sum {
		t.Fatal("the state that was received differs")
	}
	other.Log.Entries = nil
	if got := other.MustSQL(alice, "shop", "SELECT count(*) FROM t"); got[0][0] != int64(2001) {
		t.Fatalf("got %v, want 2001 rows", got)
	}
	other.MustSQL(alice, "shop", "DELETE FROM t")

	// A power cut sets the file back, but not mail.db.
	f.Must(f.Store.Close())
	file := filepath.Join(f.Dir, "state", engine.DatabaseFileName(d.ID))
	f.Must(os.Remove(file))
	for _, suffix := range []string{"-wal", "-shm"} {
		f.Must(engine.RemoveIfThere(file + suffix))
	}
	copyFile(t, early, file)
	copyFile(t, early+"-wal", file+"-wal")
	mail, err := engine.OpenWriter(engine.MailFile(filepath.Join(f.Dir, "state")))
	f.Must(err)
	_, err = mail.Exec("UPDATE applied SET databases = 0") // nothing was noted as durable yet
	f.Must(errors.Join(err, mail.Close()))
	again := storagetest.OpenFixture(t, f.Dir)
	if again.Machine().Applied() >= sum.Index {
		t.Fatalf("applied %d of %d with a file set back", again.Machine().Applied(), sum.Index)
	}
	for _, e := range f.Log.Entries {
		if e.Index > again.Machine().Applied() {
			_, err := again.Machine().Apply([]engine.Entry{e})
			f.Must(err)
		}
	}
	if got := again.Sound().Sum; got != sum.Sum {
		t.Fatal("the log did not bring the file back")
	}
	if got := again.MustSQL(alice, "shop", "SELECT count(*), sum(b) FROM t"); got[0][0] != int64(2001) || got[0][1] != int64(5*2001) {
		t.Fatalf("got %v, want 2001 rows with the sum 10005", got)
	}
	f.Store = again.Store // for the cleanup
}

// exerciseDatabases uses each command of the users' databases.
func exerciseDatabases(f *storagetest.Fixture, a, b storage.Account) {
	f.T.Helper()
	ctx := context.Background()
	for _, name := range []string{"shop", "notes"} {
		_, err := f.CreateDatabase(ctx, name, a.Address, 1<<30)
		f.Must(err)
		f.MustSQL(a, name, "CREATE TABLE t (a, b); INSERT INTO t VALUES (1, random())")
	}

	_, err := f.GrantDatabase(ctx, "shop", b.Address, "write")
	f.Must(err)
	f.MustSQL(b, "shop", "INSERT INTO t SELECT randomblob(1000), 1 FROM json_each('["+
		strings.Repeat("1,", 499)+"1]')")
	_, err = f.SetDatabaseQuota(ctx, "notes", 0)
	f.Must(err)
	f.Must(f.DropDatabase(ctx, "notes"))
	_, err = f.RestoreDatabase(ctx, "notes", "")
	f.Must(err)
	_, err = f.AddToken(ctx, b.Address, "program", 0)
	f.Must(err)
	f.MustSQL(a, "notes", "BEGIN; DELETE FROM t; CREATE INDEX i ON t (a); COMMIT; VACUUM")
}

// emptySQLRequest is the request of another node to run nothing on a database.
func emptySQLRequest(f *storagetest.Fixture, id int64) []byte {
	body, err := cbor.Marshal(map[int]int64{1: id})
	f.Must(err)
	return body
}
