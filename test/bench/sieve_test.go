package bench

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// typicalScript returns 50 rules as Roundcube writes them. Only the last matches typicalHeader.
func typicalScript() string {
	tests := []string{
		`header :contains "from" "shop%d.example"`,
		`header :contains "subject" "[project %d]"`,
		`address :is ["to", "cc"] "team%d@example.org"`,
		`header :matches "list-id" "*<list%d.*>"`,
		`allof (address :domain "from" "bank%d.example", not header :contains "subject" "offer")`,
	}
	script := `require "fileinto";`
	for i := range 49 {
		script += fmt.Sprintf("if "+tests[i%len(tests)]+" { fileinto \"Folder %[1]d\"; stop; }\n", i)
	}
	return script + `if header :contains "subject" "minutes" { fileinto "Archive"; }`
}

const typicalHeader = "Received: from a.example.net by b.example.net; Tue, 1 Dec 2026 10:00:00 +0000\r\n" +
	"From: Cat <cat@example.net>\r\n" +
	"To: Alice <alice@example.org>\r\nCc: carol@example.org\r\nSubject: Re: The minutes of Tuesday's meeting\r\n" +
	"Date: Tue, 1 Dec 2026 10:00:00 +0000\r\nList-Id: The board <board.example.net>\r\nMIME-Version: 1.0\r\n" +
	"Content-Type: text/plain; charset=utf-8\r\nMessage-ID: <%d@example.net>\r\n"

// BenchmarkSieve delivers in turn to an account without a script and to one with 50 rules, and compares
// the node's median processor time.
func BenchmarkSieve(b *testing.B) {
	const batch = 10
	n := harness.Office{Node: harness.NewNode(b, "ann", "bob")}
	n.Command(typicalScript(), "sieve", "set", "bob@"+domain, "main", "-")
	n.Command("", "sieve", "activate", "bob@"+domain, "main")
	body, sent := strings.Repeat("\r\nThe board met on Tuesday, and agreed to meet again in a week's time.", 70), 0
	cost := func(to string) float64 {
		c, err := harness.DialSMTP(n.At("smtp"))
		n.Must(err)
		defer c.Close()
		start := processorTime(n.Process.Process.Pid)
		for range batch {
			sent++
			_, err := c.Post(harness.Stranger, fmt.Appendf(nil, typicalHeader+"%s\r\n", sent, body), [2]string{}, to+"@"+domain)
			n.Must(err)
		}
		return float64((processorTime(n.Process.Process.Pid) - start).Microseconds()) / batch
	}
	var plain, added []float64
	for b.Loop() {
		without := cost("ann")
		plain, added = append(plain, without), append(added, cost("bob")-without)
	}
	n.RawIMAP("bob").Want("STATUS Archive (MESSAGES)", fmt.Sprintf("MESSAGES %d)", sent/2))
	median := func(all []float64) float64 { slices.Sort(all); return all[len(all)/2] }
	b.ReportMetric(median(plain), "cpu-µs/plain")
	b.ReportMetric(100*median(added)/median(plain), "%-added")
}
