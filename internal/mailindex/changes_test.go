package mailindex_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"trivet/internal/mailindex"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func (f *fixture) state() mailindex.State {
	f.T.Helper()
	state, err := f.MailIndex.State(f.T.Context(), f.ann.ID)
	f.Must(err)
	return state
}

// changes reads all changes since a state, limit at a time.
func (f *fixture) changes(
	since mailindex.State, limit int,
) (all []mailindex.Change, now mailindex.State) {
	f.T.Helper()
	for {
		got, err := f.MailIndex.Changes(f.T.Context(), f.ann.ID, since, limit)
		f.Must(err)
		if limit > 0 && len(got.Changes) > limit || got.More && got.State == since {
			f.T.Fatalf("since %s with limit %d: %+v", since, limit, got)
		}
		if all, since = append(all, got.Changes...), got.State; !got.More {
			return all, since
		}
	}
}

func (f *fixture) cannotCalculate(since mailindex.State) bool {
	_, err := f.MailIndex.Changes(f.T.Context(), f.ann.ID, since, 0)
	return errors.Is(err, mailindex.ErrCannotCalculate)
}

func TestChanges(t *testing.T) {
	f, ctx := newFixture(t, storage.Level), t.Context()
	thread := f.add("INBOX", mail("a", "", "")).ID
	f.add("INBOX", mail("b", "a", ""))
	if n := f.Count("SELECT count(*) FROM mail_change"); n != 0 {
		t.Errorf("%d changes were logged before anybody asked", n)
	}
	since, inbox := f.state(), f.box("INBOX").ID
	f.add("INBOX", mail("c", "b", ""))
	f.flag(inbox, everything, storage.FlagSeen)
	f.flag(inbox, everything, storage.FlagSeen) // changes nothing
	work, err := f.CreateMailbox(ctx, f.ann.ID, "Work", storage.UseNone)
	f.Must(err)
	f.Must(storagetest.ErrorOf(f.Move(ctx, inbox, uids(3, 3), work.ID)))
	f.Must(f.RenameMailbox(ctx, f.ann.ID, "Work", "Play"))
	f.Must(f.Subscribe(ctx, f.ann.ID, "Play", true))
	f.Must(f.DeleteMailbox(ctx, f.ann.ID, "Play"))

	show := func(kind mailindex.Kind, box int64, uid uint32) string {
		return fmt.Sprint(kind, box, uid)
	}
	want := []string{
		show(mailindex.MessageAdded, inbox, 3),
		show(mailindex.FlagsChanged, inbox, 1), show(mailindex.FlagsChanged, inbox, 2),
		show(mailindex.MailboxCreated, work.ID, 0),
		show(mailindex.MessageAdded, work.ID, 1), show(mailindex.MessageRemoved, inbox, 3),
		show(mailindex.MailboxChanged, work.ID, 0), show(mailindex.MailboxChanged, work.ID, 0),
		show(mailindex.MessageRemoved, work.ID, 1), show(mailindex.MailboxDeleted, work.ID, 0),
	}
	for limit := range 4 { // 1 and 2 end inside the STORE
		changes, now := f.changes(since, limit)
		var got []string
		for _, c := range changes {
			got = append(got, show(c.Kind, c.Mailbox, c.UID))
			if c.UID != 0 && (c.Thread != thread || c.Message == 0) {
				t.Errorf("%+v lacks its thread or content", c)
			}
		}
		if !slices.Equal(got, want) || now != f.state() {
			t.Errorf("limit %d: %q up to %s, want %q up to %s", limit, got, now, want, f.state())
		}
	}
	page, err := f.MailIndex.Messages(ctx, f.scope("INBOX"), mailindex.Window{})
	if err != nil || page.State != f.state() {
		t.Errorf("a page has the state %q, %v", page.State, err)
	}
}

func TestStatesThatCannotBeUsed(t *testing.T) {
	f, ctx := newFixture(t, 7), t.Context()
	if state := f.state(); state != "" || !f.cannotCalculate(state) {
		t.Errorf("level 7 has the state %q", state)
	}
	f.Must(f.RaiseLevel(ctx, storage.Level))
	first := f.state()
	bobs, err := f.MailIndex.State(ctx, f.AddAccount("bob@example.org").ID)
	f.Must(err)
	for _, state := range []mailindex.State{bobs, "junk", first + " "} {
		if !f.cannotCalculate(state) {
			t.Errorf("%q is taken for a state", state)
		}
	}

	behind := &fixture{storagetest.OpenFixture(t, storagetest.EmptyState(t)), f.ann}
	defer behind.Store.Close()
	f.Must(storagetest.ErrorOf(behind.Machine().Apply(f.Log.Entries)))
	f.add("INBOX", mail("a", "", ""))
	_, err = behind.MailIndex.Changes(ctx, f.ann.ID, f.state(), 0)
	if storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("a node that is behind answers %v", err)
	}

	f.Must(storagetest.ErrorOf(behind.StandAlone(ctx))) // as a restored backup
	restored := behind.state()
	behind.add("INBOX", mail("b", "", ""))
	if !behind.cannotCalculate(first) || !behind.cannotCalculate(f.state()) {
		t.Error("a state from before the restore is still used")
	}
	if got, _ := behind.changes(restored, 0); len(got) != 1 {
		t.Errorf("after the restore: %+v", got)
	}
}

func TestOldChangesExpire(t *testing.T) {
	f := newFixture(t, storage.Level)
	wait := func(days time.Duration) {
		f.Clock.Advance(days * 24 * time.Hour)
		f.Must(f.Housekeep(t.Context()))
	}
	first := f.state()
	f.add("INBOX", mail("a", "", ""))
	second := f.state()
	wait(0)
	wait(29)
	f.add("INBOX", mail("b", "", ""))
	if f.cannotCalculate(first) {
		t.Error("a state expired after 29 days")
	}
	wait(3)
	if got, _ := f.changes(second, 0); !f.cannotCalculate(first) || len(got) != 1 {
		t.Errorf("after 32 days the first state is valid, or the second has %+v", got)
	}
	last := f.state()
	wait(32)
	if got, now := f.changes(last, 0); len(got) != 0 || now != last || f.state() != last {
		t.Errorf("the newest state %s became %s with %+v", last, now, got)
	}
	f.Sound()
}

func TestChangeLogIsBounded(t *testing.T) {
	f := newFixture(t, storage.Level)
	first := f.state()
	f.Exec(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 106000)
		INSERT INTO mail_change SELECT account_id, floor + i, ?, 5, 1, 0, 0, NULL, 0, 0
		FROM mail_log, n`, f.Clock.Now().UnixMilli())
	f.Must(f.Housekeep(t.Context()))
	if n := f.Count("SELECT count(*) FROM mail_change"); n != 100_000 || !f.cannotCalculate(first) {
		t.Errorf("%d changes are kept", n)
	}
}
