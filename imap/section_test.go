package imap

import (
	"strings"
	"testing"
)

// TestNoNULInLiterals: a literal has no NUL (RFC 9051 section 4.3); only BINARY gives the message
// as it came. Lengths stay the same.
func TestNoNULInLiterals(t *testing.T) {
	f := newFixture(t, nil)
	c := f.login()
	c.append("INBOX", "", "Subject: a\x00b\r\n\r\nc\x00d\r\n")
	c.ok("SELECT INBOX")

	for _, item := range []string{
		"BODY[]", "RFC822", "BODY[TEXT]", "BODY[1]", "BODY[HEADER]", "RFC822.HEADER",
		"BODY[HEADER.FIELDS (Subject)]", "BODY[]<0.12>", "ENVELOPE", "PREVIEW",
	} {
		if got := strings.Join(c.ok("FETCH 1 "+item), "\r\n"); strings.Contains(got, "\x00") {
			t.Errorf("%s: %q, want no NUL", item, got)
		}
	}

	for item, want := range map[string]string{
		"BODY[]":    "{21}\r\nSubject: a\x80b\r\n\r\nc\x80d\r\n",
		"BINARY[1]": "~{5}\r\nc\x00d\r\n",
	} {
		got := strings.Join(c.ok("FETCH 1 "+item), "\r\n")
		if got != "* 1 FETCH ("+item+" "+want+")" {
			t.Errorf("%q", got)
		}
	}
}

// A multipart with a wrong or missing boundary is still readable.
func TestMultipartWithoutBoundary(t *testing.T) {
	f := newFixture(t, nil)
	c := f.login()
	for _, boundary := range []string{"", `; boundary="other"`} {
		for body, want := range map[string]string{
			"--b1\r\nContent-Type: text/plain\r\n\r\nPlain\r\n--b1--\r\n": "{5}\nPlain PREVIEW \"Plain\"",
			"Just text\r\n": "{11}\nJust text\n PREVIEW \"Just text\"",
		} {
			c.append("Junk", "", "Content-Type: multipart/mixed"+boundary+"\r\n\r\n"+body)
			c.ok("SELECT Junk")
			got := strings.Join(c.ok("FETCH * (BODY.PEEK[1] PREVIEW)"), "\n")
			if !strings.Contains(got, "BODY[1] "+want) {
				t.Errorf("boundary %q: %s", boundary, got)
			}
		}
	}
}
