package mail

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/test/internal/harness"
)

// TestFailedForwardIsReported: mail for a forwarded address is refused elsewhere after ten minutes. Whoever sent it reads why;
// nobody here gets a report that is not for them, also not who has all unknown addresses.
func TestFailedForwardIsReported(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	clock := filepath.Join(t.TempDir(), "clock")
	n := w.Appliance("one.example", "ann")
	n.Stop()
	n.Env = append(n.Env, "TRIVET_CLOCK_FILE="+clock)
	if err := os.WriteFile(clock, []byte("0s"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Start()
	n.Command("", "alias", "add", "team@one.example", "far@elsewhere.example")
	n.Command("", "domain", "set", "one.example", "--catch-all", "ann@one.example")
	var closed atomic.Bool
	w.Sink("elsewhere.example", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			switch {
			case !strings.HasPrefix(line, "RCPT"):
				return ""
			case closed.Load():
				return "550 5.2.1 this mailbox is closed"
			}
			return "450 4.2.1 try later"
		}
	})
	stranger := w.Sink("stranger.example")
	c, err := harness.DialSMTP(n.At("smtp"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Post("bea@stranger.example", harness.PlainMessage("bea@stranger.example", "team@one.example", "hello-team"), [2]string{}, "team@one.example"); err != nil {
		t.Fatal(err)
	}
	n.Wait("refused for now", func() bool {
		l := n.Queue().Recipients
		return len(l) == 1 && l[0].Attempts == 1
	})
	closed.Store(true)
	if err := os.WriteFile(clock, []byte("10m"), 0o600); err != nil {
		t.Fatal(err)
	}
	report := ""
	n.Wait("telling the sender", func() bool {
		for _, m := range stranger.Got() {
			if slices.Equal(m.To, []string{"bea@stranger.example"}) {
				report = m.Data
			}
		}
		return report != ""
	})
	for _, want := range []string{"Subject: Undelivered: hello-team", "The mailbox is closed.", "550 5.2.1 this mailbox is closed", "In-Reply-To: <hello-team@stranger.example>"} {
		if !strings.Contains(report, want) {
			t.Errorf("the report has no %q:\n%s", want, report)
		}
	}
	if got := n.InboxOf("ann@one.example"); len(got) != 0 {
		t.Errorf("ann has %d messages that are not for her: %s", len(got), fmt.Sprint(got))
	}
	n.Wait("counting the report", func() bool {
		return n.Metric(`trivet_queue_ended_total\{end="reported"\}`) == 1
	})
}
