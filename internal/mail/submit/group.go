package submit

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/envelope"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/message"
)

var errNotGroupSender = refuse(550, 7, 2, "You may not send to this group")

// expandGroup returns the copies for the members of a group. Their bounces go to the group's owner. It
// returns a refusal if the message has come through the group before, the sender may not write to it,
// or it is empty.
func (r *router) expandGroup(ctx context.Context, g storage.Group) ([]messageCopy, error) {
	if r.message.wasForwardedFor(g.Address) {
		return nil, errLoop
	}

	allowed, err := r.maySendTo(ctx, g)
	if err != nil {
		return nil, err
	}
	if !allowed {
		return nil, errNotGroupSender
	}

	owner, ok := envelope.ParseAddress(envelope.Quote(g.Owner))
	if !ok {
		return nil, Temporary(fmt.Errorf("the owner %q of the group %s is not a valid address; "+
			"change it with 'trivet group set --owner'", g.Owner, g.Address))
	}

	domain := textutil.DomainOf(g.Address)
	c := messageCopy{key: "group " + g.Address, sender: owner, fields: listFields(g, true),
		signers: slices.Compact(append(r.message.authorDomains(), domain)), sealer: domain,
		forGroup: true}
	if r.from.IsNull() {
		c.sender = envelope.Path{} // a bounce must never cause another bounce
	}

	if len(g.Accounts)+len(g.Remote) == 0 {
		return nil, errNoUser
	}
	return r.memberCopies(ctx, g, c)
}

// memberCopies divides the members of a group among up to three variants of base. Local accounts
// get the message unchanged. External addresses get it with the group in From if DMARC would
// otherwise make their servers refuse it. Among those, direct members get a personal unsubscribe
// link; addresses to which a member's mail is forwarded do not.
func (r *router) memberCopies(
	ctx context.Context, g storage.Group, base messageCopy,
) ([]messageCopy, error) {
	local := base
	local.accounts = accountIDs(g.Accounts)
	local.missing = g.Missing

	external := base
	external.key = base.key + " elsewhere"
	external.external = queueEntries(g.Remote, 0)

	subscribed := base
	if links := r.service.cfg.UnsubscribeLinks; links != nil && links() {
		external.external = queueEntries(without(g.Remote, g.Subscribed), 0)
		subscribed.key = base.key + " subscribed"
		subscribed.external = queueEntries(g.Subscribed, 0)
		subscribed.subscribed = true
		subscribed.fields = listFields(g, false)
	}

	rewrite := false
	if len(g.Remote) > 0 {
		var err error
		if rewrite, err = r.mustRewriteFrom(ctx); err != nil {
			return nil, Temporary(err)
		}
	}

	if rewrite {
		if err := r.message.rewriteFrom(g, &external, &subscribed); err != nil {
			return nil, Temporary(err)
		}
	} else { // one copy serves both
		local.external = external.external
		external.external = nil
	}
	return withoutEmpty([]messageCopy{local, external, subscribed}), nil
}

// without returns the elements of all that are not in the sorted list exclude.
func without(all, exclude []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(address string) bool {
		_, found := slices.BinarySearch(exclude, address)
		return found
	})
}

// maySendTo reports whether a group accepts the message. For a user, the account decides. Otherwise
// the envelope sender and every author must be allowed, which is only as reliable as SPF, DKIM and
// DMARC make it.
func (r *router) maySendTo(ctx context.Context, g storage.Group) (bool, error) {
	switch a := r.message.authentication(); {
	case g.Senders == storage.SendersAnyone:
		return true, nil
	case r.user.ID != 0:
		return r.userMaySendTo(ctx, g)
	case a.DMARC.Result == dmarc.Fail && !a.Monitor:
		return false, nil
	case !r.fetchedBy.IsNull() && a.DMARC.Result != dmarc.Pass: // without SPF, a forgery does not fail
		return false, nil
	}

	addresses := []string{r.from.String()}
	for f := range message.Fields(r.message.header) {
		if f.Is("From") {
			authors, ok := parseAddressList(f.Value())
			if !ok {
				return false, nil
			}
			addresses = append(addresses, authors...)
		}
	}

	if len(addresses) == 1 { // no author
		return false, nil
	}

	for _, address := range addresses {
		if allowed, err := r.addressMaySendTo(ctx, g, address); err != nil || !allowed {
			return false, err
		}
	}
	return true, nil
}

// userMaySendTo reports whether a group accepts the user, or the account for which the user sends.
func (r *router) userMaySendTo(ctx context.Context, g storage.Group) (bool, error) {
	sender, err := r.service.sendAs(r.user).Account(ctx, r.user.ID, r.from.String())
	if err != nil {
		return false, err
	}

	account := cmp.Or(sender, r.user.ID)
	if g.Senders == storage.SendersDomain ||
		g.Senders == storage.SendersMembers && slices.Contains(accountIDs(g.Accounts), account) {
		return true, nil
	}
	return r.service.sendAs(User{ID: account}).Allows(ctx, account, g.Listed...)
}

// addressMaySendTo reports whether a sender who has not logged in is an external member or listed
// sender of a group. A local address counts only after a login.
func (r *router) addressMaySendTo(
	ctx context.Context, g storage.Group, address string,
) (bool, error) {
	address, err := directory.CanonicalRecipient(address)
	if err != nil {
		return false, nil
	}

	to, err := r.store.Resolve(ctx, envelope.Quote(address))
	if err != nil || to.Local {
		return false, err
	}

	return slices.Contains(g.Listed, address) ||
		g.Senders == storage.SendersMembers && slices.Contains(g.Remote, address), nil
}

// listFields returns the fields of RFC 2369 and RFC 2919 for a group. List-Unsubscribe is left out
// for copies to which the queue adds a personal one.
func listFields(g storage.Group, withUnsubscribe bool) []byte {
	local, domain, _ := strings.Cut(g.Address, "@")
	name := ""
	if g.Name != "" && textutil.IsASCII(g.Name) {
		name = `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(g.Name) + `" `
	}

	var b strings.Builder
	b.WriteString(deliveredTo + ": " + g.Address + "\r\n")
	b.WriteString("List-Id: " + name + "<" + listLabel(local) + "." + domain + ">\r\n")
	b.WriteString("List-Post: <mailto:" + mailtoEscape(g.Address) + ">\r\n")
	b.WriteString("List-Owner: <mailto:" + mailtoEscape(g.Owner) + ">\r\n")

	if withUnsubscribe {
		b.WriteString("List-Unsubscribe: <" + UnsubscribeMailto(g) + ">\r\n")
	}

	b.WriteString("Precedence: list\r\n")
	return []byte(b.String())
}

// UnsubscribeMailto returns the mailto URI that asks the owner of a group to remove a member.
func UnsubscribeMailto(g storage.Group) string {
	return "mailto:" + mailtoEscape(g.Owner) + "?subject=unsubscribe%20" + mailtoEscape(g.Address)
}

// listLabel converts a local part to a label of a List-Id (RFC 2919 section 2).
func listLabel(local string) string {
	return strings.Map(func(c rune) rune {
		if envelope.IsAlphanumeric(c) || c == '-' || c == '_' || c == '.' {
			return c
		}
		return '-'
	}, local)
}

// mailtoEscape escapes an address for a mailto URI (RFC 6068 section 2).
func mailtoEscape(address string) string {
	var b strings.Builder
	for _, c := range []byte(address) {
		if envelope.IsAlphanumeric(rune(c)) || strings.IndexByte("-._~!$'*+@", c) >= 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}
