package mail

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

func testMutt(t *testing.T, d *demo)    { muttRound(t, d, "mutt") }
func testNeomutt(t *testing.T, d *demo) { muttRound(t, d, "neomutt") }

// muttRound has mutt or neomutt do what a person does with it: search, read, flag, copy, move, delete, wait for
// new mail, and in a second session put mail from a file into a mailbox.
func muttRound(t *testing.T, d *demo, program string) {
	c := harness.NewClient(t, program)
	need.Program(t, "script")
	bob := d.Accounts[1]
	for _, what := range []string{"reads", "moves", "deletes"} {
		d.deliverText(t, bob, program+"-"+what+"-this")
	}
	rc := c.Write("muttrc", fmt.Sprintf(`set ssl_starttls=no ssl_force_tls=no
set imap_user="%s" imap_pass="%s" folder="imap://%s" spoolfile="+INBOX"
set quit=yes delete=yes resolve=no confirmappend=no move=no beep=no wait_key=no pipe_decode=yes mark_old=no
set imap_idle=yes timeout=1 mail_check=600 imap_keepalive=600
set postponed="" record="" sort=mailbox-order index_format="%%S %%s"
`, bob.Address, bob.Password, d.Listen["imap"]))
	read, list, late := filepath.Join(c.Home, "read"), filepath.Join(c.Home, "list"), filepath.Join(c.Home, "late")
	keys := fmt.Sprintf("<search>~s %[1]s-reads-this<enter><display-message><pipe-message>cat > %[2]s<enter><exit>"+
		"<flag-message><copy-message>=Archive<enter><limit>~s %[1]s-moves-this<enter><save-message>=Archive<enter>"+
		"<limit>~s %[1]s-deletes-this<enter><pipe-message>cat > %[3]s<enter><delete-message><limit>all<enter><sync-mailbox>", program, read, list)
	session := func(mailbox, keys string) *harness.Running {
		command := fmt.Sprintf("%s -n -F %s -f %s -e 'push \"%s\"'", program, rc, mailbox, keys)
		return c.Start("script", "-qec", "stty rows 24 cols 100; "+command, "/dev/null")
	}
	at := session("=INBOX", keys)
	inbox := d.dial(t, bob, "INBOX")
	at.Until("what was deleted is gone", func() bool {
		return bytes.Contains(inbox.Command("UID SEARCH RETURN (COUNT) SUBJECT %s-deletes-this", program), []byte("COUNT 0"))
	})
	// It waits for keys now, and for mail: by IDLE, for the next NOOP is ten minutes away.
	d.deliverText(t, bob, program+"-late")
	at.Until("new mail is told", func() bool { return strings.Contains(at.Printed(), "New mail in this mailbox") })
	fmt.Fprintf(at.Keys, ":push '<search>~s %s-late<enter><pipe-message>cat > %s<enter><quit>'\r", program, late)
	if err := at.Wait(); err != nil {
		t.Errorf("%s: %v\n%s", program, err, at.Printed())
	}
	for path, what := range map[string]string{read: "reads-this", list: "deletes-this", late: "late"} {
		if text, err := os.ReadFile(path); err != nil || !strings.Contains(string(text), "This is "+program+"-"+what+".") {
			t.Errorf("%s read %q (%v)\n%s", program, text, err, at.Printed())
		}
	}
	inbox.Want("NOOP", "")
	inbox.Want("UID SEARCH RETURN (COUNT) SEEN FLAGGED SUBJECT "+program+"-reads-this", "COUNT 1")
	inbox.Want("UID SEARCH RETURN (COUNT) SUBJECT "+program+"-moves-this", "COUNT 0")
	inbox.Want("EXAMINE Archive", "EXISTS")
	inbox.Want("UID SEARCH RETURN (COUNT) BODY "+program+"-reads-this", "COUNT 1")
	inbox.Want("UID SEARCH RETURN (COUNT) BODY "+program+"-moves-this", "COUNT 1")

	// Another day, and a message from a file.
	file := c.Write("file.mbox", "From odd@elsewhere.example Sun Nov 22 12:00:00 2026\nFrom: odd@elsewhere.example\nSubject: "+program+"-appends-this\n\nappended\n")
	at = session(file, "<copy-message>=Drafts<enter><quit>")
	if err := at.Wait(); err != nil {
		t.Errorf("%s: %v\n%s", program, err, at.Printed())
	}
	inbox.Want("EXAMINE Drafts", "EXISTS")
	inbox.Want("UID SEARCH RETURN (COUNT) SUBJECT "+program+"-appends-this BODY appended", "COUNT 1")
	muttSends(t, d, program)
}

// muttSends has it send with what it takes by itself of the logins on offer: the strongest, over STARTTLS.
func muttSends(t *testing.T, d *demo, program string) {
	ann, bob := d.Accounts[0], d.Accounts[1]
	c := harness.NewClient(t, program)
	rc := c.Write("muttrc", fmt.Sprintf("set smtp_url=\"smtp://%s@%s/\" smtp_pass=\"%s\" from=\"%s\" ssl_force_tls=yes certificate_file=\"%s\" record=\"\"\n",
		url.QueryEscape(ann.Address), d.Listen["submission"], ann.Password, ann.Address, d.Trust))
	out, err := c.Try("sh", "-c", fmt.Sprintf("echo sent | %s -n -F %s -s %[1]s-sends-this %[3]s", program, rc, bob.Address))
	if err != nil {
		t.Errorf("%s cannot send: %v\n%s", program, err, out)
	}
	d.dial(t, bob, "INBOX").Want("UID SEARCH RETURN (COUNT) SUBJECT "+program+"-sends-this", "COUNT 1")

	file := c.Write("bounce.mbox", "From odd@elsewhere.example Sun Nov 22 12:00:00 2026\n"+
		"From: Odd <odd@elsewhere.example>\nSubject: "+program+"-bounces-this\n\nbounced\n")
	at := c.Start("script", "-qec", fmt.Sprintf(`stty rows 24 cols 100; %s -n -F %s -f %s `+
		`-e 'set bounce=yes folder=%s' -e 'push "<bounce-message>%s<enter><exit>"'`,
		program, rc, file, c.Home, bob.Address), "/dev/null")
	if err := at.Wait(); err != nil {
		t.Errorf("%s cannot bounce: %v\n%s", program, err, at.Printed())
	}
	d.dial(t, bob, "INBOX").Want(`UID SEARCH RETURN (COUNT) FROM "Odd via" SUBJECT `+program+"-bounces-this", "COUNT 1")
}
