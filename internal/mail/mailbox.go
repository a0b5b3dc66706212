package mail

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/storage/mailbox"
)

// UseInbox selects the inbox where a special use is expected. No mailbox is stored with it.
const UseInbox storage.SpecialUse = `\Inbox`

// Mailbox is a mailbox as one user sees it.
type Mailbox struct {
	storage.Mailbox
	Owner  string         // the address of the account that shares it; empty for the user's own
	Rights storage.Rights // the user's
	// Managed means that its whole account is shared, with the right to create, rename and delete mailboxes.
	Managed bool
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
			managed := s.AccountRights.Has(mayManage) && s.Rights.Has(mayManage)
			all = append(all, Mailbox{s.Mailbox, s.Owner, s.Rights, managed})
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

// CreateSharedMailbox creates a mailbox in a colleague's account; see [Mailbox.Managed].
func (u *User) CreateSharedMailbox(ctx context.Context, account int64, name string) error {
	name, err := u.checkManaged(ctx, account, name)
	if err != nil {
		return err
	}

	_, err = u.service.createMailbox(ctx, account, name)
	return err
}

// checkManaged returns a name in its canonical form if the user manages a colleague's account, and all of
// its mailboxes at, above and below that name.
func (u *User) checkManaged(ctx context.Context, account int64, name string) (string, error) {
	name, nameErr := mailbox.CanonicalMailbox(name)
	visible, visibleErr := u.Mailboxes(ctx)
	all, err := u.service.mailboxesOf(ctx, account)
	if err := cmp.Or(nameErr, visibleErr, err); err != nil {
		return "", err
	}

	managed := func(b Mailbox) bool { return visible.ByID(b.ID).Managed }
	withheld := func(b Mailbox) bool { return (isWithin(name, b.Name) || isWithin(b.Name, name)) && !managed(b) }
	if !slices.ContainsFunc(all, managed) || slices.ContainsFunc(all, withheld) {
		return "", ErrNoMailbox
	}
	return name, nil
}

// isWithin reports whether a mailbox's name equals another or is below it.
func isWithin(name, above string) bool {
	return strings.HasPrefix(name+storage.Delimiter, above+storage.Delimiter)
}

// EnsureMailbox returns the id of the user's mailbox with a name, and creates it if necessary.
func (u *User) EnsureMailbox(ctx context.Context, name string) (int64, error) {
	return u.service.ensureMailbox(ctx, u.Account.ID, name)
}

// RenameMailbox renames an own or managed ordinary mailbox, with those below it.
func (u *User) RenameMailbox(ctx context.Context, id int64, name string) error {
	b, err := u.ordinaryMailbox(ctx, id)
	if err == nil && b.AccountID != u.Account.ID {
		name, err = u.checkManaged(ctx, b.AccountID, name)
	}
	if err != nil {
		return err
	}

	return u.store.RenameMailbox(ctx, b.AccountID, b.Name, name)
}

// DeleteMailbox deletes an own or managed ordinary mailbox, which must be empty.
func (u *User) DeleteMailbox(ctx context.Context, id int64) error {
	b, err := u.ordinaryMailbox(ctx, id)
	if err != nil {
		return err
	}
	if b.Messages > 0 {
		return ErrNotEmpty
	}
	return u.store.DeleteMailbox(ctx, b.AccountID, b.Name)
}

func (u *User) ordinaryMailbox(ctx context.Context, id int64) (Mailbox, error) {
	stored, err := u.authorize(ctx, id, MayRead)
	if err == nil && stored.AccountID != u.Account.ID {
		_, err = u.checkManaged(ctx, stored.AccountID, stored.Name)
	}
	if err != nil {
		return Mailbox{}, err
	}

	b := Mailbox{Mailbox: stored}
	switch b.Use() {
	case UseInbox, storage.UseDrafts, storage.UseSent, storage.UseArchive, storage.UseJunk,
		storage.UseTrash:
		return b, ErrSpecialMailbox
	}
	return b, nil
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
