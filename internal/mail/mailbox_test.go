package mail

import (
	"testing"
	"time"

	"trivet/storage"
)

func TestMailboxes(t *testing.T) {
	f := newFixture(t)
	id := must(f.ann.CreateMailbox(f.ctx, "Tax"))
	f.want("existing", must(f.ann.EnsureMailbox(f.ctx, "Tax")), id)
	f.Must(f.ann.RenameMailbox(f.ctx, id, "Taxes"))
	ref := f.put(f.ann, "Taxes", "a", "")
	f.wantError("not empty", f.ann.DeleteMailbox(f.ctx, id), ErrNotEmpty)
	f.wantError("empty it", errorOf(f.ann.Empty(f.ctx, id, 0)), ErrNoMailbox)
	f.wantError("inbox", f.ann.RenameMailbox(f.ctx, f.mailbox(f.ann, "INBOX"), "X"), ErrSpecialMailbox)
	f.wantError("sent", f.ann.DeleteMailbox(f.ctx, f.mailbox(f.ann, "Sent")), ErrSpecialMailbox)

	f.Must(f.Store.DeleteMailbox(f.ctx, f.ann.Account.ID, "Trash"))
	moves := must(f.ann.MoveToUse(f.ctx, storage.UseTrash, ref.Selection()))
	f.want("moves", moves, []Moved{{From: id, To: Selection{f.mailbox(f.ann, "Trash"), []uint32{1}}}})
	f.want("emptied", must(f.ann.Empty(f.ctx, moves[0].To.Mailbox, 0)), 1)
	f.Must(f.ann.DeleteMailbox(f.ctx, id))
}

// An empty list of ranges would make the store expunge every message that has \Deleted.
func TestDeleteTouchesOnlyTheSelection(t *testing.T) {
	f := newFixture(t)
	a, b := f.put(f.ann, "INBOX", "a", ""), f.put(f.ann, "INBOX", "b", "")
	c := f.put(f.ann, "INBOX", "c", "")
	f.Must(f.ann.ChangeFlags(f.ctx, AddFlags(storage.FlagDeleted), b.Selection()))
	f.want("none", must(f.ann.Delete(f.ctx, Selection{Mailbox: a.Mailbox})), 0)
	unsorted := Selection{a.Mailbox, []uint32{c.UID, 99, a.UID, c.UID}}
	f.want("deleted", must(f.ann.Delete(f.ctx, unsorted)), 2)
	f.want("left", f.contents(f.ann, "INBOX"), "b")
}

func TestSnooze(t *testing.T) {
	f := newFixture(t)
	ref := f.put(f.ann, "INBOX", "a", "")
	f.put(f.ann, "INBOX", "b", "")
	f.Must(f.ann.ChangeFlags(f.ctx, AddFlags(storage.FlagSeen), ref.Selection()))
	snoozed := must(f.ann.Snooze(f.ctx, f.Clock.Now().Add(time.Hour), ref.Selection()))[0].To
	later := f.Clock.Now().Add(2 * time.Hour)
	f.want("moves of a second snooze", must(f.ann.Snooze(f.ctx, later, snoozed)), []Moved{})
	id := must(f.ann.Message(f.ctx, snoozed.Refs()[0])).MessageID
	f.want("time", must(f.ann.SnoozeTimes(f.ctx, snoozed.Mailbox, []int64{id}))[id].Unix(), later.Unix())
	f.after(time.Hour)
	f.want("at the first time", f.contents(f.ann, "INBOX"), "b")
	f.after(time.Hour)
	f.want("at the second time", f.contents(f.ann, "INBOX"), "b a")
	f.want("flags", must(f.ann.Message(f.ctx, must(f.ann.Locate(f.ctx, id)))).Flags, storage.Flags(0))
}
