package test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

// A Dovecot with the prefix "INBOX." serves an exported Maildir. It hangs up at a message that it
// cannot read, refuses a mailbox that it cannot open, and sends an invalid keyword; everything else
// arrives.
func TestImportFromDovecot(t *testing.T) {
	t.Parallel()
	need.Program(t, "dovecot")
	need.Root(t)
	n := newNode(t, "ann", "bob")
	ann := n.rawIMAP("ann")
	for _, name := range []string{"INBOX", "INBOX", "INBOX", "Inner", "Locked", "Old", "Gone", "10.37"} {
		ann.command("CREATE %s", name)
		ann.want("APPEND "+name+" (Later) {19+}\r\nSubject: just now\r\n\r\n", "OK")
	}
	home, err := os.MkdirTemp("", "maildir-") // which Dovecot's user can reach
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) })
	n.command("", "export", "maildir", home, "--account", "ann@"+domain)
	shell := func(script string) {
		t.Helper()
		newClient(t, "sh").run("sh", "-ec", "cd "+home+"; "+script)
	}
	shell("mv .Inner .INBOX.INBOX; mv .Sent '.Other Users.cyd'; mv .Junk '.Ko&Awg-ln'; " +
		"echo '0 [todo]' >.INBOX.INBOX/dovecot-keywords; " +
		"chown -R nobody .; chmod 0 .Locked/cur cur/*.U2.*")
	address, _ := runDovecot(t, "mail_location = maildir:"+home,
		"namespace inbox {\ninbox = yes\nprefix = INBOX.\nseparator = .\n}")
	run := func(want string) {
		t.Helper()
		out, err := n.try("bench", "import", "imap", "imap://"+address, "--user", "ann", "--delete",
			"--account", "bob@"+domain, "--password-stdin")
		if got := fmt.Sprint(string(out), err); !strings.Contains(got, want) {
			t.Fatalf("no %q in %s", want, got)
		}
	}
	run("2 messages were not imported")
	bob := n.rawIMAP("bob")
	bob.want("STATUS INBOX (MESSAGES)", "MESSAGES 2")
	bob.want("STATUS INBOX/INBOX (MESSAGES)", "MESSAGES 1")
	bob.want("SELECT Old", "OK")
	bob.want(`STORE 1 +FLAGS (\Flagged)`, "OK")
	bob.want("UNSELECT", "OK")

	shell("chmod 700 .Locked/cur cur/*.U2.*; mv .Old .New; rm -r .Gone")
	run(`"found":7,"messages":2,"already":5`)
	if list := string(bob.command(`LIST "" (Old Gone)`)); strings.Contains(list, "* LIST") {
		t.Errorf("mailboxes that the source no longer has: %s", list)
	}
	bob.want("SELECT New", "* 1 EXISTS")
	bob.want("UID SEARCH RETURN (COUNT) FLAGGED KEYWORD Later", "COUNT 1")
}
