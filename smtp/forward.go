package smtp

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"trivet/rule"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/message"
)

// expander makes the further copies of a session's message: for forwards, filters, groups and a
// better MX.
type expander struct{ *session }

func (s *session) expander() expander { return expander{s} }

// deliveredTo is the field in which a system that sends mail on notes for which address it did, so
// that it sees when the mail comes back.
const deliveredTo = "Delivered-To"

// comesBack reports whether the message has been sent on for an address before.
func (m *incomingMessage) comesBack(address string) bool {
	for f := range message.Fields(m.header) {
		if f.Is(deliveredTo) && strings.EqualFold(f.Value(), address) {
			return true
		}
	}
	return false
}

// outbound are the recipients elsewhere that an address leads to when it was submitted, and, for a
// report of success, the address itself when it is here.
func (r *recipient) outbound() []storage.OutboundRecipient {
	var list []storage.OutboundRecipient
	original := r.original
	if original == "" && r.notify != 0 {
		original = "rfc822;" + r.path.String() // RFC 3461 section 5.2.1
	}
	if !r.to.Local {
		return []storage.OutboundRecipient{{
			Address:  r.path.String(),
			Original: r.original,
			Notify:   r.notify,
		}}
	}
	for _, address := range r.to.Remote {
		list = append(list, storage.OutboundRecipient{
			Address:  address,
			For:      r.path.String(),
			Original: original,
			Notify:   r.notify,
		})
	}
	if r.notify&storage.NotifySuccess != 0 && (len(r.to.Accounts) > 0 || len(r.to.Groups) > 0) {
		list = append(list, storage.OutboundRecipient{
			Address:   r.path.String(),
			Original:  r.original,
			Notify:    r.notify,
			Delivered: true,
		})
	}
	return list
}

// forwarding is what is sent on for an address whose mail goes elsewhere. Its reverse path is one
// of ours, so that SPF holds and failures come back.
func (s expander) forwarding(m *incomingMessage, r recipient) (posting, *reply) {
	address := r.path.String()
	if m.comesBack(address) {
		return posting{}, errLoop
	}
	sender, err := s.server.rewrite(s.mail.from, r.domain)
	if err != nil {
		return posting{}, s.temporary(err)
	}
	if r.returned { // a failure of what was forwarded goes to who sent that
		sender = path{}
	}
	post := posting{
		key:    "forward " + address,
		sender: sender,
		fields: []byte(deliveredTo + ": " + address + "\r\n"),
		sealer: r.domain,
	}
	for _, target := range r.to.Remote {
		post.outbound = append(post.outbound, storage.OutboundRecipient{Address: target})
	}
	return post, nil
}

// filtered are what the filters of those who get a message send on. What is put aside as junk is
// not filtered, and what has come back is not sent again: whose filter it is has the message.
func (s expander) filtered(
	ctx context.Context, msg *incomingMessage, postings []posting,
) ([]posting, *reply) {
	var out []posting
	read := sync.OnceValues(msg.forRules)
	seen := map[int64]bool{}
	for i := range postings {
		for _, id := range postings[i].accounts {
			if seen[id] || msg.junk || slices.ContainsFunc(KeptVerdicts(msg.judged),
				func(v storage.SpamVerdict) bool { return v.Account == id && v.Junk }) {
				continue
			}
			seen[id] = true
			posts, r := s.sentOn(ctx, msg, read, id)
			if r != nil {
				return nil, r
			}
			for _, post := range posts { // a group gets it once, however many ways lead there
				same := func(p posting) bool { return p.key == post.key }
				if !slices.ContainsFunc(postings, same) && !slices.ContainsFunc(out, same) {
					out = append(out, post)
				}
			}
		}
	}
	return out, nil
}

// forRules is the message as rules see it.
func (m *incomingMessage) forRules() (*rule.Message, error) {
	return &rule.Message{
		Envelope: m.structure.ReadEnvelope(), Size: m.structure.Size,
		Header: func() []byte { return slices.Concat([]byte(m.status), m.results, m.header) },
	}, nil
}

// ruleStore is a [Store] whose rules look at more than the envelope.
type ruleStore interface {
	RuleForwards(context.Context, int64, func() (*rule.Message, error)) ([]string, error)
}

// ruleTargets are the addresses to which the rules of an account send a message on.
func (s expander) ruleTargets(
	ctx context.Context, read func() (*rule.Message, error), id int64,
) ([]string, error) {
	if store, ok := s.server.cfg.Store.(ruleStore); ok {
		return store.RuleForwards(ctx, id, read)
	}
	target, err := s.server.cfg.Store.FilterForward(ctx, id, func() (*message.Envelope, error) {
		m, err := read()
		return m.Envelope, err
	})
	if target == "" {
		return nil, err
	}
	return []string{target}, err
}

// sentOn is what the rules of one account send on; nil: nothing.
func (s expander) sentOn(
	ctx context.Context, m *incomingMessage, read func() (*rule.Message, error), id int64,
) (all []posting, _ *reply) {
	targets, err := s.ruleTargets(ctx, read, id)
	if err != nil {
		return nil, s.failure(err)
	}
	for i, target := range targets {
		posts, r := s.sentOnTo(ctx, m, id, target, strings.Repeat("+", i))
		if r != nil {
			return nil, r
		}
		all = append(all, posts...)
	}
	return all, nil
}

// sentOnTo is an account's copy for one address; suffix tells its key from those of the others.
func (s expander) sentOnTo(
	ctx context.Context, m *incomingMessage, id int64, target, suffix string,
) ([]posting, *reply) {
	account, err := s.server.cfg.Store.Account(ctx, id)
	if err != nil {
		return nil, s.failure(err)
	}
	domain := domainOf(account.Address)
	sender, err := s.server.rewrite(s.mail.from, domain)
	if err != nil {
		return nil, s.temporary(err)
	}
	if written, err := storage.WrittenRecipient(target); err == nil {
		target = written // a rule keeps it as it was typed
	}
	to, err := s.server.cfg.Store.Resolve(ctx, target)
	if err != nil {
		return nil, s.failure(err)
	}
	if m.comesBack(account.Address) {
		return nil, nil
	}
	post := posting{
		key:    "filter " + account.Address + suffix,
		sender: sender,
		fields: []byte(deliveredTo + ": " + account.Address + "\r\n"),
		sealer: domain,
	}
	if !to.Local {
		to.Remote = []string{target}
	} else if post.missing = to.Missing; !to.Known() {
		post.missing = []string{target}
	}
	for _, a := range to.Accounts {
		if a.ID != id {
			post.accounts = append(post.accounts, a.ID)
		}
	}
	for _, address := range to.Remote {
		post.outbound = append(post.outbound, storage.OutboundRecipient{Address: address})
	}
	posts, r := s.sentOnToGroups(m, account, to.Groups)
	if !post.goesNowhere() {
		posts = append(posts, post)
	}
	return posts, r
}

// sentOnToGroups is what groups get by a filter. One that does not take the message from its sender
// keeps it from nobody else, and the filter's owner is told, unless the message came from the group.
func (s expander) sentOnToGroups(
	m *incomingMessage, owner storage.Account, groups []storage.Group,
) ([]posting, *reply) {
	var out []posting
	for _, g := range groups {
		posts, r := s.expansion(m, g)
		if r != nil && r.Temporary() {
			return nil, r
		}
		if r != nil && r != errLoop {
			out = append(out, s.notForwarded(m, owner, g.Address, r))
		}
		out = append(out, posts...)
	}
	return out, nil
}

// expansion is what the members of a group get. Who sent it stays in From; what cannot be delivered
// goes to the group's owner.
func (s expander) expansion(m *incomingMessage, g storage.Group) ([]posting, *reply) {
	if m.comesBack(g.Address) {
		return nil, errLoop
	}
	if r := s.mayPost(m, g); r != nil {
		return nil, r
	}
	owner, _, ok := parsePath("<" + quoteAddress(g.Owner) + ">")
	if !ok {
		return nil, s.temporary(fmt.Errorf("the owner %q of the group %s is no address; "+
			"change it with 'trivet group set --owner'", g.Owner, g.Address))
	}
	domain := domainOf(g.Address)
	post := posting{key: "group " + g.Address, sender: owner, fields: listFields(g, true),
		signers: slices.Clone(m.author), sealer: domain, ofGroup: true}
	if !slices.Contains(post.signers, domain) {
		post.signers = append(post.signers, domain)
	}
	if s.mail.from == (path{}) {
		post.sender = path{} // never a report of a report
	}
	if len(g.Accounts)+len(g.Remote) == 0 {
		return nil, errNoUser
	}
	return s.members(m, g, post)
}

// listFields are what RFC 2369 and RFC 2919 say a list puts in front. Without leave there is none
// about leaving, because each member gets one of their own.
func listFields(g storage.Group, leave bool) []byte {
	local, domain, _ := strings.Cut(g.Address, "@")
	name := ""
	if g.Name != "" && isASCII(g.Name) {
		name = `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(g.Name) + `" `
	}
	uri := mailtoEscape(g.Address)
	var b strings.Builder
	b.WriteString(deliveredTo + ": " + g.Address + "\r\n")
	b.WriteString("List-Id: " + name + "<" + listLabel(local) + "." + domain + ">\r\n")
	b.WriteString("List-Post: <mailto:" + uri + ">\r\n")
	b.WriteString("List-Owner: <mailto:" + mailtoEscape(g.Owner) + ">\r\n")
	if leave {
		b.WriteString("List-Unsubscribe: <" + LeaveByMail(g) + ">\r\n")
	}
	b.WriteString("Precedence: list\r\n")
	return []byte(b.String())
}

// LeaveByMail is the URI of a message that asks the owner of a list to take somebody off.
func LeaveByMail(g storage.Group) string {
	return "mailto:" + mailtoEscape(g.Owner) + "?subject=unsubscribe%20" + mailtoEscape(g.Address)
}

// listLabel makes a local part fit for a list-id (RFC 2919 section 2).
func listLabel(local string) string {
	return strings.Map(func(c rune) rune {
		if isAlphanumeric(c) || c == '-' || c == '_' || c == '.' {
			return c
		}
		return '-'
	}, local)
}

// mailtoEscape writes an address into a URI (RFC 6068 section 2).
func mailtoEscape(address string) string {
	const hex = "0123456789ABCDEF"
	var b strings.Builder
	for i := range len(address) {
		if c := address[i]; isAlphanumeric(rune(c)) || strings.IndexByte("-._~!$'*+@", c) >= 0 {
			b.WriteByte(c)
		} else {
			b.WriteByte('%')
			b.WriteByte(hex[c>>4])
			b.WriteByte(hex[c&15])
		}
	}
	return b.String()
}

// quoteAddress writes a canonical address as a mailbox.
func quoteAddress(address string) string {
	i := strings.LastIndexByte(address, '@')
	if i < 0 {
		return address
	}
	return quoteLocal(address[:i]) + address[i:]
}

var errNotPoster = answer(550, 5, 7, 2, "You may not send to this group")

// mayPost refuses a message to a group from who is not among its senders: by the account, if there
// is one, else by the reverse path and every author. Neither proves more than SPF, DKIM and DMARC
// have made sure of; an address of this system counts only for who has logged in.
func (s expander) mayPost(m *incomingMessage, g storage.Group) *reply {
	if g.Senders == storage.SendersAnyone {
		return nil
	}
	if s.who.AccountID != 0 {
		if allowed, err := s.mayAccountPost(g); err != nil {
			return s.failure(err)
		} else if allowed {
			return nil
		}
		return errNotPoster
	}
	if m.found != nil && m.found.DMARC.Result == dmarc.Fail && !s.server.cfg.Verification.Monitor {
		return errNotPoster // whoever it was
	}
	authors := []string{s.mail.from.String()}
	for f := range message.Fields(m.header) {
		if f.Is("From") {
			list, ok := addressList(f.Value())
			if !ok {
				return errNotPoster
			}
			authors = append(authors, list...)
		}
	}
	if len(authors) < 2 {
		return errNotPoster
	}
	for _, author := range authors {
		if allowed, err := s.mayAddressPost(g, author); err != nil {
			return s.failure(err)
		} else if !allowed {
			return errNotPoster
		}
	}
	return nil
}

func (s expander) mayAccountPost(g storage.Group) (bool, error) {
	if g.Senders == storage.SendersDomain {
		return true, nil
	}
	if g.Senders == storage.SendersMembers && slices.ContainsFunc(g.Accounts,
		func(a storage.Account) bool { return a.ID == s.who.AccountID }) {
		return true, nil
	}
	for _, address := range g.Listed {
		if owns, err := s.server.owns(s.server.ctx, s.who.AccountID, address); owns || err != nil {
			return owns, err
		}
	}
	return false, nil
}

// mayAddressPost is for senders who have not logged in: members and listed senders elsewhere.
func (s expander) mayAddressPost(g storage.Group, address string) (bool, error) {
	address, err := storage.CanonicalRecipient(address)
	if err != nil {
		return false, nil
	}
	to, err := s.server.cfg.Store.Resolve(s.server.ctx, quoteAddress(address))
	if err != nil || to.Local {
		return false, err
	}
	return slices.Contains(g.Listed, address) || g.Senders == storage.SendersMembers &&
		slices.Contains(g.Remote, address), nil
}
