package mail

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/testkit/await"
	"trivet/test/internal/harness"
)

// The commands of docs/howto/switch.md move a running Postfix and Dovecot into one node, and back. Mail programs go on
// with their settings and caches.
func TestSwitchFromPostfixAndDovecot(t *testing.T) {
	t.Parallel()
	testSwitch(t, 1, "INBOX.")
}

func TestSwitchIntoThreeNodes(t *testing.T) {
	t.Parallel()
	testSwitch(t, 3, "")
}

// switching is a switch under way.
type switching struct {
	*switchPage
	cluster    *harness.Cluster
	imap, pop3 *switchboard // the host name in people's programs
	programs   []mailProgram
}

func testSwitch(t *testing.T, nodes int, prefix string) {
	old := newOldSite(t, prefix)
	old.startWithFiles()
	cluster := harness.StartCluster(t, nodes, harness.ClusterOptions{More: []string{"pop3", "submission"}})
	s := &switching{switchPage: newSwitchPage(t, old, cluster.Nodes[0]), cluster: cluster,
		imap: newSwitchboard(t, old.dovecot.Addr), pop3: newSwitchboard(t, old.pop3)}
	s.programs = []mailProgram{s.mbsync("ann"), s.offlineimap("bob"), s.fetchmail("cat")}

	s.liveOnOldServer()
	s.prepare()
	s.firstPass()
	s.workOn()
	held := s.evening()
	s.liveOnTrivet(held)
	s.goBack()

	if len(s.commands) > 0 {
		t.Errorf("these blocks of the page did not run: %q", s.commands)
	}
}

var (
	switchUsers      = slices.Sorted(maps.Keys(oldUsers))
	switchRecipients = map[string]string{
		"ann@" + domain: "ann", "bob@" + domain: "bob", "cat@" + domain: "cat", "eve@" + domain: "eve", "info@" + domain: "info",
		"dan@" + domain: "dan dan@far.example eve", "sales@" + domain: "ann bob", "postmaster@" + domain: "ann",
		"all@" + domain: "ann bob cat", "cat@former.example": "cat", "nobody@" + domain: "info",
	}
	subjectLine = regexp.MustCompile(`(?m)^Subject: (\S+)`)
)

func switchLetter(subject string) string {
	return fmt.Sprintf("From: x@elsewhere.example\nMessage-ID: <%s@elsewhere.example>\nSubject: %[1]s\n\ntext\n", subject)
}

// liveOnOldServer fills the accounts, with gaps in their UIDs, and lets the programs synchronize.
func (s *switching) liveOnOldServer() {
	in := s.old.prefix
	for _, user := range []string{"ann", "bob", "cat"} {
		r := logInWithOld(s.t, s.old.dovecot.Addr, user)
		r.Must("CREATE "+in+"Work", "CREATE "+in+"Work.2026", "CREATE "+in+"K&APY-ln", "CREATE "+in+"Doomed", "SUBSCRIBE "+in+"Work")
		for i := range 8 {
			r.Append("INBOX", switchLetter(fmt.Sprint(user, i)))
		}
		for _, folder := range []string{"Work", "Work.2026", "K&APY-ln", "Doomed", "Sent", "Papierkorb"} {
			r.Append(in+folder+` (\Seen $Forwarded)`, switchLetter(user+"-in-"+strings.ReplaceAll(folder, "&", "")))
		}
		r.Must("SELECT INBOX", `UID STORE 1,4 +FLAGS (\Deleted)`, "EXPUNGE")
	}

	eve := logInWithOld(s.t, s.old.dovecot.Addr, "eve")
	eve.Must("CREATE " + in + "Large")
	for i := range 60 {
		eve.Append(in+"Large", switchLetter(fmt.Sprint("large", i))+strings.Repeat(strings.Repeat("x", 99)+"\n", 1000))
	}

	logInWithOld(s.t, s.old.dovecot.Addr, "info").Must("SETACL INBOX dan@"+domain+" lrswite", "CREATE "+in+"Private")
	logInWithOld(s.t, s.old.dovecot.Addr, "ann").Append("Public.Notices", switchLetter("notice"))
	s.old.shell(fmt.Sprintf(`cd %s/home/bob@%s; mkdir sieve; ln -s sieve/main.sieve .dovecot.sieve
		echo 'require ["fileinto", "mailbox"]; if header :contains "subject" "filed" { fileinto "%sPapierkorb"; }
			if header :is "subject" "fresh" { fileinto :create "%[3]sWork.Fresh"; }' >sieve/main.sieve
		chown -R nobody sieve`, s.old.dovecot.Dir, domain, in))

	s.judge(s.old.smtp, s.old.dovecot.Addr, "before", switchUsers, switchRecipients)
	s.synchronize()
}

func (s *switching) sendToOld(address, subject string) {
	s.t.Helper()
	harness.SendAll(s.t, s.old.smtp, 1, []harness.Mail{{To: address, Raw: harness.PlainMessage("x@elsewhere.example", address, subject)}})
	s.old.postfix.Drain()
}

func (s *switching) prepare() {
	s.next("switch script")
	s.next("old collect", "Collected 6 accounts")
	if open := s.run("find old ! -type l -perm /077"); open != "" {
		s.t.Errorf("others may read %s", open)
	}

	s.refuseBadSettings()
	s.next("old master", "has logged in as ann@")
	s.ran = 0 // that was the set-up

	s.next("account import", "6 imported", "quota_bytes=1073741824", "alias-domain", "catch-all", "forward")
}

// refuseBadSettings has Dovecot refuse the master user's settings, and then ignore them. Neither may leave a trace.
func (s *switching) refuseBadSettings() {
	before := s.old.shell("cat " + s.old.dovecot.Config)
	for edit, want := range map[string]string{
		"s/  master = yes/  mister = yes/":                              "nothing was changed",
		"s/  master = yes/  master = no/; s/1 2 3 4 5 6 7 8 9 10/once/": "were taken back",
	} {
		s.fails(fmt.Sprintf(`ssh old "sed '%s' switch.sh >other.sh; sh other.sh master ann@%s"`, edit, domain), want)
		if after := s.old.shell("cat " + s.old.dovecot.Config); after != before {
			s.t.Errorf("after %s, the settings are\n%s", edit, after)
		}
	}
}

// firstPass kills the page's command in the middle of a folder, and repeats it, on another node if there is one.
func (s *switching) firstPass() {
	script := s.take("--mirror")
	s.source.left.Store(4 << 20)
	cmd := s.command(script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}

	stored := func() (n int) {
		var eve struct {
			Messages int `json:"used_messages"`
		}
		_ = json.Unmarshal(s.node.Command("", "account", "show", "eve@"+domain), &eve) // 0 makes the test wait, and fail
		return eve.Messages
	}
	await.True(s.t, "a part of the mail", func() bool { return s.source.left.Load() < 0 && stored() > 10 })
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	if err := cmd.Wait(); err == nil || stored() >= 60 {
		s.t.Fatalf("the pass was not interrupted: %v, with %d messages", err, stored())
	}

	s.source.left.Store(1 << 62)
	s.node = s.cluster.Nodes[len(s.cluster.Nodes)-1]
	out := s.run(script, "account access add info@"+domain+" dan@"+domain+" edit --folder INBOX", "--shared Public/Notices")
	if n := strings.Count(out, "are the same"); n != len(oldUsers) || strings.Count(out, "--shared") != 1 {
		s.t.Errorf("%d accounts are the same, or public folders are not imported once:\n%s", n, out)
	}

	_, commands, _ := strings.Cut(out, "as the source does:\n")
	s.run(strings.ReplaceAll(commands, "--password-stdin", "--password-stdin < secret"))
	s.next("domain dns", "_domainkey")
}

// workOn changes the mail on the old server between the passes.
func (s *switching) workOn() {
	in := s.old.prefix
	for _, user := range []string{"ann", "bob", "cat"} {
		r := logInWithOld(s.t, s.old.dovecot.Addr, user)
		r.Must("SELECT INBOX", "UID MOVE 2:3 "+in+"Work", `UID STORE 5 +FLAGS (\Flagged Later)`, `UID STORE 6 +FLAGS (\Deleted)`, "EXPUNGE",
			"SELECT "+in+"Doomed", "MOVE 1 "+in+"Work", "UNSELECT", "DELETE "+in+"Doomed", "SUBSCRIBE "+in+"Work.2026")
		s.sendToOld(user+"@"+domain, user+"-between")
	}
	s.synchronize()
}

// evening returns what the programs hold when the host name changes.
func (s *switching) evening() (held [][]string) {
	for _, p := range s.programs {
		held = append(held, p.holds())
	}

	before := map[string]string{}
	for _, user := range []string{"ann", "bob", "cat", "eve"} {
		before[user] = s.describe(s.old.dovecot.Addr, user, ".")
	}

	s.next("old lock", "Postfix is stopped")
	s.old.awaitLogin("ann", oldPassword("ann"), false)
	s.fails("curl -sS --login-options AUTH=LOGIN imap://"+s.old.dovecot.Addr+" -u ann:"+oldPassword("ann"), "Login denied")
	if out := s.next("--mirror", "expunged"); strings.Count(out, "are the same") != len(oldUsers) {
		s.t.Errorf("not all accounts are the same:\n%s", out)
	}

	s.next("sieve import", `The active script is "main"`, "no scripts", "cat@former.example")
	s.next("doctor", "still have their old hash: ann@"+domain+", bob@")
	if s.ran > 10 {
		s.t.Errorf("the switch took %d commands", s.ran)
	}

	s.cluster.Agree()
	s.node = s.cluster.Nodes[len(s.cluster.Nodes)/2]
	s.imap.target.Store(s.node.At("imap"))
	s.pop3.target.Store(s.node.At("pop3"))

	s.synchronize() // the first logins are the programs'
	for user, want := range before {
		if got := s.describe(s.node.At("imap"), user, "/"); got != want {
			s.t.Errorf("%s has\n%s\nand had\n%s", user, got, want)
		}
	}

	thunderbird := logInWithOld(s.t, s.node.At("imap"), "ann")
	thunderbird.Must(`ID ("name" "Thunderbird")`)
	if reply := string(thunderbird.Command("ENABLE UTF8=ACCEPT")); strings.Contains(reply, "UTF8") {
		s.t.Errorf("Thunderbird would see other names of folders: %s", reply)
	}
	return held
}

var (
	listedFolder = regexp.MustCompile(`(?m)^\* LIST \(([^)]*)\) "." "?([^"\r]*)`)
	notOwnFolder = regexp.MustCompile(`^(shared|Public|Other Users)`)
	folderFacts  = regexp.MustCompile(`UIDVALIDITY \d+|UIDNEXT \d+|\\(Subscribed|Sent|Trash)`)
	messageFacts = regexp.MustCompile(`UID \d+|[1-9]\d?-\w+-\d+ [\d:]+|Subject: \S+|\\Seen|\\Flagged|Later|\$Forwarded`)
)

// describe returns a user's own folders that hold mail, as a client sees them.
func (s *switching) describe(server, user, separator string) string {
	sorted := func(facts *regexp.Regexp, text string) []string {
		return slices.Sorted(slices.Values(facts.FindAllString(text, -1)))
	}

	r := logInWithOld(s.t, server, user)
	var lines []string
	for _, m := range listedFolder.FindAllStringSubmatch(string(r.Command(`LIST "" * RETURN (SUBSCRIBED SPECIAL-USE)`)), -1) {
		name := strings.ReplaceAll(m[2], separator, "/")
		if notOwnFolder.MatchString(name) {
			continue
		}

		folder := sorted(folderFacts, m[1]+string(r.Command("EXAMINE %q", m[2])))
		messages := string(r.Command("UID FETCH 1:* (INTERNALDATE FLAGS BODY.PEEK[HEADER.FIELDS (Subject)])"))
		for _, message := range strings.Split(messages, " FETCH (")[1:] {
			message, _, _ = strings.Cut(message, ")\r\n")
			lines = append(lines, fmt.Sprintln(name, folder, sorted(messageFacts, message)))
		}
	}
	return strings.Join(slices.Sorted(slices.Values(lines)), "")
}

func (s *switching) liveOnTrivet(held [][]string) {
	s.expect(held, "after the switch")

	for i, user := range []string{"ann", "bob", "cat"} {
		s.node.MustReceive("x@elsewhere.example", user+"@"+domain, user+"-after", "")
		held[i] = append(held[i], "new "+user+"-after")
	}
	s.synchronize()
	s.expect(held, "after new mail")

	s.judge(s.node.At("smtp"), s.node.At("imap"), "after", switchUsers, switchRecipients)

	s.node.MustReceive("x@elsewhere.example", "bob@"+domain, "filed", "")
	logInWithOld(s.t, s.node.At("imap"), "bob").Want("STATUS "+strings.ReplaceAll(s.old.prefix, ".", "/")+"Papierkorb (MESSAGES)", "MESSAGES 2")

	s.node.MustReceive("x@elsewhere.example", "bob@"+domain, "fresh", "")
	logInWithOld(s.t, s.node.At("imap"), "bob").Want("STATUS "+strings.ReplaceAll(s.old.prefix, ".", "/")+"Work/Fresh (MESSAGES)", "MESSAGES 1")

	logInWithOld(s.t, s.node.At("imap"), "cat").Want("STATUS "+strings.ReplaceAll(s.old.prefix, ".", "/")+"Junk (MESSAGES)", "MESSAGES 0")

	dan := logInWithOld(s.t, s.node.At("imap"), "dan")
	dan.Want(`SELECT "Other Users/info@`+domain+`/INBOX"`, "* 4 EXISTS")
	dan.Want(`EXAMINE "Other Users/public@`+domain+`/Public/Notices"`, "* 1 EXISTS")
	if list := string(dan.Command(`LIST "" *`)); strings.Contains(list, "Private") || strings.Contains(list, "shared/") {
		s.t.Errorf("Dan sees too much: %s", list)
	}

	s.sendAsSharedAddress()

	dan = harness.DialRaw(s.t, s.node.At("imap"))
	dan.Want("CAPABILITY", "AUTH=SCRAM-SHA-256") // everybody has logged in
	dan.Close()

	s.run(fmt.Sprintf("trivet import imap imap://%s --mirror --accounts old/accounts.txt --password-stdin < secret", s.source.address),
		"complete; only added messages", "messages are only here")
	s.synchronize()
}

// sendAsSharedAddress shows that only the page's own command lets Dan send as info@.
func (s *switching) sendAsSharedAddress() {
	send := s.localize(`printf 'From: info@example.org\r\n\r\ntext\r\n' | curl -sSv --mail-from info@example.org --mail-rcpt eve@example.org -T - `) +
		"-u dan:" + oldPassword("dan") + " smtp://" + s.node.At("submission")
	s.fails(send, "may not send as")

	grant := regexp.MustCompile("trivet account access add [^`]* send").FindString(string(harness.ReadSwitchGuide(s.t, "../..")))
	s.run(s.localize(grant) + "\n" + send)
}

// goBack moves Ann back, whose mbsync goes on once more.
func (s *switching) goBack() {
	held := s.programs[0].holds()
	want := s.describe(s.node.At("imap"), "ann", "/")

	s.next("old back", "is copied")
	s.next("old use-back")
	s.old.awaitLogin("ann", oldPassword("ann"), true)
	if got := s.describe(s.old.dovecot.Addr, "ann", "."); got != want {
		s.t.Errorf("back on Dovecot, Ann has\n%s\nand had\n%s", got, want)
	}

	s.imap.target.Store(s.old.dovecot.Addr)
	s.programs = s.programs[:1]
	s.synchronize()
	s.expect([][]string{held}, "back on Dovecot")
}

// mailProgram is a client with its settings and its cache.
type mailProgram struct {
	name  string
	sync  func()
	holds func() []string // each message as "FILE SUBJECT", or as "new SUBJECT"
}

func (s *switching) synchronize() {
	for _, p := range s.programs {
		p.sync()
	}
}

// expect checks that the programs hold the same files as before. A message that was fetched again has another.
func (s *switching) expect(held [][]string, when string) {
	s.t.Helper()
	for i, p := range s.programs {
		got := p.holds()
		for j, entry := range got {
			if _, subject, _ := strings.Cut(entry, " "); !slices.Contains(held[i], entry) {
				got[j] = "new " + subject
			}
		}

		slices.Sort(got)
		if want := slices.Sorted(slices.Values(held[i])); !slices.Equal(got, want) || len(got) < 8 {
			s.t.Errorf("%s, %s holds\n%q\nand should hold\n%q", when, p.name, got, want)
		}
	}
}

// maildirHolds lists the messages below a directory, without the letters of their flags.
func maildirHolds(t *testing.T, dir string) (held []string) {
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if part := filepath.Base(filepath.Dir(path)); err != nil || d.IsDir() || part != "cur" && part != "new" {
			return err
		}

		text, err := os.ReadFile(path)
		folder, _ := filepath.Rel(dir, filepath.Dir(filepath.Dir(path)))
		name, _, _ := strings.Cut(d.Name(), ":2,")
		held = append(held, fmt.Sprintf("%s/%s %s", folder, name, subjectLine.FindSubmatch(text)[1]))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return held
}

// mbsync chooses its mechanism itself, and prefers SCRAM.
func (s *switching) mbsync(user string) mailProgram {
	c := harness.NewClient(s.t, "mbsync")
	c.Run("mkdir", "mail")
	rc := c.Write("rc", fmt.Sprintf(`IMAPStore far
Host localhost
Port %s
User %s
Pass %s
SSLType STARTTLS
CertificateFile %s

MaildirStore near
Path %[5]s/mail/
Inbox %[5]s/mail/INBOX
SubFolders Verbatim

Channel all
Far :far:
Near :near:
Patterns * !Public* !shared* !*Doomed "!Other Users*"
Create Both
Expunge Both
SyncState *
`, harness.Port(s.imap.address), user, oldPassword(user), s.old.cert, c.Home))

	return mailProgram{"mbsync", func() { c.Run("mbsync", "-c", rc, "-a") }, func() []string { return maildirHolds(s.t, c.Home+"/mail") }}
}

// offlineimap uses no STARTTLS, in which its library can hang: the thread that reads may take the order to stop
// one response too early.
func (s *switching) offlineimap(user string) mailProgram {
	c := harness.NewClient(s.t, "offlineimap")
	rc := c.Write("rc", fmt.Sprintf(`[general]
accounts = all
metadata = %[1]s/meta
[Account all]
localrepository = near
remoterepository = far
[Repository near]
type = Maildir
localfolders = %[1]s/mail
[Repository far]
type = IMAP
remotehost = localhost
remoteport = %s
remoteuser = %s@%s
remotepass = %s
ssl = no
starttls = no
folderfilter = lambda name: not name.startswith(('Public', 'shared', 'Other Users')) and 'Doomed' not in name
`, c.Home, harness.Port(s.imap.address), user, domain, oldPassword(user)))

	return mailProgram{"offlineimap", func() { c.Run("offlineimap", "-c", rc, "-o", "-1", "-u", "basic") },
		func() []string { return maildirHolds(s.t, c.Home+"/mail") }}
}

// fetchmail uses POP3, and leaves the mail on the server.
func (s *switching) fetchmail(user string) mailProgram {
	c := harness.NewClient(s.t, "fetchmail")
	c.Write("fetchmailrc", fmt.Sprintf(`poll localhost protocol pop3 port %s uidl user %q password %q keep
		sslproto tls1.2+ sslcertfile %q mda "cat >>mail"`, harness.Port(s.pop3.address), user, oldPassword(user), s.old.cert))

	sync := func() { c.Run("sh", "-c", "fetchmail --pidfile pid || [ $? = 1 ]") } // 1: no new mail
	return mailProgram{"fetchmail", sync, func() (held []string) {
		for i, m := range subjectLine.FindAllSubmatch(c.Run("cat", "mail"), -1) {
			held = append(held, fmt.Sprintf("%d %s", i, m[1]))
		}
		return held
	}}
}
