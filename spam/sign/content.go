package sign

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"trivet/storage/message"
)

// Sizes of the visible text, in bytes.
const (
	hardlyAnyText = 150
	shortText     = 500
)

// findLures returns the lure phrases in the message. It exempts authenticated senders that link to
// their own site, because shops use these words too.
func (m *mail) findLures() []string {
	if m.fromBrand() || m.author.Proven && m.linksHome {
		return nil
	}
	return m.lists.lures.find(m.nameWords, m.subjectWords, m.textWords())
}

func lure(m *mail) string {
	if len(m.lures) == 0 {
		return ""
	}
	return fmt.Sprintf("threatens a loss or promises a windfall (%q)", m.lures[0])
}

func repeatedLures(m *mail) string {
	if len(m.lures) < 2 || m.author.Proven || len(m.foreign) == 0 {
		return ""
	}
	return fmt.Sprintf("an unproven sender presses you to follow a link (%q, %q)",
		m.lures[0], m.lures[1])
}

func pictureOnly(m *mail) string {
	if m.body.LinkedImage && len(m.body.Text) < hardlyAnyText {
		return "has a picture to click on instead of text"
	}
	return ""
}

func qrCode(m *mail) string {
	for _, l := range m.foreign {
		if l.QR {
			return "a QR code leads to " + l.Host
		}
	}
	return ""
}

// has reports whether any part has the given subtype or file name extension.
func (m *mail) has(subtype string, extensions ...string) (found bool) {
	m.Structure.Root.Walk(func(p *message.Part) bool {
		found = found || p.Subtype == subtype ||
			slices.Contains(extensions, strings.ToLower(path.Ext(p.Filename())))
		return !found
	})
	return found
}

func pdfOnly(m *mail) string {
	if len(m.body.Text) < hardlyAnyText && m.has("pdf", ".pdf") {
		return "has a PDF and hardly any text"
	}
	return ""
}

func attachedPage(m *mail) string {
	if m.has("xhtml+xml", ".html", ".htm", ".shtml", ".xhtml") {
		return "has a web page attached, which can imitate a login form"
	}
	return ""
}

func calendarEntry(m *mail) string {
	if m.has("calendar", ".ics") {
		return "has a calendar entry, which can carry links into your calendar"
	}
	return ""
}

var telephone = regexp.MustCompile(`(\+\d{1,3}|\b\d{3})[ .()-]{1,3}\d{2,4}[ .()-]{1,3}\d{3,4}`)

// phoneOnly detects fake invoices that ask for a phone call. A number in a signature is not enough.
func phoneOnly(m *mail) string {
	billing := func(word string) bool {
		switch word {
		case "refund", "charged", "debited", "renewed", "renewal", "transaction", "abgebucht":
			return true
		}
		return false
	}
	if len(m.body.Links) == 0 && slices.ContainsFunc(m.textWords(), billing) &&
		telephone.MatchString(m.body.Text) {
		return "speaks of a payment and gives a telephone number, but no link"
	}
	return ""
}

func undisclosedRecipients(m *mail) string {
	if to := m.Structure.Envelope.To; len(to) > 0 &&
		strings.HasPrefix(strings.ToLower(to[0].Mailbox), "undisclosed") {
		return "is addressed to undisclosed recipients"
	}
	return ""
}

func shortNote(m *mail) string {
	if len(m.body.Text) >= shortText || len(m.body.Links) > 0 || !m.lists.freemail.has(m.domain) {
		return ""
	}
	asks := m.lists.requests.find(m.subjectWords, m.textWords())
	if len(asks) == 0 || m.Field("In-Reply-To") != "" {
		return ""
	}
	return fmt.Sprintf("is a short note from a free mailbox that asks for something (%q)", asks[0])
}
