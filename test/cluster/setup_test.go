package cluster

import (
	"regexp"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// At a terminal, setup ends with the password, and the command that it names gives the records that satisfy the check and the overview.
func TestSetupAtATerminal(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	n := &harness.Node{T: t, Data: t.TempDir(), Flags: []string{"--resolver", w.DNS},
		Listen: map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t), "http": freeport.Addr(t)}}
	screen := setupAtTerminal(t, "--hostname mx1."+domain+" --service-name mail."+domain+
		" --listen "+n.ListenFlag()+" --data "+n.Data)

	order := regexp.MustCompile(`(?s)trivet serve --data .*trivet domain dns .*/setup/begin/.*\npassword[^\n]*: (\S+)\n$`)
	match := order.FindStringSubmatch(screen)
	if match == nil || printedRecord.MatchString(screen) {
		t.Fatalf("got\n%s\nwant no record, and a match of %s", screen, order)
	}

	n.Start()
	t.Cleanup(n.Stop)
	admin := n.Caller(t).Enter("admin", match[1])
	_, page, _ := admin.Ask("/admin")
	for _, step := range []string{"Publish the DNS records of " + domain, "Get a certificate", "Set up backups"} {
		if err := harness.Contains(page, step); err != nil {
			t.Error(err)
		}
	}

	zone := strings.ReplaceAll(string(n.Plain("domain", "dns", domain)), "<public IPv4 address>", "127.0.0.1")
	for _, record := range printedRecord.FindAllString(zone, -1) {
		if !strings.Contains(record, " TLSA ") {
			w.Record(strings.TrimPrefix(record, ";"))
		}
	}

	n.Command("", "domain", "check", domain)
	n.Wait("the overview to drop the step", func() bool {
		_, page, _ := admin.Ask("/admin")
		return strings.Contains(page, "Get a certificate") && !strings.Contains(page, "Publish the DNS")
	})
}

func TestSetupForProgramsPrintsThePasswordFirst(t *testing.T) {
	t.Parallel()
	for rest, want := range map[string]string{
		"| cat":  `^.*\npassword`,
		"--json": `^\{.*"password":.*\}\n$`,
	} {
		if got := setupAtTerminal(t, "--data data "+rest); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("setup %s printed\n%s\nwant a match of %s", rest, got, want)
		}
	}
}

// setupAtTerminal runs setup on a pseudo-terminal, and returns what appeared there.
func setupAtTerminal(t *testing.T, rest string) string {
	command := harness.Binary + " setup admin@" + domain + " --resolver off " + rest
	out := harness.NewClient(t, "script").Run("script", "-qec", command, "/dev/null")
	return strings.ReplaceAll(string(out), "\r\n", "\n")
}
