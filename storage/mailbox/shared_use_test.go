package mailbox_test

import (
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestOnlyNewSharesHideTheSpecialUse(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	share := func(name string, rights storage.Rights) {
		box, err := f.Mailbox(ctx, ann.ID, name)
		f.Must(err)
		f.Must(f.SetRights(ctx, box.ID, bob.Address, 0, rights))
	}

	f.SetLevel(16)
	share("Sent", "lr")
	f.Must(f.RaiseLevel(ctx, storage.Level))
	share("Sent", "lrs")
	share("Drafts", "lr")

	got, err := f.SharedMailboxes(ctx, bob.ID, bob.Address)
	if err != nil || len(got) != 2 || !got[0].HidesUse || got[1].HidesUse {
		t.Errorf("got %+v (%v), want HidesUse for Drafts and not for Sent", got, err)
	}
}
