package mail

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// maildir is the near side of an mbsync channel.
type maildir struct {
	harness.Client
	path string
	rc   string
}

var addedByMbsync = regexp.MustCompile(`(?m)^X-TUID: .*\n`)

// testMbsync keeps a Maildir and an account alike: mail, flags and removals
// travel both ways, and a run with nothing to do changes nothing.
func testMbsync(t *testing.T, d *demo) {
	bob := d.Accounts[1]
	m := newMaildir(harness.NewClient(t, "mbsync"), d, bob)
	far := d.dial(t, bob, "INBOX")
	far.Want("CREATE Synced/2026", "")
	odd := oddMessage("mbsync-odd", bob.Address)
	d.deliver(t, bob, odd)
	for _, s := range []string{"mbsync-read-here", "mbsync-read-there", "mbsync-gone-here", "mbsync-gone-there"} {
		d.deliverText(t, bob, s)
	}

	m.sync()
	far.Want("NOOP", "EXISTS")
	total := bytes.Count(far.Command("UID FETCH 1:* (FLAGS)"), []byte("FETCH (UID"))
	if got := len(m.messages("INBOX")); got != total {
		t.Fatalf("%d messages are pulled of %d", got, total)
	}
	// mbsync turns CRLF to LF in a Maildir and adds a field; nothing else may differ.
	if got := addedByMbsync.ReplaceAllString(m.read("INBOX", "mbsync-odd"), ""); got != strings.ReplaceAll(string(odd), "\r\n", "\n") {
		t.Errorf("the message in the Maildir is\n%q", got)
	}

	m.rename("mbsync-read-here", ":2,FS")
	m.rename("mbsync-gone-here", ":2,T")
	m.add("mbsync-written-here", "From: bob\nSubject: mbsync-written-here\n\nThis is mbsync-written-here.\n")
	far.Want(`STORE `+find(far, "mbsync-read-there")+` +FLAGS.SILENT (\Seen \Answered)`, "")
	far.Want(`STORE `+find(far, "mbsync-gone-there")+` +FLAGS (\Deleted)`, "")
	far.Want("EXPUNGE", "EXPUNGE")
	d.deliverText(t, bob, "mbsync-late")
	m.sync()

	far.Want("NOOP", "")
	far.Want("SEARCH RETURN (COUNT) SEEN FLAGGED SUBJECT mbsync-read-here", "COUNT 1")
	far.Want("SEARCH RETURN (COUNT) SUBJECT mbsync-gone-here", "COUNT 0")
	far.Want("FETCH "+find(far, "mbsync-written-here")+" BODY.PEEK[TEXT]", "This is mbsync-written-here.\r\n")
	for subject, suffix := range map[string]string{"mbsync-read-there": ":2,RS", "mbsync-read-here": ":2,FS", "mbsync-late": ""} {
		if path := m.find("INBOX", subject); path == "" || suffix != "" && !strings.HasSuffix(path, suffix) {
			t.Errorf("%s is %q in the Maildir, not %s", subject, path, suffix)
		}
	}
	if path := m.find("INBOX", "mbsync-gone-there") + m.find("INBOX", "mbsync-gone-here"); path != "" {
		t.Errorf("expunged there, still here: %s", path)
	}

	m.sync() // takes the UID of the pushed message in, where a server has no UIDPLUS
	wantNear, wantFar := m.state(), state(far)
	m.sync()
	if got := m.state(); !slices.Equal(got, wantNear) {
		t.Errorf("a run with nothing to do changes the Maildir from\n%s\nto\n%s", strings.Join(wantNear, "\n"), strings.Join(got, "\n"))
	}
	if got := state(far); got != wantFar {
		t.Errorf("a run with nothing to do changes the mailbox from\n%s\nto\n%s", wantFar, got)
	}
	if _, err := os.Stat(filepath.Join(m.path, "Synced", "2026", "cur")); err != nil {
		t.Errorf("the other mailboxes are not there: %v", err)
	}
	m.conflict(d, bob, far)
}

// conflict changes the same messages on both sides between two runs.
func (m *maildir) conflict(d *demo, who demoUser, far *harness.RawIMAP) {
	m.T.Helper()
	for _, s := range []string{"mbsync-both-flag", "mbsync-both-remove", "mbsync-flag-and-remove", "mbsync-moves-here"} {
		d.deliverText(m.T, who, s)
	}
	m.sync()
	far.Want("NOOP", "EXISTS")
	m.rename("mbsync-both-flag", ":2,F")
	far.Want("STORE "+find(far, "mbsync-both-flag")+` +FLAGS.SILENT (\Answered)`, "")
	m.rename("mbsync-both-remove", ":2,T")
	m.rename("mbsync-flag-and-remove", ":2,FS")
	moved := m.find("INBOX", "mbsync-moves-here")
	if err := os.Rename(moved, filepath.Join(m.path, "Synced", "2026", "cur", "1700000000.moved:2,S")); err != nil {
		m.T.Fatal(err)
	}
	far.Want("STORE "+find(far, "mbsync-both-remove")+","+find(far, "mbsync-flag-and-remove")+` +FLAGS.SILENT (\Deleted)`, "")
	far.Want("EXPUNGE", "EXPUNGE")
	m.sync()
	m.sync()
	far.Want("NOOP", "")
	far.Want("SEARCH RETURN (COUNT) FLAGGED ANSWERED SUBJECT mbsync-both-flag", "COUNT 1")
	if path := m.find("INBOX", "mbsync-both-flag"); !strings.HasSuffix(path, ":2,FR") {
		m.T.Errorf("flagged here and answered there, the message is %q", path)
	}
	for _, s := range []string{"mbsync-both-remove", "mbsync-flag-and-remove", "mbsync-moves-here"} {
		far.Want("SEARCH RETURN (COUNT) SUBJECT "+s, "COUNT 0")
		if path := m.find("INBOX", s); path != "" {
			m.T.Errorf("%s was removed, and is %s", s, path)
		}
	}
	far.Want("STATUS Synced/2026 (MESSAGES UNSEEN)", "(MESSAGES 1 UNSEEN 0)")
}

func newMaildir(c harness.Client, d *demo, who demoUser) *maildir {
	m := &maildir{Client: c, path: filepath.Join(c.Home, "mail")}
	if err := os.Mkdir(m.path, 0o700); err != nil {
		c.T.Fatal(err)
	}
	security := "SSLType"
	if out, _ := c.Try("mbsync", "--version"); !strings.HasPrefix(string(out), "isync 1.4") && !strings.HasPrefix(string(out), "isync 1.3") {
		security = "TLSType" // since 1.5
	}
	m.rc = c.Write("mbsyncrc", fmt.Sprintf(`IMAPStore far
Host 127.0.0.1
Port %s
User %s
Pass %s
%s None
AuthMechs *

MaildirStore near
Path %s/
Inbox %[5]s/INBOX
SubFolders Verbatim

Channel all
Far :far:
Near :near:
Patterns *
Create Both
Remove Both
Expunge Both
SyncState *
`, harness.Port(d.Listen["imap"]), who.Address, who.Password, security, m.path))
	return m
}

func (m *maildir) sync() {
	m.T.Helper()
	m.Run("mbsync", "--config", m.rc, "all")
}

// messages are the paths of the messages of a mailbox.
func (m *maildir) messages(mailbox string) []string {
	m.T.Helper()
	var paths []string
	for _, sub := range []string{"cur", "new"} {
		p, err := filepath.Glob(filepath.Join(m.path, mailbox, sub, "*"))
		if err != nil {
			m.T.Fatal(err)
		}
		paths = append(paths, p...)
	}
	return paths
}

// find is the path of the message with a token in it, or empty.
func (m *maildir) find(mailbox, token string) string {
	m.T.Helper()
	for _, path := range m.messages(mailbox) {
		text, err := os.ReadFile(path)
		if err != nil {
			m.T.Fatal(err)
		}
		if bytes.Contains(text, []byte(token)) {
			return path
		}
	}
	return ""
}

// read is a message without its trace fields.
func (m *maildir) read(mailbox, token string) string {
	m.T.Helper()
	text, err := os.ReadFile(m.find(mailbox, token))
	if err != nil {
		m.T.Fatal(err)
	}
	i := bytes.Index(text, []byte("From: "))
	return string(text[max(i, 0):])
}

// rename gives a message of INBOX other flags, as a reader of Maildirs does.
func (m *maildir) rename(token, info string) {
	m.T.Helper()
	path := m.find("INBOX", token)
	base, _, _ := strings.Cut(filepath.Base(path), ":2,")
	if err := os.Rename(path, filepath.Join(m.path, "INBOX", "cur", base+info)); err != nil {
		m.T.Fatal(err)
	}
}

// add puts a message into INBOX.
func (m *maildir) add(name, text string) {
	m.T.Helper()
	if err := os.WriteFile(filepath.Join(m.path, "INBOX", "cur", name+":2,S"), []byte(text), 0o600); err != nil {
		m.T.Fatal(err)
	}
}

// state is every file of the Maildir with its size, but for mbsync's own.
func (m *maildir) state() []string {
	m.T.Helper()
	var files []string
	err := filepath.WalkDir(m.path, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasPrefix(entry.Name(), ".") {
			return err
		}
		info, err := entry.Info()
		files = append(files, fmt.Sprintf("%s %d", path, info.Size()))
		return err
	})
	if err != nil {
		m.T.Fatal(err)
	}
	return files
}

// find is the sequence number of the one message with some subject.
func find(r *harness.RawIMAP, subject string) string {
	r.T.Helper()
	fields := strings.Fields(string(r.Command("SEARCH SUBJECT %s", subject)))
	if len(fields) < 4 || fields[1] != "SEARCH" || !strings.HasPrefix(fields[3], "t") {
		r.T.Fatalf("SEARCH SUBJECT %s finds %q", subject, fields)
	}
	return fields[2]
}

// state is all that the mailbox shows of its messages, and what it gives the next one.
func state(r *harness.RawIMAP) string {
	r.T.Helper()
	untagged := func(command string) string {
		reply := string(r.Command("%s", command))
		return reply[:strings.LastIndex(strings.TrimRight(reply, "\r\n"), "\n")+1]
	}
	untagged("NOOP")
	return untagged("UID FETCH 1:* (FLAGS RFC822.SIZE)") + untagged("STATUS INBOX (MESSAGES UIDNEXT UIDVALIDITY UNSEEN)")
}
