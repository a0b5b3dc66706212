package mail

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// importedReport is what an import prints.
type importedReport struct {
	Messages, Flags, Expunged int
	Mailboxes                 []struct {
		Source, Mailbox   string
		Messages, Already int
	}
	Skipped []string
}

func importing(n *harness.Node, stdin string, args ...string) (r importedReport) {
	n.T.Helper()
	if err := json.Unmarshal(n.Command(stdin, append([]string{"import"}, args...)...), &r); err != nil {
		n.T.Fatal(err)
	}
	return r
}

// TestImportAndExport moves mail in from a Maildir, out to files, in from these again, and over to another account by
// IMAP; each with a second run that finds what changed, and nothing else.
func TestImportAndExport(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann", "bob", "cyd")
	home := t.TempDir()
	dir := filepath.Join(home, "Maildir")
	put := func(folder, name, text string) {
		t.Helper()
		path := filepath.Join(dir, folder, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 120 {
		put("cur", fmt.Sprintf("17000%05d.x:2,%s", i, []string{"", "S", "FS", "RSa"}[i%4]), fmt.Sprintf("Subject: m%d\n\nThis is %d.\nFrom here on\n>From there\n", i, i))
	}
	put(".", "dovecot-keywords", "0 $Work\n")
	put("new", "1800000000.y", "Subject: new\r\n\r\nCRLF\r\n")
	put(".Gel&APY-scht.2026/cur", "1.z:2,D", "Subject: inner\n\nx\n")
	put(".Sent/cur", "2.z:2,S", "Subject: sent\n\nx\n")

	args := []string{"maildir", dir, "--account", "ann@" + domain}
	if r := importing(n, "", append(args, "--dry-run")...); r.Messages != 123 {
		t.Fatalf("a dry run counts %+v", r)
	}
	if r := importing(n, "", args...); r.Messages != 123 || len(r.Skipped) > 0 {
		t.Fatalf("imported %+v", r)
	}
	ann := n.RawIMAP("ann")
	ann.Want("SELECT INBOX", "* 121 EXISTS")
	ann.Want("UID SEARCH RETURN (COUNT) KEYWORD $Work ANSWERED SEEN", "COUNT 30")
	ann.Want("UID SEARCH RETURN (COUNT) UNSEEN", "COUNT 31")
	ann.Want("FETCH 1 BODY[TEXT]", "This is 0.\r\nFrom here on\r\n>From there\r\n")
	ann.Want(`STATUS "Gel&APY-scht/2026" (MESSAGES)`, "MESSAGES 1")
	ann.Want("STATUS Sent (MESSAGES)", "MESSAGES 1")

	// The answer to the last batch was lost: the journal does not know of it. What is there is found, octet for octet.
	journals, err := filepath.Glob(filepath.Join(n.Data, "local", "import", "*.journal"))
	if err != nil || len(journals) != 1 {
		t.Fatalf("journals: %v %v", journals, err)
	}
	journal, err := os.ReadFile(journals[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(journals[0], journal[:len(journal)*2/3], 0o600); err != nil {
		t.Fatal(err)
	}
	importing(n, "", args...)
	ann.Want("NOOP", "OK")
	ann.Want("UID SEARCH RETURN (COUNT) ALL", "COUNT 121")

	// A run was killed, and its last command carried out after the next run had looked: what is there twice is removed, and
	// nothing else that came meanwhile.
	for _, subject := range []string{"m0", "mX"} {
		ann.Want("APPEND INBOX {54+}\r\nSubject: "+subject+"\r\n\r\nThis is 0.\r\nFrom here on\r\n>From there\r\n", "OK")
	}
	ann.Want("FETCH 1,* RFC822.SIZE", "* 1 FETCH (RFC822.SIZE 54)\r\n* 123 FETCH (RFC822.SIZE 54)")
	interrupted, err := os.OpenFile(journals[0], os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(interrupted, `{"m":"INBOX","v":"maildir","u":1}`)
	if err := interrupted.Close(); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second finds that the first has come to its end
		importing(n, "", args...)
		ann.Want("NOOP", "OK")
		ann.Want("UID SEARCH RETURN (COUNT) SUBJECT m0", "COUNT 1")
		ann.Want("UID SEARCH RETURN (COUNT) SUBJECT mX", "COUNT 1")
	}
	ann.Want("STORE * +FLAGS.SILENT (\\Deleted)", "OK")
	ann.Want("EXPUNGE", "OK")

	// What changed at the source is brought over, and nothing else.
	if err := os.Rename(filepath.Join(dir, "cur", "1700000000.x:2,"), filepath.Join(dir, "cur", "1700000000.x:2,FST")); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "cur", "1700000001.x:2,S")); err != nil {
		t.Fatal(err)
	}
	put("cur", "1900000000.late:2,S", "Subject: late\n\nlate\n")
	if r := importing(n, "", append(args, "--delete")...); r.Messages != 1 || r.Flags != 1 || r.Expunged != 1 {
		t.Fatalf("the second run did %+v", r)
	}
	ann.Want("NOOP", "OK")
	ann.Want(`UID SEARCH RETURN (COUNT) SUBJECT m0 FLAGGED DELETED`, "COUNT 1")
	if r := importing(n, "", append(args, "--delete")...); r.Messages+r.Flags+r.Expunged != 0 {
		t.Fatalf("the third run did %+v", r)
	}

	// Out and in again, twice: what arrives is what there was.
	for form, account := range map[string]string{"mbox": "bob", "maildir": "cyd"} {
		out := filepath.Join(home, form)
		n.Command("", "export", form, out, "--account", "ann@"+domain)
		importing(n, "", form, out, "--account", account+"@"+domain)
		if got, want := n.Fingerprint(account), n.Fingerprint("ann"); got != want {
			t.Errorf("by way of %s:\n%s\nwant\n%s", form, got, want)
		}
	}

	// From one server to another by IMAP, with a top-up.
	n.Command(password, "account", "add", "dan@"+domain, "--password-stdin")
	args = []string{"imap", "imap://" + n.Listen["imap"], "--user", "ann@" + domain, "--account", "dan@" + domain, "--password-stdin"}
	dry := importing(n, password, append(args, "--dry-run")...)
	dan := n.RawIMAP("dan")
	dan.Want("STATUS INBOX (MESSAGES)", "MESSAGES 0")
	if r := importing(n, password, args...); r.Messages != dry.Messages || r.Messages != 123 {
		t.Errorf("imported %d messages, and announced %d", r.Messages, dry.Messages)
	}
	dan.Want(`STATUS "Gel&APY-scht/2026" (MESSAGES)`, "MESSAGES 1")
	dan.Want("STATUS Sent (MESSAGES)", "MESSAGES 1")
	if got, want := n.Fingerprint("dan"), n.Fingerprint("ann"); got != want {
		t.Errorf("by IMAP:\n%s\nwant\n%s", got, want)
	}
	ann.Want(`UID STORE 5 +FLAGS.SILENT (\Flagged $Later)`, "OK")
	if r := importing(n, password, args...); r.Messages != 0 || r.Flags != 1 {
		t.Errorf("the top-up did %+v", r)
	}
	if got, want := n.Fingerprint("dan"), n.Fingerprint("ann"); got != want {
		t.Errorf("after the top-up:\n%s\nwant\n%s", got, want)
	}
	// The final top-up, when the domain moves: what came, changed and went since, in all mailboxes.
	for _, change := range []string{"UID STORE 7,9 +FLAGS.SILENT (\\Deleted)", "UID EXPUNGE 7,9", "APPEND Sent (\\Seen) {19+}\r\nSubject: just now\r\n\r\n",
		"CREATE Another", "APPEND Another {19+}\r\nSubject: just now\r\n\r\n", "UID STORE 11 FLAGS.SILENT (\\Answered)"} {
		ann.Want(change, "OK")
	}
	for _, want := range []importedReport{{Messages: 2, Flags: 1, Expunged: 2}, {}} {
		if r := importing(n, password, append(args, "--delete")...); r.Messages != want.Messages || r.Flags != want.Flags || r.Expunged != want.Expunged {
			t.Errorf("the final top-up did %+v, not %+v", r, want)
		}
	}
	if got, want := n.Fingerprint("dan"), n.Fingerprint("ann"); got != want {
		t.Errorf("after the final top-up:\n%s\nwant\n%s", got, want)
	}
	dan.Want("STATUS Sent (MESSAGES)", "MESSAGES 2")
	dan.Want("STATUS Another (MESSAGES UNSEEN)", "(MESSAGES 1 UNSEEN 1)")
	showsProgress(n, t, "maildir", dir, "--account", "admin@"+domain, "--into", "Again")
	if _, err := n.Try("", "import", "maildir", dir, "--account", "nobody@"+domain); err == nil || !strings.Contains(err.Error(), "nobody") {
		t.Errorf("an account that is not there: %v", err)
	}
}

// showsProgress imports on a terminal, where a bar tells how far it is.
func showsProgress(n *harness.Node, t *testing.T, args ...string) {
	t.Helper()
	c := harness.NewClient(t, "script")
	command := n.Program() + " import " + strings.Join(args, " ") + " --data " + n.Data
	if out := c.Run("script", "-qec", command, "/dev/null"); !regexp.MustCompile(`\r\S+ +\[#{30}\] 121 of 121, \d+/s`).Match(out) {
		t.Errorf("no bar that is full at the end:\n%q", out)
	}
}

// TestImportKilled: an import that is killed in the middle, again and again, goes on where it was: in the end each
// message is there once.
func TestImportKilled(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann", "bob", "cyd")
	const messages = 1500
	dir := filepath.Join(t.TempDir(), "Maildir")
	var mbox strings.Builder
	for _, sub := range []string{"cur", "new", "tmp"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for i := range messages {
		text := fmt.Sprintf("Message-ID: <killed-%d@test.example>\nSubject: killed %d\n\n%s\n", i, i, strings.Repeat(fmt.Sprintf("text %d\n", i), 50))
		if err := os.WriteFile(filepath.Join(dir, "cur", fmt.Sprintf("17000%05d.x:2,%s", i, []string{"S", "F", "RS"}[i%3])), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&mbox, "From x@test.example Sun Nov 22 12:00:00 2026\nStatus: %s\n%s\n", []string{"RO", "O"}[i%2], text)
	}
	file := filepath.Join(t.TempDir(), "INBOX.mbox")
	if err := os.WriteFile(file, []byte(mbox.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, by := range []struct {
		account, stdin string
		args           []string
	}{
		{"ann", "", []string{"maildir", dir}},
		{"bob", "", []string{"mbox", filepath.Dir(file)}},
		{"cyd", password, []string{"imap", "imap://" + n.Listen["imap"], "--user", "ann@" + domain, "--password-stdin"}},
	} {
		form, args := by.args[0], append(by.args, "--account", by.account+"@"+domain)
		kills := 0
		for at := 100; at < messages; at += 450 {
			if importUntil(n, by.account, at, by.stdin, args...) {
				kills++
			}
		}
		if kills == 0 {
			t.Errorf("%s: no import was killed in the middle", form)
		}
		// The last killed one may have left a command behind that is still carried out.
		n.Wait("done with the sessions of the killed", func() bool { return n.Metric("trivet_imap_sessions") == 0 })
		importing(n, by.stdin, args...)
		subjects := subjects(n, by.account)
		if len(subjects) != messages {
			t.Errorf("%s: %d different messages, not %d", form, len(subjects), messages)
		}
		for subject, count := range subjects {
			if count != 1 {
				t.Fatalf("%s: %s is there %d times", form, subject, count)
			}
		}
		if r := importing(n, by.stdin, args...); r.Messages+r.Flags+r.Expunged != 0 {
			t.Errorf("%s: once more, with nothing to do, did %+v", form, r)
		}
	}
	if got, want := n.Fingerprint("cyd"), n.Fingerprint("ann"); got != want {
		t.Error("what came by IMAP differs from its source")
	}
}

// importUntil runs an import and kills it when INBOX has so many messages; it reports whether there was
// something left to kill.
func importUntil(n *harness.Node, account string, messages int, stdin string, args ...string) bool {
	n.T.Helper()
	cmd := exec.Command(n.Program(), append(append([]string{"import"}, args...), "--data", n.Data, "--json")...)
	cmd.Stdin = strings.NewReader(stdin + "\n")
	if err := cmd.Start(); err != nil {
		n.T.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	r := n.RawIMAP(account)
	defer r.Close()
	count := regexp.MustCompile(`\(MESSAGES (\d+)\)`)
	for {
		m := count.FindSubmatch(r.Command("STATUS INBOX (MESSAGES)"))
		if m == nil {
			n.T.Fatal("STATUS tells nothing")
		}
		if have, _ := strconv.Atoi(string(m[1])); have >= messages {
			break
		}
		select {
		case err := <-ended:
			n.T.Logf("the import ended by itself: %v", err)
			return false
		default:
		}
	}
	_ = cmd.Process.Kill()
	return (<-ended) != nil
}

// subjects counts the subjects in an INBOX.
func subjects(n *harness.Node, account string) map[string]int {
	n.T.Helper()
	r := n.RawIMAP(account)
	defer r.Close()
	counts := map[string]int{}
	for _, m := range regexp.MustCompile(`ENVELOPE \(\S+ "([^"]*)"`).FindAllSubmatch(r.Command("FETCH 1:* ENVELOPE"), -1) {
		counts[string(m[1])]++
	}
	return counts
}

// The batch that is sent while another is refused does not get ahead of it.
func TestImportKeepsOrderAfterRefusal(t *testing.T) {
	t.Parallel()
	n, ann := harness.NewNode(t, "ann"), "ann@"+domain
	const count, message = 310, "From x@y Mon Nov  2 10:00:00 2026\nSubject: s%03d\n\nHello\n\n"
	args := []string{"import", "mbox", harness.RepeatedFile(t, "INBOX", "", message, count),
		"--account", ann}
	n.Command("", "account", "quota", ann, "--messages", "150")
	if _, err := n.Try("", args...); !strings.Contains(fmt.Sprint(err), "OVERQUOTA") {
		t.Fatalf("over the quota: %v", err)
	}
	n.Command("", "account", "quota", ann, "--messages", "0")
	n.Command("", args...)
	// Without its journal, an import knows the messages by their bytes.
	n.Command("", append(args, "--journal", filepath.Join(t.TempDir(), "another"))...)
	r := n.RawIMAP("ann")
	defer r.Close()
	got := regexp.MustCompile(`"s\d+"`).FindAllString(string(r.Command("FETCH 1:* ENVELOPE")), -1)
	if len(got) != count || !slices.IsSorted(got) {
		t.Errorf("the mailbox has %v", got)
	}
}

func TestImportResumesAfterARename(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "kim")
	file := harness.RepeatedFile(t, "INBOX", "", "From a@far.example Mon Jan  1 00:00:00 2024\nSubject: %d\n\nHello\n\n", 1)
	n.Command("", "import", "mbox", file, "--account", "kim@"+domain)
	kim := n.RawIMAP("kim")
	kim.Must("MOVE 1 Trash")
	kim.Close()

	n.Command("", "account", "rename", "kim@"+domain, "kay@"+domain)
	for _, name := range []string{"kay@", "kim@"} {
		if got := string(n.Plain("import", "mbox", file, "--account", name+domain)); !strings.Contains(got, "0 imported") {
			t.Errorf("%s: got %s, want nothing imported", name, got)
		}
	}
}
