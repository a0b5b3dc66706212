package sql_test

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/database"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

func TestDatabaseCatalogue(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	alice := f.AddAccount("alice@example.org")
	bob := f.AddAccount("bob@example.org")

	for _, name := range []string{"", "Shop", "1shop", "mail", "postgres", "a/b",
		strings.Repeat("x", 64)} {
		if _, err := f.CreateDatabase(ctx, name, alice.Address,
			0); storage.KindOf(err) != storage.KindInvalid || err == nil {
			t.Errorf("create %q: %v, want KindInvalid", name, err)
		}
	}

	_, err := f.CreateDatabase(ctx, "shop", alice.Address, 40<<10)
	f.Must(err)
	if _, err := f.CreateDatabase(ctx, "shop", bob.Address,
		0); storage.KindOf(err) != storage.KindExists {
		t.Errorf("a second one: %v, want kind %v", err, storage.KindExists)
	}

	f.MustSQL(alice, "shop", "CREATE TABLE item (id INTEGER PRIMARY KEY, name)")
	if _, err := f.SQL(bob, "shop", "SELECT 1"); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("without a grant: %v, want kind %v", err, storage.KindNotFound)
	}

	_, err = f.GrantDatabase(ctx, "shop", bob.Address, "read")
	f.Must(err)
	f.MustSQL(bob, "shop", "SELECT * FROM item")

	if _, err := f.SQL(bob, "shop", "INSERT INTO item (name) VALUES ('x')"); database.StateOf(
		err) != database.StateDenied {
		t.Errorf("write with read: %v", err)
	}

	_, err = f.GrantDatabase(ctx, "shop", bob.Address, "write")
	f.Must(err)
	f.MustSQL(bob, "shop", "INSERT INTO item (name) VALUES ('x')")

	if _, err := f.SQL(bob, "shop",
		"INSERT INTO item (name) VALUES (zeroblob(100000))"); database.StateOf(
		err) != database.StateFull {
		t.Errorf("over the quota: %v", err)
	}

	_, err = f.SetDatabaseQuota(ctx, "shop", 1<<20)
	f.Must(err)
	f.MustSQL(bob, "shop", "INSERT INTO item (name) VALUES (zeroblob(100000))")

	// A grant taken away counts at once, also in a session that is open.
	open, err := f.OpenSQL(ctx, sql.SQLUser{AccountID: bob.ID}, "shop", sql.ConsistencySession)
	f.Must(err)
	defer open.Close()

	_, err = f.GrantDatabase(ctx, "shop", bob.Address, "")
	f.Must(err)
	if _, _, err := open.Run(ctx, sql.SQLStatement{SQL: "SELECT * FROM item"},
		&sql.SQLRows{}); database.StateOf(err) != database.StateDenied {
		t.Errorf("after the grant was taken away: %v, want SQLSTATE %v", err, database.StateDenied)
	}

	f.Must(f.DropDatabase(ctx, "shop"))
	if _, err := f.SQL(alice, "shop", "SELECT 1"); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("dropped: %v, want kind %v", err, storage.KindNotFound)
	}

	_, err = f.CreateDatabase(ctx, "shop", alice.Address, 0)
	f.Must(err)
	d, err := f.RestoreDatabase(ctx, "shop", "oldshop")
	f.Must(err)

	if got := f.MustSQL(alice, "oldshop", "SELECT count(*) FROM item"); got[0][0] != int64(2) {
		t.Errorf("restored: %v, want 2", got)
	}

	f.Must(f.DropDatabase(ctx, "oldshop"))
	f.Clock.Advance(sql.DropKeeps + time.Minute)
	f.Must(f.Housekeep(ctx))

	if _, err := f.RestoreDatabase(ctx, "oldshop",
		""); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("after a week: %v, want kind %v", err, storage.KindNotFound)
	}
	if _, err := os.Stat(f.Engine().DatabasePath(d.ID)); !os.IsNotExist(err) {
		t.Errorf("the file after a week: %v", err)
	}
	if f.Sound().Sum != f.Replayed(3).Sum {
		t.Fatal("replaying the log gives another state")
	}
}

func TestTokens(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	alice := f.AddAccount("alice@example.org")
	secret, err := f.AddToken(ctx, alice.Address, "ci", time.Hour)
	f.Must(err)

	if _, err := f.AddToken(ctx, alice.Address, "ci",
		0); storage.KindOf(err) != storage.KindExists {
		t.Errorf("twice: %v, want kind %v", err, storage.KindExists)
	}
	if a, err := f.AccountByToken(ctx, secret); err != nil || a.ID != alice.ID {
		t.Errorf("%v %v, want ID %v", a, err, alice.ID)
	}

	for _, wrong := range []string{"", "trivet_", secret + "x", secret[1:]} {
		if _, err := f.AccountByToken(ctx, wrong); storage.KindOf(err) != storage.KindDenied {
			t.Errorf("%q: %v, want kind %v", wrong, err, storage.KindDenied)
		}
	}

	f.Clock.Advance(2 * time.Hour)
	if _, err := f.AccountByToken(ctx, secret); storage.KindOf(err) != storage.KindDenied {
		t.Errorf("expired: %v, want kind %v", err, storage.KindDenied)
	}

	f.Must(f.RemoveToken(ctx, alice.Address, "ci"))
	if tokens, err := f.Tokens(ctx, alice.Address); err != nil || len(tokens) != 0 {
		t.Errorf("%v %v, want none", tokens, err)
	}
}
