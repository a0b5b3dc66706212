package sign

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"trivet/spam/threat"
)

const (
	// fewTargets is the most addresses to which a one-click campaign links: the offer, and one or two
	// ways to unsubscribe.
	fewTargets = 3
	// manyTargets is the number of addresses from which a message is a catalogue or a newsletter.
	manyTargets = 8
)

// countTargets returns the number of distinct addresses to which the message links, up to
// manyTargets.
func (m *mail) countTargets() int {
	urls := make([]string, 0, manyTargets)
	for _, l := range m.body.Links {
		if len(urls) < manyTargets && !slices.Contains(urls, l.URL) {
			urls = append(urls, l.URL)
		}
	}
	return len(urls)
}

// isIdentified reports whether the author writes under the name of its own domain, as companies and
// their staff do. Spam comes from domains that have nothing to do with what it calls itself. Signs
// that are common in honest marketing and notices skip identified authors.
func (m *mail) isIdentified() bool {
	switch {
	case m.fromBrand():
		return true
	case m.DMARC == "fail" || !isDomain(m.domain) || m.lists.freemail.has(m.domain) ||
		m.lists.tenants.has(m.domain):
		return false
	}
	if b, _ := m.posesAs(); b != nil && m.targets < manyTargets {
		return false // anybody can register a domain with a brand in it
	}
	return m.namesDomain() || m.linksHome && (m.name == "" || m.targets == manyTargets)
}

// namesDomain reports whether the sender's name, the subject or the text has the name of the
// author's domain. A link does not count, nor does a name such as member-rewards.
func (m *mail) namesDomain() bool {
	label, _, _ := strings.Cut(threat.Organization(m.domain), ".")
	parts := strings.Split(label, "-")
	label = strings.Join(parts, "")
	distinct := slices.DeleteFunc(slices.Clone(m.nameWords), m.lists.roles.hasFirst)
	if slices.ContainsFunc(distinct, func(word string) bool {
		return slices.Contains(parts, word) || len(word) >= 4 && strings.Contains(label, word)
	}) {
		return true
	}
	if len(distinct) == 0 && strings.Join(m.nameWords, "") == label {
		return false
	}
	return spells(label, m.nameWords, m.subjectWords, m.wordsOutsideLinks())
}

// spells reports whether texts have name as a word. A name of four bytes or more may also be
// part of a word, or span several.
func spells(name string, texts ...[]string) bool {
	if len(name) < 4 {
		has := func(text []string) bool { return slices.Contains(text, name) }
		return len(name) > 1 && slices.ContainsFunc(texts, has)
	}
	joined := make([]byte, 0, threat.MaxBodyText+2*maxField)
	for _, text := range texts {
		for _, word := range text {
			joined = append(joined, word...)
		}
	}
	return bytes.Contains(joined, []byte(name))
}

// throwawayDomain detects a campaign from a domain that is used only to pass SPF and DKIM: it has
// one thing to click on, and never mentions the domain.
func throwawayDomain(m *mail) string {
	if m.identified || m.targets == 0 || m.targets > fewTargets || m.reply || m.isRelayed() ||
		m.lists.Shared(m.domain) || m.has("calendar", ".ics") {
		return ""
	}
	if m.offersUnsubscribing() || m.linksHome && (len(m.lures) > 1 || len(m.pitches) > 0) {
		return "is a mass mailing from " + m.origin() + ", a name that it never mentions"
	}
	return ""
}

// isRelayed reports whether a list or a service has passed the message on.
func (m *mail) isRelayed() bool {
	return m.Field("List-Id")+m.Field("Mailing-List") != "" || slices.Contains(m.nameWords, "via")
}

var (
	// noVowels matches more consonants in a row than names have, once "sch" counts as one.
	noVowels = regexp.MustCompile(`(?i)[bcdfghj-np-tv-xz]{7}`)
	// randomCase matches repeated changes of case that do not start words, as in "mYIvLwxL".
	randomCase = regexp.MustCompile(`[a-z][A-Z]+[a-z]?[A-Z]+[a-z]{0,2}[A-Z]|[a-z][A-Z]{2,}[a-z]{1,2}([A-Z]|$)`)
	// randomDigits matches letters and digits in turns.
	randomDigits = regexp.MustCompile(`(?i)[a-z]\d+[a-z]+\d+[a-z]+\d`)
	hexadecimal  = regexp.MustCompile(`(?i)[0-9a-f]{7,}`)
)

// isRandom reports whether text has a word that a program made up. Hexadecimal identifiers are
// common in honest mail.
func isRandom(text string) bool {
	text = hexadecimal.ReplaceAllString(strings.ReplaceAll(text, "sch", "s"), " ")
	return noVowels.MatchString(text) || randomCase.MatchString(text) || randomDigits.MatchString(text)
}

// longestMailbox is the length of the longest run of letters in a mailbox that a person would type.
const longestMailbox = 26

func randomAddress(m *mail) string {
	mailbox, _, _ := strings.Cut(m.author.Address, "@")
	mailbox, _, _ = strings.Cut(mailbox, "+")
	endless := func(word string) bool { return len(word) > longestMailbox }
	if m.identified || !isRandom(mailbox+" "+m.domain) && !slices.ContainsFunc(words(mailbox), endless) {
		return ""
	}
	return "the sender's address looks machine-made"
}

// padding matches what makes a name stand out in a list of messages, or differ in every copy: runs
// of spaces, quotes or punctuation, and arrows or mathematical signs at the start.
var padding = regexp.MustCompile(`\S {5,}\S|["~*=_^#!]{2}\s*\pL|\pL\s*[~*=_^#]{2}|\.{3}\pL|` +
	`^"?\s*(--|[\x{2190}-\x{23ff}\x{2794}-\x{27bf}\x{2900}-\x{2bff}])|\pL_\pL+_\pL`)

func paddedName(m *mail) string {
	if m.identified {
		return ""
	}
	from := m.Field("From") // as written: parsing collapses spaces and removes quotes
	name := decoded(from[:max(0, strings.LastIndexByte(from, '<'))])
	if !strings.Contains(name, "@") && padding.MatchString(name) {
		return "the sender's name is padded with spaces or symbols"
	}
	return ""
}

// longFiller is the number of hidden letters that no preview line needs.
const longFiller = 400

func filler(m *mail) string {
	if !m.identified && !m.reply && m.targets < manyTargets && m.body.Hidden >= longFiller {
		return "has much text that the reader cannot see"
	}
	return ""
}
