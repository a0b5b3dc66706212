package sign

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/spam/threat"
)

// posesAs returns the brand that the display name claims to be, as in "PayPal Support", if the
// sender is not at one of the brand's known domains. plausible means that the domain might still
// belong to the brand, since no list is complete.
func (m *mail) posesAs() (b *brand, plausible bool) {
	name := m.lists.withBrandsRestored(m.nameWords)
	b, named := m.lists.brands.find(name)
	if b == nil || m.isAt(&b.domains) {
		return nil, false
	}
	if first := name[0]; len(first) == 1 && first != named[0] { // "A. Norton" is a person
		return nil, false
	}
	for _, word := range name {
		if !slices.Contains(named, word) && !m.lists.roles.hasFirst(word) {
			return nil, false
		}
	}
	inDomain := strings.Contains(threat.Organization(m.domain), strings.Join(named, ""))
	if inDomain && m.author.Proven && !m.lists.Shared(m.domain) {
		return b, len(m.lures) == 0 || m.targets == manyTargets
	}
	return b, m.sentFor(b)
}

// sentFor reports whether a service seems to send the message for a brand: it has many links and no
// lure, and links to the brand. Unless the service is authenticated, it links nowhere else.
func (m *mail) sentFor(b *brand) bool {
	if m.targets < manyTargets || len(m.lures) > 0 {
		return false
	}
	toBrand := 0
	for _, l := range m.body.Links {
		if b.domains.has(l.Host) && !m.lists.Shared(l.Host) && !m.lists.redirectors.has(l.Host) {
			toBrand++
		}
	}
	return toBrand == len(m.body.Links) || toBrand > 0 && m.author.Proven && !m.lists.Shared(m.domain)
}

func borrowedBrand(m *mail) string {
	if b, plausible := m.posesAs(); b != nil && !plausible {
		return fmt.Sprintf("says it is from %s, but comes from %s", b.name, m.origin())
	}
	return ""
}

// letterhead returns the first words of the text, in which a brand would name itself. A short note
// has none.
func (m *mail) letterhead() []string {
	first, _, _ := strings.Cut(m.body.Text, " ")
	text := m.textWords()
	if len(m.body.Text) >= hardlyAnyText && !strings.Contains(first, "/") {
		return text[:min(len(text), 3)]
	}
	return nil
}

func mentionedBrand(m *mail) string {
	if m.identified || m.reply {
		return ""
	}
	if _, plausible := m.posesAs(); plausible {
		return ""
	}
	text, bill := m.letterhead(), m.targets == 0 && m.billsByPhone()
	if bill {
		text = m.textWords()
	}
	places := [][]string{m.nameWords, text}
	if len(m.lures) > 0 || !m.lists.freemail.has(m.domain) && m.targets < manyTargets {
		places = append(places, m.subjectWords) // people and digests write about brands
	}
	for _, place := range places {
		if b, _ := m.lists.brands.find(place); b != nil && (bill || !b.ordinary) && !m.isAt(&b.domains) {
			return fmt.Sprintf("names %s, but comes from %s", b.name, m.origin())
		}
	}
	return ""
}

func (m *mail) origin() string { return cmp.Or(m.domain, "an invalid address") }

func freeTenant(m *mail) string {
	if m.lists.tenants.has(m.domain) {
		return "comes from " + m.domain + ", an address that anybody gets with a trial account"
	}
	return ""
}

// brokenFrom detects a From field that DMARC cannot evaluate but mail clients still display.
func brokenFrom(m *mail) string {
	if len(m.Author) == 1 && isDomain(m.domain) {
		return ""
	}
	if m.Field("From") == "" || m.IP.IsLoopback() || m.IP.IsPrivate() ||
		m.MailFrom == "" && len(m.body.Links) == 0 {
		return "" // cron and bounces come from "root" and "MAILER-DAEMON"
	}
	return "the From field is not one valid address"
}

func throwawaySuffix(m *mail) string {
	if m.lists.suffixes.has(m.domain) {
		return "comes from " + m.domain + ", under a suffix that is common for throwaway domains"
	}
	return ""
}

func replyToFreemail(m *mail) string {
	reply := threat.Author{Address: m.author.Reply}.Domain()
	if strings.EqualFold(m.author.Reply, m.author.Address) || !m.lists.freemail.has(reply) ||
		isBulk(m.Message) || m.fromBrand() || m.author.Proven && m.has("calendar", ".ics") {
		return ""
	}
	return "replies go to another mailbox, at the free provider " + reply
}
