package sign

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"trivet/spam/threat"
)

// posesAs returns the brand that the display name claims to be, as in "PayPal Support", if the
// sender is not at one of the brand's known domains. plausible means that the domain might still
// belong to the brand, since no list is complete.
func (m *mail) posesAs() (b *brand, plausible bool) {
	b, named := m.lists.brands.find(m.nameWords)
	if b == nil || m.isAt(&b.domains) {
		return nil, false
	}
	if first := m.nameWords[0]; len(first) == 1 && first != named[0] { // "A. Norton" is a person
		return nil, false
	}
	for _, word := range m.nameWords {
		if !slices.Contains(named, word) && m.lists.roles[word] == nil {
			return nil, false
		}
	}
	return b, m.author.Proven && !m.lists.Shared(m.domain) &&
		strings.Contains(threat.Organization(m.domain), strings.Join(named, ""))
}

func borrowedBrand(m *mail) string {
	if b, plausible := m.posesAs(); b != nil && !plausible {
		return fmt.Sprintf("says it is from %s, but comes from %s", b.name, m.origin())
	}
	return ""
}

func brandInDomain(m *mail) string {
	if b, plausible := m.posesAs(); plausible {
		return fmt.Sprintf("comes from %s, which is not known as a domain of %s", m.domain, b.name)
	}
	return ""
}

func mentionedBrand(m *mail) string {
	for _, text := range [][]string{m.nameWords, m.subjectWords} {
		b, _ := m.lists.brands.find(text)
		if b != nil && !b.ordinary && !m.isAt(&b.domains) && !m.fromBrand() &&
			borrowedBrand(m) == "" {
			return fmt.Sprintf("names %s, but comes from %s", b.name, m.origin())
		}
	}
	return ""
}

func (m *mail) origin() string { return cmp.Or(m.domain, "an invalid address") }

func disguisedLetters(m *mail) string {
	if isDisguised(m.name) || isDisguised(m.subject) {
		return "the sender's name or the subject is disguised with look-alike or invisible letters"
	}
	return ""
}

// isDisguised reports whether Latin words in text are broken up by Cyrillic or invisible characters
// more than once. A single break may be a typo.
func isDisguised(text string) bool {
	breaks, inWord, odd := 0, false, false
	for _, r := range text {
		switch {
		case r|0x20 >= 'a' && r|0x20 <= 'z':
			if inWord && odd {
				breaks++
			}
			inWord, odd = true, false
		case r == graphemeJoiner,
			r > unicode.MaxLatin1 &&
				unicode.In(r, unicode.Cf, unicode.Cyrillic, unicode.Variation_Selector):
			odd = true
		default:
			inWord, odd = false, false
		}
	}
	return breaks > 1
}

const graphemeJoiner = 0x34f

// styledLetters detects Unicode's mathematical alphabets, which evade word filters.
func styledLetters(m *mail) string {
	if strings.ContainsFunc(m.name+m.subject, isStyled) {
		return "the sender's name or the subject is written in mathematical symbols"
	}
	return ""
}

func isStyled(r rune) bool { return r >= 0x1d400 && r <= 0x1d7ff }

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
		isBulk(m.Message) || m.fromBrand() {
		return ""
	}
	return "replies go to another mailbox, at the free provider " + reply
}
