package bench

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestBenchPages logs the node's processor time for a page, in turns with another binary.
// It is not parallel, because it measures.
func TestBenchPages(t *testing.T) {
	other := need.Variable(t, "TRIVET_BENCH_BESIDE", "set it to the binary to compare with")
	const rounds = 7
	ours, theirs := pageTimer(t, ""), pageTimer(t, other)
	for _, path := range []string{"/mail", "/mail/compose", "/mail/settings",
		"/mail/search?q=window", "/mail/search?q=the", "/sql/shop?sql=SELECT+*+FROM+item",
		"/account", "/admin/accounts",
	} {
		var a, b []time.Duration
		for range rounds {
			a, b = append(a, ours(path)), append(b, theirs(path))
		}
		slices.Sort(a)
		slices.Sort(b)
		t.Logf("%-36s %5d µs, beside %5d", path,
			a[rounds/2].Microseconds(), b[rounds/2].Microseconds())
	}
}

// pageTimer starts a binary with some mail and a database, and returns what times its pages.
func pageTimer(t *testing.T, binary string) func(path string) time.Duration {
	n := harness.SetUpWith(t, binary, t.TempDir())
	n.Start()
	t.Cleanup(n.Stop)
	n.Put("admin", "INBOX", 6, slices.Repeat(harness.Correspondence("admin@"+domain), 5)...)
	n.MakeShop()
	v := n.Caller(t).Enter("admin", password)
	return func(path string) time.Duration {
		const requests = 50
		before := processorTime(n.Process.Process.Pid)
		for range requests {
			if status, _, _ := v.Ask(path); status != http.StatusOK {
				t.Fatalf("%s: %d", path, status)
			}
		}
		return (processorTime(n.Process.Process.Pid) - before) / requests
	}
}
