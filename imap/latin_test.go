package imap

import (
	"fmt"
	"testing"
)

// TestSearchInLatin1: programs on JavaMail send umlauts as ISO-8859-1, whatever charset they name
// or do not.
func TestSearchInLatin1(t *testing.T) {
	f := newFixture(t, nil)
	c := f.login()
	c.append("INBOX", "", "Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\n"+
		"From: =?utf-8?q?J=C3=BCrgen?= <j@example.org>\r\n\r\nText\r\n")
	c.append("INBOX", "", "Subject: other\r\n\r\n\xfcbrigens\r\n")
	c.ok("SELECT INBOX")

	const latin, utf8 = "Gr\xfc\xdfe", "Grüße"
	for _, text := range []string{latin, utf8} {
		for _, charset := range []string{"", "CHARSET UTF-8 ", "CHARSET US-ASCII ", "CHARSET ISO-8859-1 "} {
			if text == utf8 && charset == "CHARSET ISO-8859-1 " {
				continue
			}
			for _, spelled := range []string{`"` + text + `"`, fmt.Sprintf("{%d+}\r\n%s", len(text), text)} {
				if got := c.ok("SEARCH " + charset + "SUBJECT " + spelled); got[0] != "* SEARCH 1" {
					t.Errorf("SEARCH %sSUBJECT %q: %s, want message 1", charset, spelled, got)
				}
			}
		}
	}

	for command, want := range map[string]string{
		"SEARCH FROM \"J\xfcrgen\"": "* SEARCH 1", "SEARCH TEXT \"\xfcbrig\"": "* SEARCH 2",
		"SORT (ARRIVAL) UTF-8 SUBJECT \"\xfc\xdf\"":         "* SORT 1",
		"THREAD REFERENCES ISO-8859-1 SUBJECT \"\xfc\xdf\"": "* THREAD (1)",
	} {
		if got := c.ok(command); got[0] != want {
			t.Errorf("%q: %s", command, got)
		}
	}
}

// TestLatin1IsNoMailbox: a name in another charset is that of no mailbox, and no mistake of
// grammar.
func TestLatin1IsNoMailbox(t *testing.T) {
	c := newFixture(t, nil).login()
	for _, command := range []string{"SELECT", "STATUS", "CREATE"} {
		command += " \"Entw\xfcrfe\""
		if command[:6] == "STATUS" {
			command += " (MESSAGES)"
		}
		c.no(command, "NO [CANNOT] The mailbox name is not UTF-8…")
	}

	if got := c.ok("LIST \"\" \"Entw\xfcrfe\""); len(got) != 0 {
		t.Errorf("LIST: %q, want none", got)
	}
	c.no("LOGIN", "BAD …")
}

// A SELECT that fails leaves no mailbox selected (RFC 9051 section 6.3.2), also for an invalid name.
func TestSelectOfInvalidNameDeselects(t *testing.T) {
	c := newFixture(t, nil).login()
	c.ok("SELECT INBOX")
	c.no("SELECT R&D", "NO [CANNOT] …")
	c.no("EXPUNGE", "BAD Select a mailbox first")
}
