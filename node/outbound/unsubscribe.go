package outbound

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/submit"
	"trivet/internal/node/entrance"
	"trivet/node/zone"
	"trivet/spf/dkim"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	pages "trivet/web/release"
)

// LeaveByLink reports whether remote list members can unsubscribe by link. That needs a feature
// level at which every node serves the page, and an HTTPS listener.
func (s *Sender) LeaveByLink() bool { return entrance.UnsubscribeLinks(s.Replica) }

// maxLeaveLink is the maximum length of an unsubscribe link, in bytes. A header line is limited to
// 998.
const maxLeaveLink = 900

// leaveFields returns the List-Unsubscribe fields (RFC 2369, RFC 8058) for a member of the list
// that sent the message with this header. They are signed for the list's domain, because mail
// systems ignore an unsigned link.
func (s *Sender) leaveFields(ctx context.Context, header []byte, member string) (string, error) {
	list, _ := message.FindHeader(header, "Delivered-To") // this server added the first one
	to, err := s.Store.Resolve(ctx, list)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(to.Groups, func(g storage.Group) bool { return g.Address == list })
	if i < 0 {
		return "", nil // the list has been removed
	}
	links, err := s.Links(ctx)
	if err != nil {
		return "", err
	}
	m := pages.Membership{List: list, Member: member}
	link, err := s.PageURL("/leave/" + links.Leave(m))
	if err != nil || len(link) > maxLeaveLink {
		return "List-Unsubscribe: <" + submit.UnsubscribeMailto(to.Groups[i]) + ">\r\n", nil
	}

	nested, err := s.nestedGroups(ctx, m)
	if err != nil {
		return "", err
	}
	fields := "List-Unsubscribe: <" + link + ">,\r\n\t<" + submit.UnsubscribeMailto(to.Groups[i]) + ">\r\n"
	if nested == nil { // otherwise the member must see the page, which names them
		fields += "List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n"
	}

	signatures, err := s.signAgain(ctx, DomainPart(list), fields, header)
	return signatures + fields, err
}

// signAgain returns new DKIM signatures for a message that this server has signed and then added
// header fields to. The body is unchanged, so its hash is reused.
func (s *Sender) signAgain(
	ctx context.Context, domain, fields string, header []byte,
) (string, error) {
	known, err := s.Store.DKIMKeys(ctx, domain)
	if err != nil {
		return "", err
	}
	hash := signedHash(dkim.ParseHeader(header), known)
	if hash == nil {
		return "", nil
	}
	h := dkim.ParseHeader(slices.Concat([]byte(fields), header))
	var signatures strings.Builder
	for _, key := range submit.SigningKeys(known) {
		signature, err := dkim.SignField("DKIM-Signature", []string{"v=1"}, key,
			h, dkim.SignedKeys(h), hash, s.Now())
		if err != nil { // too many fields: send the link unsigned
			return "", nil
		}
		signatures.WriteString(string(signature))
	}
	return signatures.String(), nil
}

// signedHash returns the body hash from a signature made by one of the known keys, or nil if there
// is none. Others may have forged signatures that name our domain.
func signedHash(h dkim.Header, known []storage.DKIMKey) []byte {
	for _, f := range h.All("DKIM-Signature") {
		s, err := dkim.ParseSignature(f)
		i := slices.IndexFunc(known, func(k storage.DKIMKey) bool {
			return k.Domain == s.Domain && k.Selector == s.Selector
		})
		if err != nil || i < 0 || s.Tags.Word("c") != "relaxed/relaxed" {
			continue
		}
		record, err := dkim.Record(known[i].Private)
		if err != nil {
			continue
		}
		key, err := dkim.ParseKey(record)
		if err != nil || s.CheckHeader(h, key) != nil {
			continue
		}
		if hash, err := s.Tags.Bytes("bh"); err == nil {
			return hash
		}
	}
	return nil
}

// nestedGroups returns the groups within a list through which the member belongs to it. Leaving the list
// means leaving these too.
func (s *Sender) nestedGroups(ctx context.Context, m pages.Membership) (nested []string, _ error) {
	groups, err := s.Store.People.GroupsOf(ctx, m.Member)
	for _, group := range groups {
		if group == m.List {
			continue
		}

		around, err := s.Store.People.GroupsOf(ctx, group)
		if err != nil {
			return nil, err
		}
		if slices.Contains(around, m.List) {
			nested = append(nested, group)
		}
	}
	return nested, err
}

// groupsToLeave returns a list, and then its [Sender.nestedGroups].
func (s *Sender) groupsToLeave(ctx context.Context, m pages.Membership) (all []storage.Group, _ error) {
	nested, err := s.nestedGroups(ctx, m)
	if err != nil {
		return nil, err
	}

	for _, address := range append([]string{m.List}, nested...) {
		g, err := s.Store.MemberOf(ctx, address, m.Member)
		if err != nil {
			return nil, err
		}
		all = append(all, g)
	}
	return all, nil
}

// List implements [pages.Lists].
func (u Unsubscriber) List(ctx context.Context, m pages.Membership) (string, error) {
	groups, err := u.sender.groupsToLeave(ctx, m)
	if err != nil {
		return m.List, err
	}

	names := make([]string, len(groups))
	for i, g := range groups {
		names[i] = g.Address
		if g.Name != "" {
			names[i] = g.Name + " (" + g.Address + ")"
		}
	}
	return strings.Join(names, "\n"), nil
}

// Leave implements [pages.Lists]. Each group's owner is notified only once, even if the request is repeated
// after a failure.
func (u Unsubscriber) Leave(ctx context.Context, m pages.Membership) error {
	groups, err := u.sender.groupsToLeave(ctx, m)
	if err != nil {
		return err
	}

	for _, g := range groups {
		if err := u.sender.tellOwner(ctx, g, m.Member); err != nil {
			return err
		}
	}
	return u.sender.Store.LeaveGroup(ctx, m.List, m.Member)
}

// tellOwner notifies a list's owner, in the language of the owner's account, that a member is
// leaving.
func (s *Sender) tellOwner(ctx context.Context, g storage.Group, member string) error {
	owner, err := s.Store.Resolve(ctx, g.Owner)
	if err != nil {
		return err
	}
	reader := &web.Visit{Language: "en"}
	if len(owner.Accounts) > 0 {
		reader = s.Reader(ctx, owner.Accounts[0].ID)
	}
	hour := s.Now().Unix() / int64(time.Hour/time.Second)
	id := sha256.Sum256(fmt.Appendf(nil, "left list %s %s %d", g.Address, member, hour))
	from := zone.ReportsTo + "@" + DomainPart(g.Address)
	subject := reader.T("release.left-subject", g.Address)
	text := reader.T("release.left-text", member, g.Address)
	notice, err := s.signedNotice(ctx, from, g.Owner, subject, text,
		fmt.Sprintf("%x@%s", id[:10], s.Hostname()))
	if err != nil {
		return err
	}
	err = s.QueueOwn(ctx, id, g.Owner, notice)
	if err != nil && storage.KindOf(err) == storage.KindNotFound { // the member leaves all the same
		s.Log.Warn("the owner of a group cannot be told who left", "group", g.Address, "error", err)
		return nil
	}
	return err
}

// Unsubscriber serves the page on which a member leaves a group.
type Unsubscriber struct{ sender *Sender }

// Unsubscriber returns the backend of the List-Unsubscribe page.
func (s *Sender) Unsubscriber() Unsubscriber { return Unsubscriber{s} }
