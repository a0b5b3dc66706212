package mailbox_test

import (
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestShareOfWholeAccount(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	info := f.AddAccount("info@example.org")
	ann := f.AddAccount("ann@example.org")

	sharedAfterCreating := func(name string, want int) []storage.Shared {
		t.Helper()
		f.Must(storagetest.ErrorOf(f.CreateMailbox(ctx, info.ID, name, storage.UseNone)))

		shared, err := f.SharedMailboxes(ctx, ann.ID, ann.Address)
		if err != nil || len(shared) != want {
			t.Errorf("after creating %s, Ann has %d mailboxes (%v), want %d", name, len(shared), err, want)
		}
		return shared
	}

	f.Must(f.ShareAccount(ctx, info.ID, ann.Address, "lr"))
	for _, box := range sharedAfterCreating("Done/2026", 8) {
		f.Must(f.SetRights(ctx, box.ID, ann.Address, 0, ""))
	}
	sharedAfterCreating("Revoked by IMAP", 0)

	f.Must(f.ShareAccount(ctx, info.ID, ann.Address, "lr"))
	f.Must(f.SetRights(ctx, f.Inbox(info).ID, ann.Address, 0, ""))
	sharedAfterCreating("INBOX/Private/2026", 8)

	f.Must(f.ShareAccount(ctx, info.ID, ann.Address, ""))
	sharedAfterCreating("Revoked", 0)

	f.Must(f.ShareAccount(ctx, info.ID, ann.Address, "lr"))
	f.Must(f.RemoveAccount(ctx, ann.Address))
	ann = f.AddAccount(ann.Address)
	sharedAfterCreating("Namesake", 0)
	f.Sound()
}

func TestNewMailboxGetsRightsOfNearestAncestor(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	info := f.AddAccount("info@example.org")
	ann := f.AddAccount("ann@example.org")
	f.Must(f.ShareAccount(ctx, info.ID, ann.Address, "lrs"))

	staff, err := f.CreateMailbox(ctx, info.ID, "Office/Staff", storage.UseNone)
	f.Must(err)
	f.Must(f.SetRights(ctx, staff.ID, ann.Address, 0, "l"))
	f.Must(storagetest.ErrorOf(f.CreateMailbox(ctx, info.ID, "Office/Staff/Pay/2026", storage.UseNone)))

	if got := f.Count("SELECT count(*) FROM acl WHERE rights = 'l'"); got != 3 {
		t.Errorf("%d mailboxes have only the right l, want 3", got)
	}
}
