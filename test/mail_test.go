package test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// TestTwoAppliancesExchangeMail in both directions, with the records that they
// print, over TLS verified by DANE; they know who sent it, tell the sender what
// fails, and the operator where everything went.
func TestTwoAppliancesExchangeMail(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	w.Signed = true
	one, two := w.Appliance("one.example", "ann"), w.Appliance("two.example", "bob")
	w.Publish(one, "one.example")
	w.Publish(two, "two.example")
	there, err := one.Submit("ann@one.example", harness.PlainMessage("ann@one.example", "bob@two.example", "outward-1"), [2]string{}, "bob@two.example", "nobody@two.example")
	if err != nil {
		t.Fatal(err)
	}
	got := two.Arrives("bob@two.example", "outward-1", "\r\n.a line that begins with a dot\r\n")
	if !strings.HasPrefix(got, "Return-Path: <ann@one.example>") || strings.Count(got, "Return-Path:") != 1 {
		t.Errorf("the envelope's sender is not told once:\n%s", got)
	}
	authentic(t, got)
	report := one.Arrives("ann@one.example", "Final-Recipient: rfc822; nobody@two.example", "Action: failed")
	if !strings.Contains(report, "Status: 5.1.1") || strings.Contains(report, "bob@two.example>:") {
		t.Errorf("the report says something else:\n%s", report)
	}
	if _, err := two.Submit("bob@two.example", harness.PlainMessage("bob@two.example", "ann@one.example", "back-2"), [2]string{}, "ann@one.example"); err != nil {
		t.Fatal(err)
	}
	authentic(t, one.Arrives("ann@one.example", "back-2"))
	one.Drained()

	id := regexp.MustCompile(`id=(\S+)`).FindStringSubmatch(there)
	if id == nil {
		t.Fatalf("the reply has no id: %s", there)
	}
	steps := func(n *harness.Node, what string) string {
		var ways []struct {
			Events []struct{ Kind, Address, Node, Remote, Text string }
		}
		if err := json.Unmarshal(n.Command("", "trace", what), &ways); err != nil {
			t.Fatal(err)
		}
		var all []string
		for _, way := range ways {
			for _, e := range way.Events {
				all = append(all, strings.Join([]string{e.Kind, e.Address, e.Text, e.Remote}, " "))
			}
		}
		return strings.Join(all, "\n")
	}
	way := steps(one, id[1])
	for _, want := range []string{"received ann@one.example", "queued bob@two.example", "sent bob@two.example 250", "failed nobody@two.example 550", "reported nobody@two.example failed", ", DANE-verified TLS"} {
		if !strings.Contains(way, want) {
			t.Errorf("the trace has no %q:\n%s", want, way)
		}
	}
	if way := steps(two, "bob@two.example"); !strings.Contains(way, "delivered bob@two.example") || !strings.Contains(way, "dmarc=pass") {
		t.Errorf("the other side's trace:\n%s", way)
	}
	one.Verify()
	two.Verify()
}

// authentic fails the test unless the receiver found that the sender is who it says.
func authentic(t *testing.T, message string) {
	t.Helper()
	header, _, _ := strings.Cut(message, "\r\n\r\n")
	for _, want := range []string{"spf=pass", "dkim=pass", "dmarc=pass", " with ESMTPS"} {
		if !strings.Contains(header, want) {
			t.Errorf("no %s in\n%s", want, header)
		}
	}
}
