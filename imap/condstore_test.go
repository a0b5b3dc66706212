package imap

import (
	"strings"
	"testing"
)

func highestModSeqs(lines []string) int {
	return strings.Count("\n"+strings.Join(lines, "\n"), "\n* OK [HIGHESTMODSEQ ")
}

// TestFirstCondstoreCommand: whichever command enables CONDSTORE tells where the selected mailbox
// is, once (RFC 7162 section 3.1).
func TestFirstCondstoreCommand(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(2)
	for _, command := range []string{
		"ENABLE CONDSTORE", "ENABLE QRESYNC", "STATUS Sent (HIGHESTMODSEQ)",
		"FETCH 1 (MODSEQ)", "FETCH 1 (FLAGS) (CHANGEDSINCE 1)", "SEARCH MODSEQ 1",
		"STORE 1 (UNCHANGEDSINCE 1) +FLAGS (\\Seen)", "UID SORT (ARRIVAL) UTF-8 MODSEQ 1",
		`LIST "" Sent RETURN (STATUS (HIGHESTMODSEQ))`, "SELECT Sent (CONDSTORE)",
	} {
		c := f.login()
		c.ok("SELECT INBOX")
		if n := highestModSeqs(c.ok(command)); n != 1 {
			t.Errorf("%s told HIGHESTMODSEQ %d times, want 1", command, n)
		}
		if n := highestModSeqs(c.ok("ENABLE CONDSTORE")); n != 0 {
			t.Errorf("after %s it is told again", command)
		}
	}
}

// TestBadCommandEnablesNothing: what is refused as malformed has no effect.
func TestBadCommandEnablesNothing(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(1)
	c := f.login()
	c.ok("SELECT INBOX")
	c.no("FETCH 1 (FLAGS) (CHANGEDSINCE 1 NONSENSE)", "BAD …")

	if got := c.ok("STORE 1 +FLAGS (\\Seen)"); strings.Contains(got[0], "MODSEQ") {
		t.Errorf("CONDSTORE is on: %s", got)
	}
}

// HIGHESTMODSEQ never covers an expunge that FETCH had to hold back.
func TestHighestModSeqIsKnown(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(3)
	c, other := f.login(), f.login()
	c.ok("SELECT INBOX")
	other.ok("SELECT INBOX")
	other.ok("STORE 1 +FLAGS.SILENT (\\Deleted)")
	c.ok("NOOP")
	other.ok("EXPUNGE")
	c.ok("FETCH 2 (FLAGS)") // finds out, and may not say so

	got := c.ok("FETCH 2 (MODSEQ)")
	if want := "* OK [HIGHESTMODSEQ 5]"; !strings.Contains(strings.Join(got, "\n"), want) {
		t.Errorf("%q, want %s", got, want)
	}
}

// SELECT reports the previous mailbox as CLOSED, even without an extension or if the new mailbox
// does not exist (RFC 7162 section 3.2.11).
func TestClosed(t *testing.T) {
	c := newFixture(t, nil).login()
	c.ok("SELECT INBOX")
	for _, command := range []string{"SELECT Sent", "EXAMINE INBOX", "SELECT nonesuch"} {
		if got, _ := c.do(command); len(got) == 0 || !strings.HasPrefix(got[0], "* OK [CLOSED] ") {
			t.Errorf("%s: %q, want OK [CLOSED] first", command, got)
		}
	}

	if got := c.ok("SELECT INBOX"); strings.Contains(got[0], "CLOSED") {
		t.Errorf("nothing was selected: %q", got)
	}
}
