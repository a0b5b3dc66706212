package smtp

import (
	"cmp"
	"context"
	"net/mail"
	"slices"
	"strings"

	"trivet/spf/dkim"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/message"
)

// listFieldNames are the fields that a list puts in front of a message, here or on its way out.
var listFieldNames = []string{
	deliveredTo, "List-Id", "List-Post", "List-Owner", "List-Unsubscribe", "List-Unsubscribe-Post",
	"Precedence",
}

// members are the postings of a group. Accounts here get the message as it is. Addresses elsewhere
// get it in the list's name if their systems would refuse it in the author's; and those that are
// members themselves, and not where somebody's mail is forwarded to, a link of their own to leave.
func (s expander) members(m *incomingMessage, g storage.Group, post posting) ([]posting, *reply) {
	here, others, subscribed := post, post, post
	here.accounts, here.missing = accountIDs(g.Accounts), g.Missing
	others.key, others.outbound = post.key+" elsewhere", outboundTo(g.Remote)
	if links := s.server.cfg.LeaveByLink; links != nil && links() {
		others.outbound = outboundTo(without(g.Remote, g.Subscribed))
		subscribed.key, subscribed.outbound = post.key+" subscribed", outboundTo(g.Subscribed)
		subscribed.subscribed, subscribed.fields = true, listFields(g, false)
	}
	refused, err := len(g.Remote) > 0, error(nil)
	if refused {
		refused, err = s.refusedOfLists(s.server.ctx, m)
	}
	if err == nil && refused {
		err = m.rename(g, &others, &subscribed)
	}
	if err != nil {
		return nil, s.temporary(err)
	}
	if !refused { // it is the same message
		here.outbound, others.outbound = others.outbound, nil
	}
	return slices.DeleteFunc([]posting{here, others, subscribed}, func(post posting) bool {
		return post.goesNowhere()
	}), nil
}

// rename has postings be in the name of a list, and signed by it alone.
func (m *incomingMessage) rename(g storage.Group, postings ...*posting) error {
	header := inNameOf(m.header, g)
	structure, err := m.scanned(header)
	for _, post := range postings {
		post.header, post.structure, post.signers = header, structure, []string{post.sealer}
	}
	return err
}

// without is what is in all but not in some, which are sorted.
func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(address string) bool {
		_, has := slices.BinarySearch(some, address)
		return has
	})
}

func accountIDs(accounts []storage.Account) []int64 {
	var ids []int64
	for _, a := range accounts {
		ids = append(ids, a.ID)
	}
	return ids
}

func outboundTo(addresses []string) []storage.OutboundRecipient {
	var list []storage.OutboundRecipient
	for _, address := range addresses {
		list = append(list, storage.OutboundRecipient{Address: address})
	}
	return list
}

// refusedOfLists reports whether the author's domain has systems refuse or put aside what comes of
// a list in its name: its policy says so, and no signature of its own holds below the fields of a
// list.
func (s expander) refusedOfLists(ctx context.Context, m *incomingMessage) (bool, error) {
	if s.submits() {
		return s.authorUnsigned(ctx, m)
	}
	if m.found == nil {
		return false, nil
	}
	return asksToRefuse(m.found.DMARC) && !survivesLists(m.header, m.found), nil
}

// authorUnsigned is refusedOfLists for our own users: what they send is signed, if their domain has
// a key.
func (s expander) authorUnsigned(ctx context.Context, m *incomingMessage) (bool, error) {
	if len(m.author) == 0 || s.server.cfg.Resolver == nil {
		return false, nil
	}
	keys, err := s.keys(ctx, m.author[0])
	if err != nil || len(keys) > 0 {
		return false, err
	}
	v := dmarc.Evaluate(ctx, s.server.cfg.Resolver, dmarc.Input{From: m.author[0]})
	return asksToRefuse(v), nil
}

func asksToRefuse(v dmarc.Verdict) bool {
	return v.Policy == dmarc.PolicyReject || v.Policy == dmarc.PolicyQuarantine
}

// survivesLists reports whether a signature by which DMARC passes signs none of the fields of a
// list as absent: many servers name all of them, and one that is added breaks the signature (RFC
// 6376 section 5.4).
func survivesLists(header []byte, a *Authenticity) bool {
	if !a.DMARC.DKIMAligned {
		return false
	}
	h := dkim.ParseHeader(header)
	return slices.ContainsFunc(h.All("DKIM-Signature"), func(f dkim.Field) bool {
		signature, err := dkim.ParseSignature(f)
		return err == nil && a.countsFor(signature) && !signsAbsent(signature, h)
	})
}

// signsAbsent reports whether a signature is over more fields of lists than a header has.
func signsAbsent(s *dkim.Signature, h dkim.Header) bool {
	return slices.ContainsFunc(listFieldNames, func(name string) bool {
		signed := 0
		for _, key := range s.HeaderKeys {
			if strings.EqualFold(key, name) {
				signed++
			}
		}
		return signed > len(h.All(name))
	})
}

// countsFor reports whether a signature passed for the organisation of the author's domain.
func (a *Authenticity) countsFor(s *dkim.Signature) bool {
	d := a.DMARC
	relaxed := d.Record == nil || !d.Record.StrictDKIM
	aligned := s.Domain == d.Domain ||
		relaxed && strings.HasSuffix("."+s.Domain, "."+d.Organization)
	return aligned && slices.ContainsFunc(a.DKIM, func(r dkim.Result) bool {
		return r.Status == dkim.Pass && r.Domain == s.Domain && r.Selector == s.Selector
	})
}

// maxListName bounds the names of an author and of a list in From, in characters.
const maxListName = 60

// inNameOf is a header with the list as its author, and the real one in the name and in Reply-To.
// Signatures are left out: all of them are over From.
func inNameOf(header []byte, g storage.Group) []byte {
	var kept strings.Builder
	var authors, answered []message.Address
	var replyTo, names []string
	for f := range message.Fields(header) {
		switch {
		case f.Is("From"):
			authors = append(authors, message.ParseAddressList(f.Value())...)
		case f.Is("Reply-To"):
			if value := strings.TrimSpace(string(f.Body)); value != "" {
				replyTo = append(replyTo, value)
				answered = append(answered, message.ParseAddressList(f.Value())...)
			}
		case f.Is("Sender"), f.Is("DKIM-Signature"):
		default:
			kept.Write(f.Raw)
		}
	}
	for _, a := range authors {
		if a.Kind != message.Mailbox || len(names) == maxAuthors {
			continue
		}
		name := shortName(message.DecodeHeader(a.Name))
		if !slices.ContainsFunc(answered, func(to message.Address) bool {
			return strings.EqualFold(to.Addr(), a.Addr())
		}) {
			replyTo = append(replyTo, mailbox(name, a.Addr()))
		}
		names = append(names, cmp.Or(name, a.Mailbox))
	}
	local, _, _ := strings.Cut(g.Address, "@")
	name := shortName(strings.Join(names, ", ")) + " via " + shortName(cmp.Or(g.Name, local))
	return []byte("From: " + mailbox(name, g.Address) + "\r\n" +
		"Reply-To: " + strings.Join(replyTo, ",\r\n\t") + "\r\n" + kept.String())
}

// shortName is a name on one line, cut off when it is long.
func shortName(name string) string {
	runes := []rune(strings.Join(strings.Fields(name), " "))
	if len(runes) > maxListName {
		return string(runes[:maxListName-1]) + "…"
	}
	return string(runes)
}

// mailbox writes a name with its address, on a line for each encoded word.
func mailbox(name, address string) string {
	text := (&mail.Address{Name: name, Address: address}).String()
	return strings.NewReplacer("?= =?", "?=\r\n\t=?", "?= <", "?=\r\n\t<").Replace(text)
}
