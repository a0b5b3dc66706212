package mail

import (
	"testing"

	"trivet/internal/mailindex"
	"trivet/storage"
)

// changes returns the kinds of the changes to ann's mail after a state, read one at a time.
func (f *fixture) changes(u *User, since State) (kinds []mailindex.Kind, _ State) {
	for more := true; more; {
		c := must(u.Changes(f.ctx, f.ann.Account.ID, since, 1))
		for _, change := range c.Changes {
			kinds = append(kinds, change.Kind)
		}
		since, more = c.State, c.More
	}
	return kinds, since
}

func TestChanges(t *testing.T) {
	f := newFixture(t)
	account := f.ann.Account.ID
	f.share(MayRead, "INBOX")
	owner, colleague := must(f.ann.State(f.ctx, account)), must(f.bob.State(f.ctx, account))
	f.put(f.ann, "Sent", "private", "")
	ref := f.put(f.ann, "INBOX", "shared", "")
	f.Must(f.ann.ChangeFlags(f.ctx, AddFlags(storage.FlagSeen), ref.Selection()))

	kinds, owner := f.changes(f.ann, owner)
	f.want("ann", kinds,
		[]mailindex.Kind{mailindex.MessageAdded, mailindex.MessageAdded, mailindex.FlagsChanged})
	f.want("ann's state", owner, must(f.ann.State(f.ctx, account)))
	kinds, colleague = f.changes(f.bob, colleague)
	f.want("bob", kinds, []mailindex.Kind{mailindex.MessageAdded, mailindex.FlagsChanged})

	f.wantError("carol", errorOf(f.carol.Changes(f.ctx, account, owner, 9)), ErrNoMailbox)
	f.wantError("ann's state for bob", errorOf(f.bob.Changes(f.ctx, account, owner, 9)),
		ErrCannotCalculate)
	f.share(MayRead, "Sent")
	f.wantError("after sharing more", errorOf(f.bob.Changes(f.ctx, account, colleague, 9)),
		ErrCannotCalculate)
}

func TestWatchSeesSharedMail(t *testing.T) {
	f := newFixture(t)
	f.share(MayRead, "INBOX")
	changed := f.bob.Watch(f.ctx)
	f.put(f.ann, "INBOX", "a", "")
	<-changed
}
