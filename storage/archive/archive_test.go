package archive_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/storagetest"
)

// More mail than one command takes is archived, outlasts the erasure of its owner, and expires.
func TestSealOutlastsErasure(t *testing.T) {
	need.FullRun(t)
	const messages = 1050
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	for i := range messages {
		f.MustDeliver(storagetest.RawMessage(i, 300), ann, bob)
	}
	f.Must(f.Archive.SetRetention(ctx, "example.org", 1))
	f.Must(storagetest.ErrorOf(f.People.RenameDomain(ctx, "example.org", "example.net")))
	f.Exec("INSERT INTO spam_share VALUES (?, 1, 1)", bob.ID)
	f.Must(f.RemoveAccount(ctx, "bob@example.net"))
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(ctx, "ann@example.net", "", false)))
	if id, err := f.Erasures.Erase(ctx, bob.Address, "", true); id != bob.ID {
		t.Errorf("the removed account was %d, not %d: %v", bob.ID, id, err)
	}
	after := func(d time.Duration) storage.Erasure {
		f.Clock.Advance(d)
		f.Must(f.Housekeep(ctx))
		all, err := f.Erasures.List(ctx)
		f.Must(err)
		return all[0]
	}
	if e := after(23 * time.Hour); e.SealedUntil.IsZero() || e.Collected {
		t.Errorf("while sealed: %+v", e)
	}
	f.Must(f.RemoveDomain(ctx, "example.org"))
	if err := f.RemoveDomain(ctx, "example.net"); storage.KindOf(err) != storage.KindDenied {
		t.Errorf("the domain is removed: %v", err)
	}
	copies := 0
	for q := (storage.ArchiveQuery{Domain: "example.net"}); ; {
		found, err := f.Archive.Search(ctx, storage.ArchiveOperator, q)
		f.Must(err)
		for _, m := range found.Messages {
			copies += len(m.Accounts)
		}
		if q.After = found.Next; q.After == 0 {
			break
		}
	}
	f.Sound()
	if copies != 2*messages {
		t.Errorf("%d copies", copies)
	}
	if e := after(2 * time.Hour); !e.SealedUntil.IsZero() || e.Collected {
		t.Errorf("when the seal has ended: %+v", e)
	}
	e := after(time.Hour)
	left := f.Count("SELECT count(*) FROM message") + f.Count("SELECT count(*) FROM spam_share")
	if !e.Collected || left > 0 {
		t.Errorf("%+v, and %d rows", e, left)
	}
}

func TestHoldKeepsCalendarsAndDatabases(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org")
	f.Must(f.Archive.SetHold(ctx, ann.Address, "case"))
	c, err := f.Collections.Create(ctx,
		collection.Creation{Owner: ann.ID, Kind: collection.Events, Slug: "c"})
	f.Must(err)
	event := []byte("meeting")
	for _, put := range []collection.Put{{Data: event}, {Expected: collection.ETag(event)}} {
		put.Collection, put.Name = c.ID, "e"
		f.Must(f.Collections.Commit(ctx, collection.Change{Puts: []collection.Put{put}}))
	}
	f.Must(storagetest.ErrorOf(f.CreateDatabase(ctx, "diary", ann.Address, 0)))
	f.Must(f.DropDatabase(ctx, "diary"))
	if err := f.Collections.Remove(ctx, c.ID); storage.KindOf(err) != storage.KindDenied {
		t.Errorf("the calendar is removed: %v", err)
	}
	f.Clock.Advance(2 * collection.VersionAge)
	left := func(want int64) {
		t.Helper()
		f.Must(f.Housekeep(ctx))
		for _, table := range []string{"collection_version", "database"} {
			if n := f.Count("SELECT count(*) FROM " + table); n != want {
				t.Errorf("%d rows in %s", n, table)
			}
		}
	}
	left(1)
	f.Must(f.Archive.SetHold(ctx, ann.Address, ""))
	left(0)
}

func TestExportAndErasureOfLesserTables(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	rows := map[string]string{
		"snooze": "1, 1, ANN, 1", "snippet": "ANN, 'template', 'a', '', ''",
		"mail_delegate": "ANN, BOB, 0", "message_assignment": "1, BOB, ANN",
		"message_note": "1, 1, BOB, ANN, 1, ''", "app_inbox": "1, '', ANN, 1, 1",
		"app_sender": "1, '', 'ann', 1, ANN", "push_subscription": "1, ANN, 'capability', x'', x''",
	}
	ids := strings.NewReplacer("ANN", fmt.Sprint(ann.ID), "BOB", fmt.Sprint(bob.ID))
	for table, values := range rows {
		f.Exec("INSERT INTO " + table + " VALUES (" + ids.Replace(values) + ")")
	}
	data, err := f.Erasures.AccountData(ctx, ann.ID)
	f.Must(err)
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(ctx, ann.Address, "", false)))
	for table := range rows {
		exported, left := data.Tables[table], f.Count("SELECT count(*) FROM "+table)
		if len(exported) != 1 || left != 0 || strings.Contains(fmt.Sprint(exported), "capability") {
			t.Errorf("%s: %v is exported, %d rows are left", table, exported, left)
		}
	}
}
