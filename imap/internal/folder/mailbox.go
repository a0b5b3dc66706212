package folder

import (
	"context"
	"strings"

	"trivet/imap/internal/command"
	"trivet/internal/mail/acl"
	"trivet/storage"
)

// othersPrefix is the first level of the names of mailboxes that belong to others: behind it come the
// owner's address and the name that the mailbox has for its owner (RFC 2342, "Other Users' Namespace").
const othersPrefix = storage.OthersPrefix

// Mailbox is a mailbox as its user may see it.
type Mailbox struct {
	storage.Mailbox
	Owner  string // address of the owning account; empty for the user's own mailbox
	Rights storage.Rights
}

// FullName returns the name by which the client knows the mailbox.
func (m Mailbox) FullName() string {
	if m.Owner == "" {
		return m.Name
	}
	return othersPrefix + m.Owner + storage.Delimiter + m.Name
}

// Find looks up an own or shared mailbox by its client-visible name and checks for the rights in
// need. It reports a mailbox that the user may not see as nonexistent (RFC 4314 section 6).
func (s *Folders) Find(ctx context.Context, name string, need storage.Rights) (Mailbox, error) {
	return s.FindFor(ctx, s.Who.AccountID, s.Who.Address, name, need)
}

// FindFor is like Find, for an account that need not be logged in.
func (s *Folders) FindFor(
	ctx context.Context, account int64, address, name string, need storage.Rights,
) (Mailbox, error) {
	rest, others := strings.CutPrefix(name, othersPrefix)
	if !others {
		box, err := s.store.Mailbox(ctx, account, name)
		return Mailbox{Mailbox: box, Rights: storage.RightsAll}, err
	}
	owner, inner, _ := strings.Cut(rest, storage.Delimiter)
	shared, err := s.store.SharedMailboxes(ctx, account, address)
	if err != nil {
		return Mailbox{}, err
	}
	for _, m := range shared {
		if strings.EqualFold(m.Owner, owner) && (m.Name == inner || m.Name == storage.Inbox && strings.EqualFold(inner, storage.Inbox)) {
			if !m.Rights.Has(need) {
				return Mailbox{}, command.No("NOPERM", "You lack the required rights on this mailbox")
			}
			return Mailbox{m.Mailbox, m.Owner, m.Rights}, nil
		}
	}
	return Mailbox{}, command.No("NONEXISTENT", "No such mailbox")
}

// Lookup is like Find, with a context of its own.
func (s *Folders) Lookup(name string, need storage.Rights) (Mailbox, error) {
	ctx, cancel := s.Storage()
	defer cancel()
	return s.Find(ctx, name, need)
}

// place is the account and local name for a mailbox to be created.
type place struct {
	account int64
	name    string
	above   Mailbox // the parent mailbox, if another account owns it
}

// placeOf resolves a new mailbox name. In another account, it requires the create right on a
// parent.
func (s *Folders) placeOf(ctx context.Context, name string) (place, error) {
	rest, others := strings.CutPrefix(name+storage.Delimiter, othersPrefix)
	if !others {
		return place{account: s.Who.AccountID, name: name}, nil
	}
	rest = strings.TrimSuffix(rest, storage.Delimiter)
	if strings.Count(rest, storage.Delimiter) == 1 {
		return s.topLevelPlace(ctx, rest)
	}

	above := name
	if i := strings.LastIndex(name, storage.Delimiter); i > 0 {
		above = name[:i]
	}
	box, err := s.Find(ctx, above, acl.CreateChild)
	if err != nil {
		if storage.KindOf(err) == storage.KindNotFound || strings.Count(rest, storage.Delimiter) < 2 {
			err = errNoPlace
		}
		return place{}, err
	}
	_, inner, _ := strings.Cut(rest, storage.Delimiter)
	return place{account: box.AccountID, name: inner, above: box}, nil
}

var errNoPlace = command.No("NOPERM", "You may not create mailboxes there")

// topLevelPlace resolves OWNER/NAME. It has no parent, so it requires the create right on the whole account.
func (s *Folders) topLevelPlace(ctx context.Context, path string) (place, error) {
	shared, err := s.store.SharedMailboxes(ctx, s.Who.AccountID, s.Who.Address)
	if err != nil {
		return place{}, err
	}

	owner, name, _ := strings.Cut(path, storage.Delimiter)
	for _, box := range shared {
		if box.Owner == owner && box.AccountRights.Has(acl.CreateChild) {
			return place{account: box.AccountID, name: name}, nil
		}
	}
	return place{}, errNoPlace
}
