package mail

import (
	"context"
	"slices"
	"strings"

	"trivet/storage"
)

// UseInbox selects the inbox where a special use is expected. No mailbox is stored with it.
const UseInbox storage.SpecialUse = `\Inbox`

// Mailbox is a mailbox as one user sees it.
type Mailbox struct {
	storage.Mailbox
	Owner  string         // the address of the account that shares it; empty for the user's own
	Rights storage.Rights // the user's
}

// Use returns the special use of the mailbox, or [UseInbox].
func (b Mailbox) Use() storage.SpecialUse {
	if b.Name == storage.Inbox {
		return UseInbox
	}
	return b.SpecialUse
}

// Mailboxes is a list of mailboxes. Its methods return the zero Mailbox if they find none.
type Mailboxes []Mailbox

// ByID returns the mailbox with an id.
func (all Mailboxes) ByID(id int64) Mailbox {
	return all.first(func(b Mailbox) bool { return b.ID == id })
}

// ByUse returns the first mailbox of an account that has a special use.
func (all Mailboxes) ByUse(account int64, use storage.SpecialUse) Mailbox {
	return all.first(func(b Mailbox) bool { return b.AccountID == account && b.Use() == use })
}

func (all Mailboxes) first(match func(Mailbox) bool) Mailbox {
	if i := slices.IndexFunc(all, match); i >= 0 {
		return all[i]
	}
	return Mailbox{}
}

// Mailboxes returns the user's own mailboxes by name, followed by the shared mailboxes that the
// user may read, by owner and name.
func (u *User) Mailboxes(ctx context.Context) (Mailboxes, error) {
	all, err := u.service.mailboxesOf(ctx, u.Account.ID)
	if err != nil {
		return nil, err
	}
	shared, err := u.store.SharedMailboxes(ctx, u.Account.ID, u.Account.Address)
	for _, s := range shared {
		if s.Rights.Has(MayRead) {
			all = append(all, Mailbox{s.Mailbox, s.Owner, s.Rights})
		}
	}
	return all, err
}

// OwnMailbox returns one of the user's own mailboxes. A shared mailbox gives [ErrNoMailbox].
func (u *User) OwnMailbox(ctx context.Context, id int64) (Mailbox, error) {
	b, err := u.authorize(ctx, id, MayRead)
	if err != nil {
		return Mailbox{}, err
	}
	if b.AccountID != u.Account.ID {
		return Mailbox{}, ErrNoMailbox
	}
	return Mailbox{Mailbox: b, Rights: storage.RightsAll}, nil
}

// CreateMailbox creates a mailbox and returns its id. It also subscribes to the mailbox, because
// many IMAP clients hide the others.
func (u *User) CreateMailbox(ctx context.Context, name string) (int64, error) {
	return u.service.createMailbox(ctx, u.Account.ID, name)
}

// EnsureMailbox returns the id of the user's mailbox with a name, and creates it if necessary.
func (u *User) EnsureMailbox(ctx context.Context, name string) (int64, error) {
	return u.service.ensureMailbox(ctx, u.Account.ID, name)
}

// RenameMailbox renames one of the user's ordinary mailboxes, with those below it.
func (u *User) RenameMailbox(ctx context.Context, id int64, name string) error {
	b, err := u.ordinaryMailbox(ctx, id)
	if err != nil {
		return err
	}
	return u.store.RenameMailbox(ctx, u.Account.ID, b.Name, name)
}

// DeleteMailbox deletes one of the user's ordinary mailboxes, which must be empty.
func (u *User) DeleteMailbox(ctx context.Context, id int64) error {
	b, err := u.ordinaryMailbox(ctx, id)
	if err != nil {
		return err
	}
	if b.Messages > 0 {
		return ErrNotEmpty
	}
	return u.store.DeleteMailbox(ctx, u.Account.ID, b.Name)
}

func (u *User) ordinaryMailbox(ctx context.Context, id int64) (Mailbox, error) {
	b, err := u.OwnMailbox(ctx, id)
	switch b.Use() {
	case UseInbox, storage.UseDrafts, storage.UseSent, storage.UseArchive, storage.UseJunk,
		storage.UseTrash:
		return b, ErrSpecialMailbox
	}
	return b, err
}

func (s *Service) mailboxesOf(ctx context.Context, account int64) (Mailboxes, error) {
	stored, err := s.store.Mailboxes(ctx, account)
	all := make(Mailboxes, len(stored))
	for i, b := range stored {
		all[i] = Mailbox{Mailbox: b, Rights: storage.RightsAll}
	}
	return all, err
}

func (s *Service) createMailbox(ctx context.Context, account int64, name string) (int64, error) {
	b, err := s.store.CreateMailbox(ctx, account, name, storage.UseNone)
	if err != nil {
		return 0, err
	}
	return b.ID, s.store.Subscribe(ctx, account, b.Name, true)
}

func (s *Service) ensureMailbox(ctx context.Context, account int64, name string) (int64, error) {
	b, err := s.store.Mailbox(ctx, account, name)
	if isNotFound(err) {
		return s.createMailbox(ctx, account, name)
	}
	return b.ID, err
}

// ensureSpecial returns the id of an account's mailbox for a special use, and creates it if
// necessary.
func (s *Service) ensureSpecial(
	ctx context.Context, account int64, use storage.SpecialUse,
) (int64, error) {
	all, err := s.mailboxesOf(ctx, account)
	if b := all.ByUse(account, use); b.ID != 0 || err != nil {
		return b.ID, err
	}
	name := strings.TrimPrefix(string(use), `\`)
	b, err := s.store.CreateMailbox(ctx, account, name, use)
	if storage.KindOf(err) == storage.KindExists { // a client created it without the attribute
		b, err = s.store.Mailbox(ctx, account, name)
	}
	return b.ID, err
}
