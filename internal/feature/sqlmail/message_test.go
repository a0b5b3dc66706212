package sqlmail

import (
	"net/mail"
	"strings"
	"testing"
	"time"
)

func TestAddressesAreRepaired(t *testing.T) {
	for _, c := range [][3]string{
		{"recipient", "Smith, Ann <ann@far.test>", `"Smith, Ann" <ann@far.test>`},
		{"recipient", "de la cruz, ann <ann@far.test.>", `"de la cruz, ann" <ann@far.test>`},
		{"recipient", "[Shop] Ann <ann@far.test>", `"[Shop] Ann" <ann@far.test>`},
		{"recipient", "ann@far.test <ann@far.test>", `"ann@far.test" <ann@far.test>`},
		{"recipient", "ann@far.test.", "<ann@far.test>"},
		{"sender", "Stools, Inc. <shop@bar.test>", `"Stools, Inc." <shop@bar.test>`},
		{"cc", "a@far.test.; Smith, Bob <b@far.test>;", `<a@far.test>, "Smith, Bob" <b@far.test>`},
		{"reply_to", "a@far.test; B <b@far.test>", `<a@far.test>, "B" <b@far.test>`},
		{"recipient", "bob@far.test <ann@far.test>", ""},
		{"recipient", "ann smith@far.test", ""},
		{"recipient", "ann@far..test", ""},
		{"cc", "bob, Ann <ann@far.test>", ""},
	} {
		if list, err := parseList(c[0], c[1]); formatList(list) != c[2] || (err == nil) != (c[2] != "") {
			t.Errorf("%q: got %s, %v", c, formatList(list), err)
		}
	}
}

func TestTextKeepsLinks(t *testing.T) {
	got := textWithLinks(`<p><A href="https://a.test/?t=1&amp;u=2">Reset <b>it</b></A> now.` +
		`<p><a href="https://b.test">https://b.test</a> <a href="#top">Top</a> <a href="https://c.test"><img src=x>`)
	if want := "Reset it <https://a.test/?t=1&u=2> now.\nhttps://b.test Top <https://c.test>"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// FuzzCheckAgreesWithSending checks that a message which passes at the INSERT can be written.
func FuzzCheckAgreesWithSending(f *testing.F) {
	f.Add("Smith, Ann <ann@far.test.>", "a@b; c@d", "1@far.test", `<a href="x:y">`, "logo")
	f.Fuzz(func(t *testing.T, to, cc, id, document, file string) {
		m := Message{Sender: "shop@bar.test", Recipient: to, Cc: cc, InReplyTo: id, HTML: document,
			Attachments: []Attachment{{Filename: file, ContentID: file, ContentType: document}}}
		if m.check() != nil {
			return
		}
		d, err := m.draft()
		if err != nil {
			t.Fatal(err)
		}
		d.ID, d.Date = "<1@bar.test>", time.Now()
		raw, err := d.Bytes()
		if err == nil {
			_, err = mail.ReadMessage(strings.NewReader(string(raw)))
		}
		if err != nil {
			t.Fatal(err)
		}
	})
}
