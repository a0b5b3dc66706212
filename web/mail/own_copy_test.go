package mail

import (
	"strings"
	"testing"
)

func TestMailToOneselfIsShownOnce(t *testing.T) {
	h := newHouse(t)
	const header = "From: ann@example.org\nTo: ann@example.org\nSubject: Note\nMessage-ID: <1@example.org>\n\n"
	h.put("Sent", "Bcc: hidden@example.net\n"+header+"Buy milk\n")
	h.put("INBOX", "Received: by example.org\n"+header+"Buy milk\n")
	h.put("INBOX", header+"Another text under the same id\n")
	for _, box := range []string{"Sent", "INBOX"} {
		page := h.page(h.box(box) + "/1?show=all")
		if n := strings.Count(page, `/source"`); n != 2 {
			t.Errorf("%s shows %d messages, not the note and the other text", box, n)
		}
	}
	h.has(h.page(h.box("Sent")+"/1"), `Bcc <span dir="auto" title="hidden@example.net"`)
}

func TestAlteredCopyIsShownToo(t *testing.T) {
	h := newHouse(t)
	start := "From: ann@example.org\nSubject: Bill\nMessage-ID: <1@example.org>\n\n" + strings.Repeat("word ", 100)
	h.put("Sent", start+"account 1\n")
	h.put("INBOX", start+"account 2\n")
	h.has(h.page(h.box("Sent")+"/1?show=all"), "account 1", "account 2")
}
