package mail

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// testOfflineimap keeps a Maildir and an account alike, both ways.
func testOfflineimap(t *testing.T, d *demo) {
	c := harness.NewClient(t, "offlineimap")
	bob := d.Accounts[1]
	far := d.dial(t, bob, "INBOX")
	far.Want("CREATE Offline", "")
	far.Want("CREATE Offline/Moved", "")
	far.Want("APPEND Offline {25+}\r\nSubject: offline-one\r\n\r\nx", "")
	far.Want("APPEND Offline {25+}\r\nSubject: offline-two\r\n\r\nx", "")
	mail := filepath.Join(c.Home, "mail")
	rc := c.Write("rc", fmt.Sprintf(`[general]
accounts = test
metadata = %s
ui = quiet
[Account test]
localrepository = local
remoterepository = remote
[Repository local]
type = Maildir
localfolders = %s
[Repository remote]
type = IMAP
remotehost = 127.0.0.1
remoteport = %s
remoteuser = %s
remotepass = %s
ssl = no
starttls = no
auth_mechanisms = PLAIN, LOGIN
folderfilter = lambda name: name in ('Offline', 'Offline/Moved')
idlefolders = ['Offline']
`, filepath.Join(c.Home, "meta"), mail, harness.Port(d.Listen["imap"]), bob.Address, bob.Password))
	sync := func() { c.Run("offlineimap", "-c", rc, "-o", "-1") }
	sync()
	files := func() []string {
		out, err := filepath.Glob(filepath.Join(mail, "Offline", "*", "*"))
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	if got := files(); len(got) != 2 {
		t.Fatalf("pulled %v", got)
	}
	// One is read here, one goes there, one is written here.
	for _, path := range files() {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), "offline-one") {
			name, _, _ := strings.Cut(filepath.Base(path), ":2,")
			if err := os.Rename(path, filepath.Join(mail, "Offline", "cur", name+":2,FS")); err != nil {
				t.Fatal(err)
			}
		}
	}
	far.Want("SELECT Offline", "2 EXISTS")
	far.Want(`STORE 2 +FLAGS.SILENT (\Deleted)`, "")
	far.Want("EXPUNGE", "EXPUNGE")
	if err := os.WriteFile(filepath.Join(mail, "Offline", "new", "1700000000.1.here"), []byte("Subject: offline-here\nMessage-ID: <here@test.example>\n\nx\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	sync()
	far.Want("NOOP", "")
	far.Want("SEARCH RETURN (COUNT) SEEN FLAGGED SUBJECT offline-one", "COUNT 1")
	far.Want("SEARCH RETURN (COUNT) SUBJECT offline-here", "COUNT 1")
	if got := files(); len(got) != 2 {
		t.Errorf("after the second run: %v", got)
	}
	moveOffline(t, far, files(), filepath.Join(mail, "Offline.Moved", "cur"), sync)

	// It stays, and waits in IDLE.
	waiting := c.Start("offlineimap", "-c", rc, "-k", "Account_test:autorefresh=60", "-k", "Repository_remote:keepalive=600", "-k", "Repository_remote:holdconnectionopen=yes", "-u", "basic")
	waiting.Until("the first round is over", func() bool { return strings.Contains(waiting.Printed(), "Finished account") })
	// What comes between its look and its SELECT for IDLE it does not see until more comes: so more comes.
	last := time.Time{}
	waiting.Until("new mail is here", func() bool {
		if time.Since(last) > 5*time.Second {
			far.Want("APPEND Offline {26+}\r\nSubject: offline-idle\r\n\r\nx", "")
			last = time.Now()
		}
		return len(files()) >= 2
	})
	waiting.End(syscall.SIGTERM)
}

// moveOffline moves a message from one Maildir to another, as its reader would.
func moveOffline(t *testing.T, far *harness.RawIMAP, files []string, to string, sync func()) {
	t.Helper()
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), "offline-here") {
			if err := os.Rename(path, filepath.Join(to, "1700000001.2.moved:2,S")); err != nil {
				t.Fatal(err)
			}
		}
	}
	sync()
	far.Want("NOOP", "EXPUNGE")
	far.Want("SEARCH RETURN (COUNT) SUBJECT offline-here", "COUNT 0")
	far.Want("STATUS Offline/Moved (MESSAGES UNSEEN)", "(MESSAGES 1 UNSEEN 0)")
}

// getmailDestination returns the section of a getmailrc that appends each message to a file.
// getmail 6.18 misses the exit of a child that ends too early. The shell therefore stays while
// getmail is running (R) or waiting for the disk (D).
func getmailDestination(file string) string {
	return `[destination]
type = MDA_external
path = /bin/sh
arguments = ("-c", "cat >>` + file + ` && while grep -q '^State:.[RD]' /proc/$PPID/status; do :; done")
allow_root_commands = true`
}

// testGetmail takes mail away.
func testGetmail(t *testing.T, d *demo) {
	c := harness.NewClient(t, "getmail")
	bob := d.Accounts[1]
	far := d.dial(t, bob, "INBOX")
	far.Want("CREATE Getmail", "")
	for i := range 3 {
		far.Want(fmt.Sprintf("APPEND Getmail {23+}\r\nSubject: getmail-%d\r\n\r\nx", i), "")
	}
	dir := filepath.Join(c.Home, "fetched")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	rc := c.Write("getmailrc", fmt.Sprintf(`[retriever]
type = SimpleIMAPRetriever
server = 127.0.0.1
port = %s
username = %s
password = %s
mailboxes = ("Getmail",)
%s
[options]
delete = true
verbose = 0
`, harness.Port(d.Listen["imap"]), bob.Address, bob.Password, getmailDestination(dir+"/$$")))
	c.Run("getmail", "--getmaildir", c.Home, "--rcfile", rc)
	got, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(got) != 3 {
		t.Errorf("fetched %v (%v)", got, err)
	}
	far.Want("STATUS Getmail (MESSAGES)", "MESSAGES 0")

	// It moves what it took, and waits for more in IDLE.
	far.Want("CREATE Taken", "")
	settings, err := os.ReadFile(rc)
	if err != nil {
		t.Fatal(err)
	}
	rc = c.Write("getmailrc-idle", strings.Replace(string(settings), "[destination]", "move_on_delete = Taken\nuse_peek = false\n[destination]", 1))
	waiting := c.Start("getmail", "--getmaildir", c.Home, "--rcfile", rc, "--idle", "Getmail")
	// What comes between its look and its IDLE it does not see until more comes: so more comes, until all was taken twice.
	sent := 0
	for range 2 {
		before, last := sent, time.Time{}
		waiting.Until("what came is taken", func() bool {
			if sent == before || time.Since(last) > 2*time.Second {
				far.Want(fmt.Sprintf("APPEND Getmail {30+}\r\nSubject: getmail-idle-%d\r\n\r\nx\r\n", sent%10), "")
				sent, last = sent+1, time.Now()
			}
			return strings.Contains(string(far.Command("STATUS Getmail (MESSAGES)")), "MESSAGES 0)")
		})
	}
	waiting.End(syscall.SIGKILL) // Debian's says that it was aborted, and stays
	far.Want("EXAMINE Taken", fmt.Sprintf("%d EXISTS", sent))
	far.Want("SEARCH RETURN (COUNT) SEEN SUBJECT getmail-idle", fmt.Sprintf("COUNT %d", sent))
}
