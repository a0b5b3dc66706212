package compat

import (
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

const (
	challenger = "wary@" + domain
	stranger   = "omar@cafe.example"

	withoutEnvelopes = "d10c326" // the last release that stored no envelope with challenged mail
)

func strangersResolver(t *testing.T) []string {
	return []string{"--resolver", harness.NewZone(t, harness.StrangerRecords("cafe.example")...).Address}
}

func addChallenger(n *harness.Node) {
	n.Command(password, "account", "add", challenger, "--password-stdin")
	n.Command("", "spam", "settings", "--challenge-from", "0")
	n.Command("", "spam", "challenge", challenger, "refuse")

	script := harness.SiteFiles{"main": `require ["fileinto", "mailbox", "reject", "vacation"];
		if header :is "subject" "rejected" { reject "No."; } else { vacation "Away."; fileinto :create "Orders"; }`}
	n.Command("", "sieve", "set", challenger, "main", filepath.Join(script.Folder(n.T), "main"), "--activate")
}

// storeChallenge stores a challenged message with its envelope, and its release.
func storeChallenge(n *harness.Node) {
	addChallenger(n)
	n.MustAnswer(n.Challenged(stranger, "answered", "", challenger))
}

func findChallenge(n *harness.Node) {
	if filed := n.MailboxSize("wary", "Orders"); filed != 1 {
		n.T.Errorf("%d released messages are filed, want 1", filed)
	}
}

// TestChallengesWithoutEnvelope answers, after an upgrade, challenges that 0.6.0 stored without their envelopes.
func TestChallengesWithoutEnvelope(t *testing.T) {
	t.Parallel()
	n := harness.StartCluster(t, 1, harness.ClusterOptions{Binary: earlierBinary(t, withoutEnvelopes),
		Flags: strangersResolver(t), More: []string{"https"}}).Nodes[0]
	addChallenger(n)

	before := n.Challenged("a@cafe.example", "before", "", challenger)
	n.MustAnswer(before)
	after := n.Challenged("b@cafe.example", "after", "", challenger)
	n.Challenged("b@cafe.example", "rejected", "", challenger)

	upgradeInPlace(n)
	n.MustAnswer(before)
	n.MustAnswer(after)

	if inbox, filed := n.MailboxSize("wary", "INBOX"), n.MailboxSize("wary", "Orders"); inbox != 2 || filed != 1 {
		t.Errorf("the inbox has %d messages and Orders %d, want 2 and 1", inbox, filed)
	}
	if traces := n.Outcome("trace", "b@cafe.example"); strings.Contains(traces, `"kind":"queued"`) {
		t.Errorf("the sender of a copy without an envelope was written to: %s", traces)
	}
	n.Verify()
}
