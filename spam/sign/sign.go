package sign

import (
	"slices"
	"strings"

	"trivet/spam"
	"trivet/spam/threat"
	"trivet/storage/message"
)

// sign is one heuristic. Its test returns the explanation for the user, or "" if it does not match.
// Names that begin with "phishing." indicate deceit, and the webmail shows a warning for them. The
// other signs also occur in honest mail.
type sign struct {
	name string
	test func(*mail) string
}

// groups holds the signs, grouped by correlation. Only the strongest of a group counts in full.
var groups = [][]sign{{
	{"phishing.brand", borrowedBrand},
	{"phishing.disguised-letters", disguisedLetters},
	{"sign.brand-mention", mentionedBrand},
	{"sign.styled-letters", styledLetters},
	{"phishing.lures", repeatedLures},
	{"sign.lure", lure},
}, {
	{"sign.tenant", freeTenant},
	{"sign.brand-domain", brandInDomain},
	{"sign.broken-from", brokenFrom},
	{"sign.suffix", throwawaySuffix},
	{"sign.reply-freemail", replyToFreemail},
}, {
	{"phishing.link-brand", linkShowsBrand},
	{"sign.shortener", shortener},
	{"sign.hosting", freeHosting},
	{"sign.redirect", openRedirect},
	{"sign.link-suffix", linkSuffix},
	{"sign.link-encoded", encodedHost},
	{"sign.link-recipient", recipientInLink},
}, {
	{"sign.picture", pictureOnly},
	{"sign.qr", qrCode},
	{"sign.pdf", pdfOnly},
	{"sign.html", attachedPage},
	{"sign.calendar", calendarEntry},
	{"sign.phone", phoneOnly},
	{"sign.undisclosed", undisclosedRecipients},
	{"sign.note", shortNote},
}}

const (
	// lesser is the factor applied to all but the strongest sign of a group.
	lesser = 0.25
	// MaxPoints limits the sum of all signs. It is enough for Junk, but far from a rejection.
	MaxPoints = 4
	// maxField is how much of a name or subject is read, in bytes.
	maxField = 300
)

// Names returns the names of all signs.
func Names() (names []string) {
	for _, s := range slices.Concat(groups...) {
		names = append(names, s.name)
	}
	return names
}

// mail is a message with the derived data that signs use.
type mail struct {
	*spam.Message
	lists  *Lists
	body   threat.Body
	author threat.Author

	domain                  string // the author's
	name, subject           string // decoded
	nameWords, subjectWords []string
	foreign                 []threat.Link // see foreignLinks
	text                    []string      // see textWords
	lures                   []string      // see findLures
	linksHome               bool
}

// Find returns a reason for each sign that the message matches.
func (l *Lists) Find(m *spam.Message, author threat.Author, body threat.Body) []spam.Reason {
	seen := l.read(m, author, body)
	var reasons []spam.Reason
	for _, group := range groups {
		first := len(reasons)
		for _, s := range group {
			if text := s.test(seen); text != "" {
				reasons = append(reasons,
					spam.Reason{Name: s.name, Points: weights()[s.name], Text: text})
			}
		}
		discount(reasons[first:])
	}
	bound(reasons)
	return reasons
}

func (l *Lists) read(m *spam.Message, author threat.Author, body threat.Body) *mail {
	seen := &mail{Message: m, lists: l, body: body, author: author}
	for _, a := range m.Author {
		seen.name += a.Name + " "
		if a.Host == "" && a.Name == "" { // "Name, <address>" is read as two mailboxes
			seen.name += a.Mailbox + " "
		} else if seen.domain == "" && a.Host != "" && !strings.ContainsFunc(a.Host, isStyled) {
			seen.domain = threat.Author{Address: a.Addr()}.Domain()
		}
	}
	seen.name, seen.subject = decoded(seen.name), decoded(m.Structure.Envelope.Subject)
	seen.nameWords, seen.subjectWords = words(seen.name), words(seen.subject)
	seen.foreign, seen.linksHome = seen.foreignLinks()
	seen.lures = seen.findLures()
	return seen
}

// textWords returns the words of the body, splitting them on first use.
func (m *mail) textWords() []string {
	if m.text == nil {
		m.text = words(m.body.Text)
	}
	return m.text
}

func decoded(field string) string {
	text := message.DecodeHeader(field)
	return strings.TrimSpace(text[:min(len(text), maxField)])
}

// isBulk reports whether a message declares itself as a newsletter or list mail.
func isBulk(m *spam.Message) bool {
	return m.Field("List-Unsubscribe") != "" || m.Field("List-Id") != ""
}

// fromBrand reports whether the author is at a known brand's domain, and is authenticated unless
// DMARC was not checked.
func (m *mail) fromBrand() bool {
	return (m.author.Proven || m.DMARC == "") && m.isAt(&m.lists.brands.domains) &&
		!m.lists.freemail.has(m.domain)
}

// isAt reports whether the author's domain is in d. An entry "name.*" does not match the country
// suffixes that give domains away.
func (m *mail) isAt(d *domains) bool {
	return d.has(m.domain) &&
		(!m.lists.suffixes.has(m.domain) || (&domains{exact: d.exact}).has(m.domain))
}
