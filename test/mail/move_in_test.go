package mail

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const firmDomain = "firm.example"

var firmStaff = []string{"ann", "bob", "cyd"}

// firm has a domain on Postfix and Dovecot, which it shares with Trivet.
type firm struct {
	t                *testing.T
	node             *harness.Node
	postfix          *harness.Postfix
	oldSMTP, oldIMAP string
	maildirs         string

	moved sync.Map            // the addresses in Postfix's transport table
	sent  map[string][]string // subjects, by recipient
}

// TestMoveInOneByOne follows the guide to migration, while everybody writes to everybody.
func TestMoveInOneByOne(t *testing.T) {
	t.Parallel()
	f := newFirm(t)
	n := f.node

	set := []string{"route", "set", firmDomain, f.oldSMTP, "--tls", "none"}
	harness.WantAll(t, string(n.Plain(set...)), "no new mail takes the route", "--share")
	wantReply(t, f.hand(outsideAddress, n.At("smtp"), "dan", ""), "No such user")
	_, err := n.Try("", append(set, "--check")...)
	wantReply(t, err, "--share")

	n.Command("", append(set, "--share", "--check")...)
	_, err = n.Try("", append(set, "--share=false")...)
	wantReply(t, err, "the domain is shared")
	n.Command("", "gateway", "add", "127.0.0.1")
	n.Command("", "alias", "add", "all@"+firmDomain, "ann@"+firmDomain, "bob@"+firmDomain, "cyd@"+firmDomain)

	for _, name := range firmStaff {
		f.whileAllWrite(func() {
			n.Command(password, "account", "add", name+"@"+firmDomain, "--password-stdin")
			f.moved.Store(name+"@"+firmDomain, true)
			f.importMail(name)
		})
	}
	f.whileAllWrite(func() {})
	f.wantEverything()

	// Cyd moves back.
	before := len(n.InboxOf("cyd@" + firmDomain))
	f.moved.Delete("cyd@" + firmDomain)
	n.Command("", "forward", "add", "cyd@"+firmDomain, "cyd@"+firmDomain)
	f.whileAllWrite(func() {})
	if got := len(n.InboxOf("cyd@" + firmDomain)); got != before {
		t.Errorf("Cyd has %d messages here after moving back, want %d", got, before)
	}
	f.wantEverything()
	_, err = n.Try("", "route", "remove", firmDomain)
	wantReply(t, err, "has its mailbox there")

	// Neither an unknown address nor a loop causes a bounce.
	wantReply(t, f.hand(outsideAddress, n.At("smtp"), "nobody", ""), "No such user")
	wantReply(t, f.hand("127.0.0.1", n.At("smtp"), "dan", ""), "No such user")
	wantReply(t, f.hand(outsideAddress, n.At("smtp"), "dan", "X-Trivet-Passed-On: dan@"+firmDomain+"\r\n"), "loop")

	// A server that trusts Trivet might relay these.
	for _, name := range []string{"x%far.example", "far.example!x", `"x@far.example"`} {
		wantReply(t, f.hand(outsideAddress, n.At("smtp"), name, ""), "Relaying denied")
	}
}

func newFirm(t *testing.T) *firm {
	need.Root(t)
	need.Program(t, "postfix")
	f := &firm{t: t, oldSMTP: freeport.Addr(t), maildirs: t.TempDir(), sent: map[string][]string{}}
	f.node = harness.NewWorld(t).Appliance(firmDomain)
	f.node.Command("", "spam", "policy", firmDomain, "--filter", "off")

	if err := os.Chmod(f.maildirs, 0o777); err != nil {
		t.Fatal(err)
	}
	f.postfix = harness.RunPostfix(t, f.oldSMTP, "old.example", fmt.Sprintf(`virtual_mailbox_domains = %[1]s
virtual_mailbox_base = %[2]s
virtual_mailbox_maps = inline:{ann@%[1]s=ann/, bob@%[1]s=bob/, cyd@%[1]s=cyd/, dan@%[1]s=dan/}
virtual_uid_maps = static:65534
virtual_gid_maps = static:65534
transport_maps = tcp:%[3]s
default_transport = error
in_flow_delay = 0
`, firmDomain, f.maildirs, f.serveTransports()), "")
	f.oldIMAP, _ = harness.RunDovecot(t, "mail_location = maildir:"+f.maildirs+"/%u")
	return f
}

// serveTransports serves Postfix's transport table, which then changes without a reload.
func (f *firm) serveTransports() string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { l.Close() })

	answer := func(conn net.Conn) {
		defer conn.Close()
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			if _, moved := f.moved.Load(strings.TrimPrefix(lines.Text(), "get ")); moved {
				fmt.Fprintf(conn, "200 smtp:[%s\n", strings.Replace(f.node.At("smtp"), ":", "]:", 1))
			} else {
				fmt.Fprintln(conn, "500 not found")
			}
		}
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go answer(conn)
		}
	}()
	return l.Addr().String()
}

func (f *firm) importMail(name string) {
	f.node.Command("bench", "import", "imap", "imap://"+f.oldIMAP, "--user", name,
		"--account", name+"@"+firmDomain, "--password-stdin")
}

// whileAllWrite does a step amid mail, and waits until that has arrived.
func (f *firm) whileAllWrite(step func()) {
	var writing sync.WaitGroup
	defer writing.Wait() // also if the step fails
	writing.Go(func() {
		for range 3 {
			f.writeRound()
		}
	})
	step()
	writing.Wait()

	f.node.Drained()
	f.postfix.Drain()
}

// writeRound has each user write to each from the user's server, and a customer through both servers.
func (f *firm) writeRound() {
	for _, name := range firmStaff {
		to := name + "@" + firmDomain
		for _, author := range firmStaff {
			from := author + "@" + firmDomain
			text := harness.PlainMessage(from, to, f.newSubject(name))

			if _, moved := f.moved.Load(from); moved {
				_, err := f.node.Submit(from, text, [2]string{}, to)
				wantReply(f.t, err, "")
			} else {
				wantReply(f.t, f.send("127.0.0.1", f.oldSMTP, from, to, string(text)), "")
			}
		}
		wantReply(f.t, f.hand(outsideAddress, f.oldSMTP, name, ""), "")
		wantReply(f.t, f.hand(outsideAddress, f.node.At("smtp"), name, ""), "")
	}
	wantReply(f.t, f.hand(outsideAddress, f.node.At("smtp"), "all", ""), "")
}

func (f *firm) newSubject(to string) string {
	subject := fmt.Sprint(to, len(f.sent[to]))
	f.sent[to] = append(f.sent[to], subject)
	return subject
}

// hand sends a customer's message.
func (f *firm) hand(client, server, name, fields string) error {
	const from = "customer@outside.example"
	to := name + "@" + firmDomain
	return f.send(client, server, from, to, fields+string(harness.PlainMessage(from, to, f.newSubject(name))))
}

func (f *firm) send(client, server, from, to, text string) error {
	session, err := handFrom(f.t, client, server, from, to, text)
	if err != nil {
		return err
	}
	return session.Cmd(221, "QUIT")
}

// wantEverything repeats the imports. Each user must then have each message once.
func (f *firm) wantEverything() {
	f.t.Helper()
	for _, name := range firmStaff {
		f.importMail(name)

		var got []string
		for _, m := range f.node.InboxOf(name + "@" + firmDomain) {
			_, rest, _ := strings.Cut(m, "\r\nSubject: ")
			subject, _, _ := strings.Cut(rest, "\r\n")
			got = append(got, subject)
		}
		want := slices.Concat(f.sent[name], f.sent["all"])
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			f.t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestFullMailboxOnTheOldServer(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	w.Sink("old.example", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			if strings.HasPrefix(line, "RCPT") {
				return "552 5.2.2 private@old.example is full"
			}
			return ""
		}
	})
	n := w.Appliance("home.example")
	n.Command("", "route", "set", "home.example", "mx.old.example:"+w.Port, "--share", "--tls", "none")

	_, err := handFrom(t, outsideAddress, n.At("smtp"), "pat@far.example", "bob@home.example", "")
	harness.WantAll(t, fmt.Sprint(err), "552", "5.2.2 The recipient's server refuses")
}

func TestTakeoutBeyondTheQuota(t *testing.T) {
	t.Parallel()
	const ann = "ann@home.example"
	n := harness.NewWorld(t).Appliance("home.example", "ann")

	file := t.TempDir() + "/takeout.mbox"
	text := "From 1@xxx Fri Jan 01 10:00:00 +0000 2027\nX-GM-THRID: 1\nX-Gmail-Labels: Messages archivés,Ouvert,Clients,Devis\n" +
		"Subject: Devis\n\n" + strings.Repeat("Une ligne\n", 60_000)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	for quota, warns := range map[string]bool{"1MiB": true, "9MiB": false} {
		n.Command("", "account", "set", ann, "--quota", quota)
		out := string(n.Plain("import", "mbox", file, "--account", ann, "--dry-run"))
		if strings.Contains(out, "the quota leaves") != warns || strings.Contains(out, "Messages archiv") {
			t.Errorf("with %s, want a warning (%v) and no folder for Gmail's own label:\n%s", quota, warns, out)
		}
	}
}
