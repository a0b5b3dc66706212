package sql_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

func TestSavedQueries(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	ann := f.AddAccount("ann@example.org")
	bob := f.AddAccount("bob@example.org")
	f.Must(f.SaveQuery(ctx, ann.ID, "shop", " dear customers ", "SELECT 1"))
	f.Must(f.SaveQuery(ctx, ann.ID, "shop", "dear customers", "SELECT 2"))
	f.Must(f.SaveQuery(ctx, bob.ID, "shop", "dear customers", "SELECT 3"))
	f.Must(f.RemoveSavedQuery(ctx, bob.ID, "other", "dear customers"))

	list, err := f.SavedQueries(ctx, ann.ID, "shop")
	if err != nil || fmt.Sprint(list) != "[{dear customers SELECT 2}]" {
		t.Fatalf("got %v, %v, want [{dear customers SELECT 2}]", list, err)
	}

	for i := range sql.MaxSavedQueries - 1 {
		f.Must(f.SaveQuery(ctx, ann.ID, "shop", fmt.Sprint(i), "SELECT 1"))
	}

	if err := f.SaveQuery(ctx, ann.ID, "mail", "one more",
		"SELECT 1"); storage.KindOf(err) != storage.KindOverQuota {
		t.Errorf("beyond the limit: %v, want kind %v", err, storage.KindOverQuota)
	}

	// replaces
	f.Must(f.SaveQuery(ctx, ann.ID, "shop", "0", strings.Repeat("x", sql.MaxSavedQuerySQL)))
	for _, c := range [][2]string{{"", "SELECT 1"},
		{strings.Repeat("n", sql.MaxSavedName+1), "SELECT 1"}, {"n", " "},
		{"n", strings.Repeat("x", sql.MaxSavedQuerySQL+1)}, {"\xff", "x"}} {
		if err := f.SaveQuery(ctx, bob.ID, "shop", c[0],
			c[1]); storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("%.20q: %v, want kind %v", c, err, storage.KindInvalid)
		}
	}

	f.Must(f.RemoveSavedQuery(ctx, bob.ID, "shop", "dear customers"))
	if list, _ := f.SavedQueries(ctx, bob.ID, "shop"); len(list) != 0 {
		t.Errorf("removed, and there: %v, want none", list)
	}

	f.Must(f.RemoveAccount(ctx, "ann@example.org"))
	if list, _ := f.SavedQueries(ctx, ann.ID, "shop"); len(list) != 0 {
		t.Error("the account is gone, its queries are there")
	}
}
