package mailindex_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"trivet/internal/mail/mailindex"
	"trivet/internal/mail/mailindex/changelog"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func (f *fixture) span() (s changelog.Span) {
	f.Must(f.MailIndex.ReadLog(f.T.Context(), f.ann.ID, func(l *mailindex.Log) error {
		s = l.Span
		return nil
	}))
	return s
}

// state starts the log and returns its newest entry.
func (f *fixture) state() int64 {
	f.Must(f.MailIndex.StartLog(f.T.Context(), f.ann.ID))
	return f.span().Newest
}

func (f *fixture) changes(since int64) (all []mailindex.Change, now int64) {
	f.Must(f.MailIndex.ReadLog(f.T.Context(), f.ann.ID, func(l *mailindex.Log) (err error) {
		now = l.Newest
		all, err = l.Changes(since)
		return err
	}))
	return all, now
}

func (f *fixture) cannotCalculate(since int64) bool { return !f.span().Has(since) }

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
	f.expunge(inbox, uids(1, 1))

	show := func(kind changelog.Kind, box int64, uid uint32) string {
		return fmt.Sprint(kind, box, uid)
	}
	want := []string{
		show(changelog.MessageAdded, inbox, 3), show(changelog.MailboxCreated, work.ID, 0),
		show(changelog.MessageCopied, work.ID, 1), show(changelog.MessageRemoved, inbox, 3),
		show(changelog.MailboxChanged, work.ID, 0), show(changelog.MailboxChanged, work.ID, 0),
		show(changelog.MessageRemoved, work.ID, 1), show(changelog.MailboxDeleted, work.ID, 0),
		show(changelog.MessageRemoved, inbox, 1), show(changelog.FlagsChanged, inbox, 2),
	}
	changes, _ := f.changes(since)
	var got []string
	for _, c := range changes {
		got = append(got, show(c.Kind, c.Mailbox, c.UID))
		if c.UID != 0 && (c.Thread != thread || c.Content == 0) {
			t.Errorf("%+v lacks its thread or content", c)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStatesThatCannotBeUsed(t *testing.T) {
	f, ctx := newFixture(t, storage.Level), t.Context()
	first := f.state()

	behind := &fixture{storagetest.OpenFixture(t, storagetest.EmptyState(t)), f.ann}
	defer behind.Store.Close()
	f.Must(storagetest.ErrorOf(behind.Machine().Apply(f.Log.Entries)))
	f.add("INBOX", mail("a", "", ""))

	f.Must(storagetest.ErrorOf(behind.StandAlone(ctx))) // as a restored backup
	restored := behind.state()
	behind.add("INBOX", mail("b", "", ""))
	if !behind.cannotCalculate(first) || !behind.cannotCalculate(f.state()) {
		t.Error("a state from before the restore is still used")
	}
	if got, _ := behind.changes(restored); len(got) != 1 {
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
	if got, _ := f.changes(second); !f.cannotCalculate(first) || len(got) != 1 {
		t.Errorf("after 32 days the first state is valid, or the second has %+v", got)
	}
	last := f.state()
	wait(32)
	if got, now := f.changes(last); len(got) != 0 || now != last || f.state() != last {
		t.Errorf("the newest state %d became %d with %+v", last, now, got)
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
