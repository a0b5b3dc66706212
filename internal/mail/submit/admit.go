package submit

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/route"
	"trivet/spf"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/message"
)

var errNotGroupSender = refuse(550, 7, 2, "You may not send to this group")

// refusal says that a group does not take a message.
type refusal struct {
	*Error
	group string
	from  route.Step // leads to the group; zero if the sender has written its address
}

// Admits reports whether the group at an address takes an account's mail. Limits and quotas do not count.
func (s *Service) Admits(ctx context.Context, user User, group string) (bool, error) {
	to, err := s.cfg.Store.Resolve(ctx, group)
	if err != nil || len(to.Groups) == 0 {
		return false, err
	}

	from, _ := envelope.ParseAddress(envelope.Quote(user.Address))
	r := router{service: s, store: s.cfg.Store, from: from, user: user}
	accounts, remote := to.Route.Members()
	return r.maySendTo(ctx, to.Groups[0], accounts, remote)
}

// admit asks each group that an address leads to, and returns the destinations that are left. Without
// r.message, a group refuses only if the envelope is enough.
func (r *router) admit(ctx context.Context, to storage.Recipient) (_ storage.Recipient, all []refusal, _ error) {
	closed := map[string]*Error{}
	for _, g := range to.Groups {
		refused, err := r.askGroup(ctx, g, to.Route.From(g.Address))
		if err != nil {
			return to, nil, err
		}
		if refused != nil {
			closed[g.Address] = refused
		}
	}
	if len(closed) == 0 {
		return to, nil, nil
	}

	groups := slices.Sorted(maps.Keys(closed))
	written := to.Route[0].Address
	left, err := r.service.cfg.Store.ResolveAvoiding(ctx, written, groups)
	if closed[written] != nil {
		all = append(all, refusal{Error: closed[written], group: written})
	}
	for _, step := range left.Route {
		for _, group := range step.Closed {
			all = append(all, refusal{closed[group], group, step})
		}
	}
	return left, all, err
}

// admitRecipient is like admit. But if members may send as a group, and another server's bounce to it would
// reach nobody, the group's owner gets that bounce. The postmaster stands in for an owner who is not here.
func (r *router) admitRecipient(ctx context.Context, to *Recipient) (storage.Recipient, []refusal, error) {
	left, refusals, err := r.admit(ctx, to.Target)
	if err != nil || left.Known() || !r.from.IsNull() || r.user.ID != 0 {
		return left, refusals, err
	}

	for _, g := range to.Target.Groups {
		closed := func(f refusal) bool { return f.group == g.Address && f.Error == errNotGroupSender }
		if !g.SendAs || !slices.ContainsFunc(refusals, closed) || to.Target.Route.Find(g.Address).Behind != "" {
			continue
		}

		for _, address := range []string{g.Owner, "postmaster@" + to.domain} {
			owner, err := r.store.Resolve(ctx, address)
			if err != nil || owner.Local && owner.Known() && len(owner.Groups) == 0 {
				return owner, nil, err
			}
		}
	}
	return left, refusals, nil
}

// askGroup returns a refusal if the message has come through a group before, the sender may not write to it,
// or it is empty. way is the route from the group.
func (r *router) askGroup(ctx context.Context, g storage.Group, way route.Route) (*Error, error) {
	if r.message != nil && r.message.wasForwardedFor(g.Address) {
		return errLoop, nil
	}

	accounts, remote := way.Members()
	allowed, err := r.maySendTo(ctx, g, accounts, remote)
	switch {
	case err != nil:
		return nil, err
	case !allowed:
		return errNotGroupSender, nil
	case len(accounts)+len(g.Accounts)+len(g.Remote) == 0 && !way.Skips():
		return errNoUser, nil
	}
	return nil, nil
}

// maySendTo reports whether a group with some members accepts the sender.
func (r *router) maySendTo(ctx context.Context, g storage.Group, accounts []route.Step, remote []string) (bool, error) {
	switch {
	case g.Senders == storage.SendersAnyone, r.anySender:
		return true, nil
	case r.user.ID != 0:
		return r.userMaySendTo(ctx, g, accounts)
	}

	allowed := g.Listed
	if g.Senders == storage.SendersMembers {
		allowed = slices.Concat(allowed, remote)
		for _, a := range accounts {
			if a.Leaves { // perhaps to its mailbox on a server that shares the domain
				allowed = append(allowed, a.Address)
			}
		}
	}

	if r.message == nil {
		return r.outsiderMayBeAllowed(ctx, g, allowed)
	}
	return r.outsiderMaySendTo(ctx, g, allowed)
}

// userMaySendTo reports whether a group accepts the user, or the account for which the user sends.
func (r *router) userMaySendTo(ctx context.Context, g storage.Group, members []route.Step) (bool, error) {
	sender, err := r.service.sendAs(r.user).Account(ctx, r.user.ID, r.from.String())
	if err != nil {
		return false, err
	}

	account := cmp.Or(sender, r.user.ID)
	isMember := slices.ContainsFunc(members, func(s route.Step) bool { return s.Account == account })
	if g.Senders == storage.SendersDomain || g.Senders == storage.SendersMembers && isMember {
		return true, nil
	}
	return r.service.sendAs(User{ID: account}).Allows(ctx, account, g.Listed...)
}

// outsiderMayBeAllowed reports whether the header could make a group accept a sender who has not logged in.
func (r *router) outsiderMayBeAllowed(ctx context.Context, g storage.Group, allowed []string) (bool, error) {
	if g.Senders == storage.SendersDomain {
		if where, err := r.locate(ctx, r.from.Unquoted()); err != nil || where == onSharingServer {
			return err == nil, err
		}
	}

	for _, address := range allowed {
		if where, err := r.locate(ctx, address); err != nil || where != here {
			return err == nil, err
		}
	}
	return false, nil
}

// outsiderMaySendTo reports whether a group accepts a message from another server. Every author must be
// allowed, and so must the envelope sender unless the author is proven. A proven colleague on a server that
// shares the domain counts as local.
func (r *router) outsiderMaySendTo(ctx context.Context, g storage.Group, allowed []string) (bool, error) {
	a := r.message.authentication()
	addresses := authorsOf(r.message.header)
	switch {
	case len(addresses) == 0, a.DMARC.Result == dmarc.Fail && !a.Monitor:
		return false, nil
	case !r.fetchedBy.IsNull() && a.DMARC.Result != dmarc.Pass: // without SPF, a forgery does not fail
		return false, nil
	}

	isProven := len(addresses) == 1 && (a.DMARC.Result == dmarc.Pass ||
		a.SPF == spf.Pass && strings.EqualFold(r.from.Unquoted(), addresses[0]))
	if !isProven {
		addresses = append(addresses, r.from.String())
	}

	for _, written := range addresses {
		address, _ := directory.CanonicalRecipient(written) // locate finds an invalid one here
		where, err := r.locate(ctx, address)
		isColleague := g.Senders == storage.SendersDomain && where == onSharingServer && isProven
		if err != nil || where == here || !isColleague && !slices.Contains(allowed, address) {
			return false, err
		}
	}
	return true, nil
}

// authorsOf returns the addresses in From, or nil if one is not valid.
func authorsOf(header []byte) (all []string) {
	for _, value := range message.AllHeaders(header, "From") {
		authors, ok := parseAddressList(value)
		if !ok {
			return nil
		}
		all = append(all, authors...)
	}
	return all
}

// location says where the user of an address sends mail from.
type location uint8

const (
	here location = iota // the address counts only after a login
	onSharingServer
	elsewhere
)

func (r *router) locate(ctx context.Context, address string) (location, error) {
	to, err := r.store.Resolve(ctx, envelope.Quote(address))
	switch {
	case err != nil && storage.KindOf(err) == storage.KindInvalid:
		return here, nil
	case err == nil && strings.EqualFold(to.Shared, address):
		return onSharingServer, nil
	case err != nil || to.Local:
		return here, err
	}
	return elsewhere, nil
}

// refusedCopies returns the copies by which the queue reports the refusals for a recipient. The sender of a
// post does not hear of a member's forward; that member keeps the post.
func (r *router) refusedCopies(to Recipient, refusals []refusal) (all []messageCopy) {
	direct := to.Target.Route.Until(func(s route.Step) bool { return s.Kind == route.Group })
	for _, refused := range refusals {
		if direct.Find(refused.from.Address).Address != refused.from.Address {
			continue
		}

		c := messageCopy{key: "refused " + to.Path.String() + " " + refused.group, by: refused.group, sender: r.from,
			external: withOriginal(queueEntries([]string{refused.group}, 0), to.Path.String())}
		if forwarder := direct.Find(refused.from.Forwarder()); forwarder.Kind == route.Account {
			c.by = forwarder.Address
		}

		if !slices.ContainsFunc(all, func(other messageCopy) bool { return other.key == c.key }) {
			all = append(all, c.refused(refused.Error))
		}
	}
	return all
}
