package mail

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// A Dovecot with the prefix "INBOX." serves an exported Maildir. It hangs up at a message that it
// cannot read, refuses a mailbox that it cannot open, and sends an invalid keyword; everything else
// arrives.
func TestImportFromDovecot(t *testing.T) {
	t.Parallel()
	need.Program(t, "dovecot")
	need.Root(t)
	n := harness.NewNode(t, "ann", "bob")
	ann := n.RawIMAP("ann")
	for _, name := range []string{"INBOX", "INBOX", "INBOX", "Inner", "Locked", "Old", "Gone", "10.37"} {
		ann.Command("CREATE %s", name)
		ann.Want("APPEND "+name+" (Later) {19+}\r\nSubject: just now\r\n\r\n", "OK")
	}
	home, err := os.MkdirTemp("", "maildir-") // which Dovecot's user can reach
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) })
	n.Command("", "export", "maildir", home, "--account", "ann@"+domain)
	shell := func(script string) {
		t.Helper()
		harness.NewClient(t, "sh").Run("sh", "-ec", "cd "+home+"; "+script)
	}
	shell("mv .Inner .INBOX.INBOX; mv .Sent '.Other Users.cyd'; mv .Junk '.Ko&Awg-ln'; " +
		"echo '0 [todo]' >.INBOX.INBOX/dovecot-keywords; " +
		"chown -R nobody .; chmod 0 .Locked/cur cur/*.U2.*")
	address, _ := harness.RunDovecot(t, "mail_location = maildir:"+home,
		"namespace inbox {\ninbox = yes\nprefix = INBOX.\nseparator = .\n}")
	run := func(want string) {
		t.Helper()
		out, err := n.Try("bench", "import", "imap", "imap://"+address, "--user", "ann", "--delete",
			"--account", "bob@"+domain, "--password-stdin")
		if got := fmt.Sprint(string(out), err); !strings.Contains(got, want) {
			t.Fatalf("no %q in %s", want, got)
		}
	}
	run("2 messages were not imported")
	bob := n.RawIMAP("bob")
	bob.Want("STATUS INBOX (MESSAGES)", "MESSAGES 2")
	bob.Want("STATUS INBOX/INBOX (MESSAGES)", "MESSAGES 1")
	bob.Want("SELECT Old", "OK")
	bob.Want(`STORE 1 +FLAGS (\Flagged)`, "OK")
	bob.Want("UNSELECT", "OK")

	shell("chmod 700 .Locked/cur cur/*.U2.*; mv .Old .New; rm -r .Gone")
	run(`"found":7,"messages":2,"already":5`)
	if list := string(bob.Command(`LIST "" (Old Gone)`)); strings.Contains(list, "* LIST") {
		t.Errorf("mailboxes that the source no longer has: %s", list)
	}
	bob.Want("SELECT New", "* 1 EXISTS")
	bob.Want("UID SEARCH RETURN (COUNT) FLAGGED KEYWORD Later", "COUNT 1")
}
