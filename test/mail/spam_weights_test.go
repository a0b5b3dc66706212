package mail

import (
	"fmt"
	"testing"

	"trivet/test/internal/harness"
)

// buildReport returns a wanted message with two signs, which together reach Junk. Each has another
// author, so that no correction applies to the next.
func buildReport(n int, account string) harness.Mail {
	token := fmt.Sprint("build-", n)
	return harness.Mail{Token: token, To: account + "@" + domain, Raw: fmt.Appendf(nil,
		"From: bot%d@builds.appspotmail.com\r\nSubject: %s\r\n\r\nhttps://storage.googleapis.com/log\r\n", n, token)}
}

// TestWeightsAreLearned has Ann import reports and Bob rescue them from Junk. Only Bob's lessons help Cy.
func TestWeightsAreLearned(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann", "bob", "cy")
	n := harness.Office{Node: c.Nodes[1]}
	const reports = 10
	expect := func(account string, texts ...string) {
		t.Helper()
		c.Settle()
		m := buildReport(999, account)
		for _, node := range c.Nodes {
			n.Has(string(node.Command(string(m.Raw), "spam", "check", "-", "--account", m.To)), texts...)
		}
	}
	trained := func(account string) {
		n.Wait(account+" is trained", func() bool { return learned(n.Node, account+"@"+domain).Ham == reports })
	}

	ann := n.RawIMAP("ann")
	defer ann.Close()
	for i := range reports {
		raw := buildReport(i, "ann").Raw
		ann.Want(fmt.Sprintf("APPEND INBOX {%d+}\r\n%s", len(raw), raw), "APPENDUID")
	}
	ann.Append("Junk", "From: a@far.example\n\nCheap clocks\n")
	trained("ann")
	expect("ann", `"action":"accept"`, `"name":"weights"`)
	expect("cy", `"action":"junk"`, `!"name":"weights"`)

	for i := range reports {
		harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{buildReport(i, "bob")})
	}
	bob := n.RawIMAP("bob")
	defer bob.Close()
	bob.Must("SELECT Junk", "MOVE 1:* INBOX")
	trained("bob")
	expect("cy", `"action":"accept"`, `"name":"weights","points":-1.5,`)
	n.Run("spam stats", `"sign.hosting":0`)
	c.Agree()

	n.Run("spam forget *")
	expect("cy", `"action":"junk"`)
	expect("bob", `"action":"accept"`)
}
