package imap

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

// recent returns which UIDs have \Recent in a session.
func (c *client) recent() string {
	c.t.Helper()
	for _, line := range c.ok("UID SEARCH RECENT") {
		if uids, found := strings.CutPrefix(line, "* SEARCH"); found {
			return strings.TrimSpace(uids)
		}
	}

	c.t.Fatal("no answer to SEARCH")
	return ""
}

// TestRecentInOneSession: a message is \Recent in the first session that is told of it, and in no
// other (RFC 3501 section 2.3.2).
func TestRecentInOneSession(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(1)
	first, second := f.login(), f.login()
	first.ok("SELECT INBOX")
	second.ok("SELECT INBOX")
	f.fill(2)
	second.ok("NOOP")
	first.ok("NOOP")
	f.fill(1)
	first.ok("NOOP")
	second.ok("NOOP")
	third := f.login()
	third.ok("SELECT INBOX")

	if a, b, c := first.recent(), second.recent(), third.recent(); a != "1 4" || b != "2 3" || c != "" {
		t.Errorf("recent are %q, %q and %q", a, b, c)
	}
	if got := strings.Join(first.ok("FETCH 1:* FLAGS"), "\n"); strings.Count(got, `\Recent`) != 2 {
		t.Errorf("got %v, want two recent messages", got)
	}
	if got := first.ok("STATUS INBOX (RECENT)"); got[0] != "* STATUS INBOX (RECENT 0)" {
		t.Errorf("got %v, want RECENT 0", got)
	}
}

// A read-only session leaves \Recent for the next session.
func TestRecentReadOnly(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(1)
	looks := f.login()
	looks.ok("EXAMINE INBOX")
	f.fill(1)
	looks.ok("NOOP")
	takes := f.login()
	takes.ok("SELECT INBOX")

	if a, b := looks.recent(), takes.recent(); a != "1 2" || b != "1 2" {
		t.Errorf("recent are %q and %q", a, b)
	}

	f.fill(1)
	takes.ok("NOOP")
	looks.ok("NOOP")

	if a, b := looks.recent(), takes.recent(); a != "1 2" || b != "1 2 3" {
		t.Errorf("recent are %q and %q", a, b)
	}
}

// TestRecentElsewhere: what a session was told of is claimed from the sessions of other nodes soon,
// together with what came after it.
func TestRecentElsewhere(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t, nil)
	c := f.login()
	c.ok("SELECT INBOX")
	f.fill(3)
	c.ok("NOOP")

	await.Success(t, "the messages are claimed", func() error {
		box, err := f.store.Mailbox(t.Context(), f.ann.ID, "INBOX")
		if err == nil && box.RecentUID != 4 {
			err = fmt.Errorf("UIDs from %d on are unclaimed", box.RecentUID)
		}
		return err
	})
}

// slowLog is a store whose claims time out.
type slowLog struct{ Store }

func (slowLog) ClaimRecent(context.Context, int64, uint32) (uint32, error) {
	return 0, context.DeadlineExceeded
}

// TestRecentWhenClaimsFail: the sessions of a node share messages out even if the log is too slow.
func TestRecentWhenClaimsFail(t *testing.T) {
	f := newFixture(t, func(c *Config) { c.Store = slowLog{c.Store} })
	waiting := f.login()
	waiting.ok("SELECT INBOX")
	f.fill(2)
	first, second := f.login(), f.login()
	first.ok("SELECT INBOX")
	second.ok("SELECT INBOX")
	waiting.ok("NOOP")

	if a, b, c := first.recent(), second.recent(), waiting.recent(); a != "1 2" || b+c != "" {
		t.Errorf("recent are %q, %q and %q", a, b, c)
	}
}

// TestRecentUnderLoad: while sessions append, poll and select at once, no message is \Recent in two.
func TestRecentUnderLoad(t *testing.T) {
	const sessions, rounds = 6, 25
	f := newFixture(t, nil)
	var got [sessions][]string
	var all sync.WaitGroup

	for i := range sessions {
		c := f.login()
		all.Go(func() {
			for range rounds {
				c.ok("SELECT INBOX")
				c.append("INBOX", "", "Subject: x\r\n\r\n")
				got[i] = append(got[i], strings.Fields(c.recent())...)
			}
		})
	}

	all.Wait()
	uids := slices.Concat(got[:]...)
	slices.Sort(uids)

	if n, distinct := len(uids), len(slices.Compact(uids)); n != distinct || n == 0 {
		t.Errorf("%d messages were recent %d times", distinct, n)
	}
}
