package engine_test

import (
	"os"
	"path/filepath"
	"testing"

	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// TestCheckpointSkipsDamagedDatabase: a database that cannot be read keeps no other file's WAL from
// being copied.
func TestCheckpointSkipsDamagedDatabase(t *testing.T) {
	f := storagetest.NewFixture(t)
	a := f.AddAccount("ann@example.org")
	exerciseDatabases(f, a, f.AddAccount("bob@example.org"))
	f.MustSQL(a, "shop", "INSERT INTO t VALUES (2, 2)") // not yet synced

	for i := range 40 {
		f.MustDeliver(storagetest.RawMessage(i, 2000), a)
	}

	size := func() int64 {
		info, err := os.Stat(engine.MailFile(f.Machine().Dir()))
		f.Must(err)
		return info.Size()
	}

	before := size()
	files, err := filepath.Glob(filepath.Join(f.Machine().Dir(), "databases", "*.db"))
	f.Must(err)
	f.Must(os.Rename(files[0], files[0]+".gone"))
	f.Must(os.Mkdir(files[0], 0o700)) // nobody can open it

	if err := f.Machine().CopyWAL(); err == nil {
		t.Error("CopyWAL succeeded, want an error for the unreadable database")
	}
	if size() <= before {
		t.Error("mail.db was not written to")
	}
}
