package sql_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"trivet/storage"
	"trivet/storage/database"
	"trivet/storage/engine"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

// feedAfter returns the changes after a version, one on each line.
func feedAfter(f *storagetest.Fixture, a storage.Account, after uint64) string {
	f.T.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // return the stored changes without waiting
	changes, err := f.DatabaseChanges(ctx, sql.SQLUser{AccountID: a.ID}, "shop", after)
	f.Must(err)

	var lines []string
	for _, c := range changes {
		lines = append(lines, fmt.Sprintf("%d %s", c.Version, c.Rows))
	}
	return strings.Join(lines, "\n")
}

func TestFeed(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	alice := f.AddAccount("alice@example.org")
	bob := f.AddAccount("bob@example.org")
	_, err := f.CreateDatabase(ctx, "shop", alice.Address, 0)
	f.Must(err)
	f.MustSQL(alice, "shop", "CREATE TABLE t (id INTEGER PRIMARY KEY, a, "+
		"b GENERATED ALWAYS AS (a || '!')); CREATE TABLE n (a, b); "+
		"CREATE VIRTUAL TABLE w USING fts5(x)")
	stop, cancel := context.WithCancel(ctx)
	cancel()

	if _, err := f.DatabaseChanges(stop, sql.SQLUser{AccountID: alice.ID}, "shop", 0); err == nil ||
		!strings.Contains(err.Error(), "feed of this database is off") {
		t.Errorf("before it is on: %v", err)
	}

	d, err := f.SetDatabaseFeed(ctx, "shop", true)
	f.Must(err)
	from := d.Version

	tests := []struct{ sql, want string }{
		{"INSERT INTO t (a) VALUES ('x'), (x'00ff')",
			`[{"table":"t","op":"insert","row":{"a":"x","id":1}},{"table":"t","op":"insert","row":{"a":{"base64":"AP8="},"id":2}}]`},
		{"UPDATE t SET a = 1.5 WHERE id = 1",
			`[{"table":"t","op":"update","row":{"a":1.5},"old":{"a":"x","id":1}}]`},
		{"DELETE FROM t WHERE id = 2",
			`[{"table":"t","op":"delete","old":{"a":{"base64":"AP8="},"id":2}}]`},
		{"INSERT INTO n VALUES (NULL, 7)",
			`[{"table":"n","op":"insert","row":{"_rowid_":1,"a":null,"b":7}}]`},
		{"BEGIN; INSERT INTO n VALUES (1, 1); SAVEPOINT s; INSERT INTO n VALUES (2, 2); " +
			"ROLLBACK TO s; UPDATE t SET a = 'y'; COMMIT",
			`[{"table":"n","op":"insert","row":{"_rowid_":2,"a":1,"b":1}},{"table":"t","op":"update","row":{"a":"y"},"old":{"a":1.5,"id":1}}]`},
		{"CREATE TABLE later (k TEXT PRIMARY KEY) WITHOUT ROWID", ""},
		{"INSERT INTO w VALUES ('word')", ""},
		{"INSERT INTO later VALUES ('k')", `[{"table":"later","op":"insert","row":{"k":"k"}}]`},
	}

	for i, test := range tests {
		f.MustSQL(alice, "shop", test.sql)
		if got, want := feedAfter(f, alice, from+uint64(i)),
			fmt.Sprintf("%d %s", from+uint64(i)+1, test.want); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", test.sql, got, want)
		}
	}

	if _, err := f.SQL(alice, "shop", "INSERT INTO t (id) VALUES (50), (1)"); err == nil {
		t.Error("a row twice")
	}

	last := from + uint64(len(tests))
	if got := feedAfter(f, alice, last); got != "" {
		t.Errorf("of a statement that failed: %s, want none", got)
	}
	if got := feedAfter(f, alice, from); strings.Count(got, "\n") != len(tests)-1 {
		t.Errorf("from the beginning: %s", got)
	}

	for after, words := range map[uint64]string{from - 1: "have expired from the feed",
		last + 1: "no such version"} {
		if _, err := f.DatabaseChanges(stop, sql.SQLUser{AccountID: alice.ID}, "shop",
			after); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("after %d: got %v, want an error with %q", after, err, words)
		}
	}

	if _, err := f.DatabaseChanges(stop, sql.SQLUser{AccountID: bob.ID}, "shop",
		from); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("somebody else: %v, want kind %v", err, storage.KindNotFound)
	}

	_, err = f.GrantDatabase(ctx, "shop", bob.Address, "read")
	f.Must(err)
	if got := feedAfter(f, bob, last-1); !strings.Contains(got, "later") {
		t.Errorf("with a grant: %s, want it to contain later", got)
	}

	f.Sound()
	f.Replayed(3)
	_, err = f.SetDatabaseFeed(ctx, "shop", false)
	f.Must(err)

	if n := f.Count("SELECT count(*) FROM database_change"); n != 0 {
		t.Errorf("%d changes are left, want 0", n)
	}
}

// A node that is behind waits for a version that the client saw elsewhere. A node that has caught up reports
// that the version does not exist.
func TestFeedWaitsForNewerVersion(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	alice := f.AddAccount("alice@example.org")
	_, err := f.CreateDatabase(ctx, "shop", alice.Address, 0)
	f.Must(err)
	f.MustSQL(alice, "shop", "CREATE TABLE t (a)")
	d, err := f.SetDatabaseFeed(ctx, "shop", true)
	f.Must(err)

	follow := func(after uint64) ([]sql.DatabaseChange, error) {
		return f.DatabaseChanges(ctx, sql.SQLUser{AccountID: alice.ID}, "shop", after)
	}

	asked := make(chan struct{})
	var once sync.Once
	f.SetSQLBarrier(func(context.Context) error {
		once.Do(func() { close(asked) })
		return engine.Fail("ask the leader", storage.KindNoQuorum, "there is none")
	})

	type answer struct {
		changes []sql.DatabaseChange
		err     error
	}

	got := make(chan answer)
	go func() {
		changes, err := follow(d.Version + 1)
		got <- answer{changes, err}
	}()

	<-asked
	f.MustSQL(alice, "shop", "INSERT INTO t VALUES (1)")
	f.MustSQL(alice, "shop", "INSERT INTO t VALUES (2)")

	if a := <-got; a.err != nil || len(a.changes) != 1 || a.changes[0].Version != d.Version+2 {
		t.Errorf("behind the others: %+v", a)
	}

	f.SetSQLBarrier(func(context.Context) error { return nil })
	if _, err := follow(d.Version + 3); !errors.Is(err, sql.ErrNoVersion) {
		t.Errorf("a version that there is nowhere: %v, want %v", err, sql.ErrNoVersion)
	}
}

// The feed keeps a bounded number of transactions.
func TestFeedIsTrimmed(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	alice := f.AddAccount("alice@example.org")
	_, err := f.CreateDatabase(ctx, "shop", alice.Address, 0)
	f.Must(err)
	f.MustSQL(alice, "shop", "CREATE TABLE t (a)")
	_, err = f.SetDatabaseFeed(ctx, "shop", true)
	f.Must(err)

	for i := range 20 {
		f.MustSQL(alice, "shop", "INSERT INTO t VALUES (?)", int64(i))
	}

	f.Exec("UPDATE database_change SET total = total + ? WHERE version = (SELECT max(version) "+
		"FROM database_change)", int64(sql.FeedBytes))
	for range 2 {
		f.MustSQL(alice, "shop", "INSERT INTO t SELECT randomblob(20000)")
	}

	if n := f.Count("SELECT count(*) FROM database_change"); n != 3 {
		t.Errorf("%d changes are left, want 3", n)
	}

	// A transaction that is too large for the feed is listed without its rows.
	f.MustSQL(alice, "shop", "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "+
		"WHERE i < 100) INSERT INTO t SELECT randomblob(10000) FROM n")
	d, err := f.DatabaseByName(ctx, "shop")
	f.Must(err)

	if got := feedAfter(f, alice, d.Version-1); got != fmt.Sprintf("%d ", d.Version) {
		t.Errorf("too much: %.100s, want the latest version without rows", got)
	}
	if _, err := database.UnpackChanges([]byte("no zstd")); err == nil {
		t.Error("nonsense was unpacked")
	}
}
