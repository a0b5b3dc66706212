package mail

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"trivet/internal/base/opening"
	"trivet/internal/mail/acl"
	"trivet/storage"
)

// Share is the access that one colleague has to the user's mail.
type Share struct {
	Address  string                   // of the colleague, or [storage.Anyone]
	Rights   map[int64]storage.Rights // by mailbox
	Delegate bool                     // the colleague may send as the user
}

// Grant is a change of a colleague's access.
type Grant struct {
	Address string
	Mailbox int64          // 0: all of the user's mailboxes, including later ones
	Rights  storage.Rights // empty: access ends
	// Delegate lets the colleague send as the user. False withdraws that if Mailbox is 0, or the only one
	// that the colleague may edit.
	Delegate bool
}

// mayManage holds the rights to create, rename and delete mailboxes.
const mayManage = acl.CreateChild + acl.RemoveMailbox

// GrantAt returns the grant for a level of access: none, read, edit or send. For a whole account, edit and
// send include mayManage.
func GrantAt(level, colleague string, mailbox int64) (_ Grant, known bool) {
	g := Grant{Address: colleague, Mailbox: mailbox, Delegate: level == "send"}
	switch level {
	case "none":
	case "read":
		g.Rights = MayRead
	case "edit", "send":
		g.Rights = MayEdit
		if mailbox == 0 {
			g.Rights += mayManage
		}
	default:
		return Grant{}, false
	}
	return g, true
}

// Shares returns who has access to the user's mail, by address.
func (u *User) Shares(ctx context.Context) ([]Share, error) {
	own, err := u.service.mailboxesOf(ctx, u.Account.ID)
	if err != nil {
		return nil, err
	}
	byAddress := map[string]*Share{}
	shareOf := func(address string) *Share {
		if byAddress[address] == nil {
			byAddress[address] = &Share{Address: address, Rights: map[int64]storage.Rights{}}
		}
		return byAddress[address]
	}
	for _, b := range own {
		grants, err := u.store.Grants(ctx, b.ID)
		if err != nil {
			return nil, err
		}
		for _, g := range grants {
			shareOf(g.Identifier).Rights[b.ID] = g.Rights
		}
	}
	delegates, err := u.store.MailDelegates(ctx, u.Account.ID)
	for _, d := range delegates {
		shareOf(d.Address).Delegate = true
	}
	var shares []Share
	for _, address := range slices.Sorted(maps.Keys(byAddress)) {
		shares = append(shares, *byAddress[address])
	}
	return shares, err
}

// Share replaces a colleague's rights in one or all of the user's mailboxes. The rights of
// [storage.Anyone] can only be withdrawn here.
func (u *User) Share(ctx context.Context, g Grant) error {
	own, err := u.service.mailboxesOf(ctx, u.Account.ID)
	if err != nil {
		return err
	}
	if g.Mailbox != 0 {
		if own = (Mailboxes{own.ByID(g.Mailbox)}); own[0].ID == 0 {
			return ErrNoMailbox
		}
	}
	if g.Address == storage.Anyone && g.Rights == "" && !g.Delegate {
		return u.setRights(ctx, own, g)
	}

	colleague, err := u.store.AccountByAddress(ctx, g.Address)
	if isNotFound(err) || storage.KindOf(err) == storage.KindInvalid || colleague.ID == u.Account.ID {
		return ErrNoColleague
	}
	if err != nil {
		return err
	}

	g.Address = colleague.Address
	return u.shareWith(ctx, colleague, own, g)
}

// shareWith stores a grant under the rule of package opening. The right to send comes last, because it makes all
// mailboxes that are not shared count as withheld.
func (u *User) shareWith(ctx context.Context, colleague storage.Account, own Mailboxes, g Grant) error {
	setsSending, sendingErr := u.setsSending(ctx, g)
	b, err := u.besides(ctx, colleague, g)
	if err := cmp.Or(sendingErr, err); err != nil {
		return err
	}

	state := u.service.state
	keepsClosed := state != nil && opening.KeepsClosed(ctx)
	switch {
	case g.Mailbox == 0 && keepsClosed:
		err = state.ShareOpenMailboxes(ctx, u.Account.ID, g.Address, g.Rights)
	case g.Mailbox == 0 && state != nil:
		err = state.ShareAccount(ctx, u.Account.ID, g.Address, g.Rights)
	default:
		err = u.setRights(ctx, own, g)
	}
	if err != nil {
		return err
	}

	b.record(ctx, opening.Folder) // they are open even if the next step fails

	switch {
	case g.Delegate && keepsClosed:
		err = state.AddMailSender(ctx, u.Account.ID, colleague.ID)
	case setsSending:
		err = u.service.setDelegate(ctx, u.Account.ID, colleague.ID, g.Delegate)
	}
	if err != nil {
		return err
	}

	b.record(ctx, opening.Calendar)
	return nil
}

func (u *User) setRights(ctx context.Context, boxes Mailboxes, g Grant) error {
	for _, b := range boxes {
		if err := u.store.SetRights(ctx, b.ID, g.Address, 0, g.Rights); err != nil {
			return err
		}
	}
	return nil
}

// setsSending reports whether g.Delegate applies.
func (u *User) setsSending(ctx context.Context, g Grant) (bool, error) {
	if g.Mailbox == 0 || g.Delegate {
		return true, nil
	}

	shares, err := u.Shares(ctx)
	i := slices.IndexFunc(shares, func(s Share) bool { return s.Address == g.Address })
	if err != nil || i < 0 {
		return false, err
	}

	edited := shares[i].Rights
	maps.DeleteFunc(edited, func(_ int64, r storage.Rights) bool { return !r.Has(MayEdit) })
	return len(edited) == 1 && edited[g.Mailbox] != "", nil
}

// setDelegate revokes only what exists, so that mailboxes can be shared in a cluster whose
// feature level has no delegates.
func (s *Service) setDelegate(ctx context.Context, account, delegate int64, allowed bool) error {
	all, err := s.store.MailDelegates(ctx, account)
	current := slices.ContainsFunc(all, func(c storage.Colleague) bool { return c.ID == delegate })
	if err != nil || !current && !allowed {
		return err
	}
	return s.store.SetMailDelegate(ctx, account, delegate, allowed)
}
