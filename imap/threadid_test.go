package imap

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func (c *client) threadIDs(mailbox string) (ids []string) {
	c.t.Helper()
	c.ok("SELECT " + mailbox)

	answer := strings.Join(c.ok("FETCH 1:* THREADID"), "\n")
	for _, m := range regexp.MustCompile(`THREADID \((\w+)\)`).FindAllStringSubmatch(answer, -1) {
		ids = append(ids, m[1])
	}
	return ids
}

// TestThreadIDFollowsInReplyTo: THREADID, SEARCH and THREAD agree on a chain without References,
// and a reply in another mailbox has the same id.
func TestThreadIDFollowsInReplyTo(t *testing.T) {
	c := newFixture(t, nil).login()
	c.append("INBOX", "", "Message-ID: <a@x>\r\nSubject: one\r\n\r\n")
	c.append("INBOX", "", "Message-ID: <b@x>\r\nIn-Reply-To: <a@x>\r\n\r\n")
	c.append("INBOX", "", "Message-ID: <c@x>\r\nIn-Reply-To: <b@x>\r\n\r\n")
	c.append("INBOX", "", "Message-ID: <z@x>\r\nSubject: two\r\n\r\n")
	c.append("Sent", "", "Message-ID: <d@x>\r\nIn-Reply-To: <c@x>\r\n\r\n")

	id := c.threadIDs("Sent")[0]
	if ids := c.threadIDs("INBOX"); !slices.Equal(ids[:3], []string{id, id, id}) || ids[3] == id {
		t.Errorf("INBOX has %v, Sent %s", ids, id)
	}
	if got := c.ok("SEARCH THREADID " + id); got[0] != "* SEARCH 1 2 3" {
		t.Errorf("got %v, want SEARCH 1 2 3", got)
	}
	if got := c.ok("THREAD REFERENCES UTF-8 ALL"); got[0] != "* THREAD (1 2 3)(4)" {
		t.Errorf("got %v, want THREAD (1 2 3)(4)", got)
	}
}
