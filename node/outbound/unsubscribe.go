package outbound

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/submit"
	"trivet/node/zone"
	"trivet/spf/dkim"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	pages "trivet/web/release"
)

// LeaveByLink reports whether members of lists elsewhere can leave by a link: every node has its
// page, and there is an address to reach it at.
func (s *Sender) LeaveByLink() bool {
	return s.Store.Level() >= storage.GroupLinkLevel && s.WebHost() != nil
}

// maxLeaveLink is the longest link that is given, in bytes: a line of a header has 998.
const maxLeaveLink = 900

// leaveFields are those by which a member leaves the list whose message has that header (RFC 2369,
// RFC 8058). They are signed by the list's domain: else mail systems do not offer the link.
func (s *Sender) leaveFields(ctx context.Context, header []byte, member string) (string, error) {
	list, _ := message.FindHeader(header, "Delivered-To") // the first one is of this system
	to, err := s.Store.Resolve(ctx, list)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(to.Groups, func(g storage.Group) bool { return g.Address == list })
	if i < 0 {
		return "", nil // it was removed since
	}
	links, err := s.Links(ctx)
	if err != nil {
		return "", err
	}
	link, err := s.PageURL("/leave/" + links.Leave(pages.Membership{List: list, Member: member}))
	if err != nil || len(link) > maxLeaveLink {
		return "List-Unsubscribe: <" + submit.UnsubscribeMailto(to.Groups[i]) + ">\r\n", nil
	}
	mailto := submit.UnsubscribeMailto(to.Groups[i])
	fields := "List-Unsubscribe: <" + link + ">,\r\n\t<" + mailto + ">\r\n" +
		"List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n"
	signatures, err := s.signAgain(ctx, DomainPart(list), fields, header)
	return signatures + fields, err
}

// signAgain signs a message of this system that has got further fields. Its body is as it was, and
// so is its hash.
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
		if err != nil { // it has too many fields: the link is there all the same
			return "", nil
		}
		signatures.WriteString(string(signature))
	}
	return signatures.String(), nil
}

// signedHash is the hash of the body in a signature that one of the keys made; nil: there is none.
// Others may have written signatures in our name.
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

// List implements [pages.Desk].
func (u Unsubscriber) List(ctx context.Context, m pages.Membership) (string, error) {
	g, err := u.sender.Store.MemberOf(ctx, m.List, m.Member)
	if err != nil || g.Name == "" {
		return m.List, err
	}
	return g.Name + " (" + m.List + ")", nil
}

// Leave implements [pages.Desk]. Whoever asks again after it failed half-way has the owner told
// once.
func (u Unsubscriber) Leave(ctx context.Context, m pages.Membership) error {
	g, err := u.sender.Store.MemberOf(ctx, m.List, m.Member)
	if err != nil {
		return err
	}
	if err := u.sender.tellOwner(ctx, g, m.Member); err != nil {
		return err
	}
	return u.sender.Store.LeaveGroup(ctx, m.List, m.Member)
}

// tellOwner mails the owner of a list that a member leaves it, in the language of their account.
func (s *Sender) tellOwner(ctx context.Context, g storage.Group, member string) error {
	owner, err := s.Store.Resolve(ctx, g.Owner)
	if err != nil {
		return err
	}
	reader := web.Visit{Language: "en"}
	if len(owner.Accounts) > 0 {
		reader.Language = cmp.Or(s.languageOf(ctx, owner.Accounts[0].ID), reader.Language)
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

// Unsubscriber returns what the page behind List-Unsubscribe acts on.
func (s *Sender) Unsubscriber() Unsubscriber { return Unsubscriber{s} }
