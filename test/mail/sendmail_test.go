package mail

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// machine is a node, with a link to its binary that is called sendmail.
type machine struct {
	harness.Office
	dir string
}

func newMachine(n *harness.Node) machine {
	m := machine{harness.Office{Node: n}, n.T.TempDir()}
	m.Must(os.Symlink(n.Program(), filepath.Join(m.dir, "sendmail")))
	return m
}

func (m machine) command(script string) *exec.Cmd {
	cmd := need.Command(m.T, "sh", "-ec", script)
	cmd.Dir = m.dir
	cmd.Env = append(os.Environ(), "TRIVET_DATA="+m.Data, "HOME="+m.dir)
	return cmd
}

// shell runs a script, and checks its exit status and its output.
func (m machine) shell(script string, status int, says ...string) {
	m.T.Helper()
	cmd := m.command(script)
	out, _ := cmd.CombinedOutput()
	m.Has(fmt.Sprintf("status %d. %s", cmd.ProcessState.ExitCode(), out), append(says, fmt.Sprintf("status %d.", status))...)
}

func TestProgramsDeliverThroughSendmail(t *testing.T) {
	t.Parallel()
	need.Root(t)
	for _, program := range []string{"php", "git", "mail.mailutils", "cron", "unshare"} {
		need.Program(t, program)
	}
	const admin, ann = "admin@" + harness.Domain, "ann@" + harness.Domain
	c := harness.NewCluster(t, 3, "ann")
	m, reader := newMachine(c.Nodes[1]), c.Nodes[2]

	m.shell(`echo degraded | mail.mailutils -E "set sendmail=sendmail://$PWD/sendmail" -s RAID root`, 0)
	m.Has(reader.Arrives(admin, "Subject: RAID", "degraded"), "!Reply-To")

	m.shell(`php -d "sendmail_path=$PWD/sendmail -t -i" -r 'exit((int)!mail("`+ann+`", "Order", "one\n.\ntwo", "Bcc: root"));'`, 0)
	m.Has(reader.Arrives(ann, "Subject: Order"), "one\r\n.\r\ntwo", "!Bcc")
	reader.Arrives(admin, "Subject: Order")

	m.shell(`git init -q; git config user.name Pat; git config user.email pat@example.net; echo x > x; git add x; git commit -qm 'Add x'
		git send-email --confirm=never --suppress-cc=all --sendmail-cmd="$PWD/sendmail" --to `+ann+` -1`, 0, "pat@example.net in Reply-To")
	reader.Arrives(ann, "[PATCH] Add x", "+x")

	// Cron has fixed paths, so it gets its own mounts.
	cron := m.command(`cp "$(command -v cron)" .; exec unshare --mount sh -ec '
		for dir in /run /etc/cron.d /var/spool/cron/crontabs /var/lib /usr/sbin; do mount -t tmpfs -o mode=755 none $dir; done
		mount --bind /dev/null /etc/crontab
		ln -s "$TRIVET_DATA" /var/lib/trivet; ln -s "$PWD/sendmail" /usr/sbin/sendmail
		umask 022; echo "@reboot root expr 6000 + 7" > /etc/cron.d/job; exec ./cron -f'`)
	cron.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	m.Must(cron.Start())
	t.Cleanup(func() { cron.Process.Kill(); cron.Wait() })
	reader.Arrives(admin, `From: "Cron Daemon" <root@`, "\r\n6007\r\n")
}

func TestSendmailIsNotLoggedIn(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	outside := w.Sink("far.example")
	m := newMachine(w.Appliance("a.example", "ann", "bob"))
	m.Run("group add board@a.example ann@a.example admin@a.example --senders members")

	m.shell(`printf 'From: Ann <ann@a.example>\nSubject: pay\n' | ./sendmail -f ann@a.example bob`, 0, "sent as")
	m.Has(m.Arrives("bob@a.example", "Subject: pay"), `From: "Ann via `, "Return-Path: <postmaster@a.example>")
	m.shell(`printf 'From: Shop <shop@far.example>\nReply-To: pat@far.example\nSubject: order\n' | ./sendmail bob`, 0, "not as")
	m.Has(m.Arrives("bob@a.example", "Subject: order"), "Reply-To: pat@far.example\r\n", `X-Original-From: "Shop" <shop@far.example>`)
	m.shell(`echo lost | ./sendmail -f ann@a.example board@a.example`, 77)
	m.Has(strings.Join(m.InboxOf("ann@a.example"), ""), "!lost")
	m.shell(`echo lost | ./sendmail pat@far.example`, 77, "sendmail-outside")

	m.shell(fmt.Sprintf(`%q policy set sendmail-outside "$(id -un)"; echo receipt | ./sendmail -f shop@a.example pat@far.example`, m.Program()), 0)
	m.Wait("sent outside", func() bool { return len(outside.Got()) == 1 })
	m.Has(outside.Got()[0].Data, "d=a.example", "From: <shop@a.example>", "\n\r\nreceipt")

	m.Run("account set bob@a.example --admin")
	m.Run("account offboard admin@a.example ann@a.example --no-forward")
	m.Run("account rename bob@a.example rob@a.example")
	m.shell(`echo nightly | ./sendmail root@a.example`, 0)
	m.Arrives("rob@a.example", "nightly")

	m.shell(`echo lost | ./sendmail --data "$PWD" root`, 75, "not sent")
}

func TestSendmailDeliversDespiteRefusals(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	m := newMachine(w.Appliance("a.example", "ann", "bob"))
	m.Run("group add board@a.example ann@a.example --senders members")

	for _, refused := range []string{"kim@a.example", "pat@far.example", "board@a.example"} {
		name, _, _ := strings.Cut(refused, "@")
		m.shell(fmt.Sprintf(`printf 'To: root, bob\nSubject: job %s\n\nfailed\n' | ./sendmail bob %s`, name, refused), 0, refused)
		m.Arrives("bob@a.example", "Subject: job "+name, "To: root@a.example,", " bob@a.example")
		m.Arrives("admin@a.example", "Subject: Undelivered: job "+name, "Final-Recipient: rfc822; "+refused)
		m.Run("trace "+refused, `"state":"bounced"`)
	}

	m.shell(`printf 'Subject: alone\n\nthe output\n' | ./sendmail kim@a.example`, 67, "to nobody")
	m.Arrives("admin@a.example", "Subject: Undelivered: alone", "the output")

	m.Run("policy set max-message-size 1MiB")
	m.shell(`(echo 'Subject: verbose'; echo; seq 300000) | ./sendmail bob`, 65, "to nobody")
	m.Arrives("admin@a.example", "Subject: Undelivered: verbose", "5.3.4")

	m.shell(`printf 'From: wordpress@a.example\nReply-To: vi@client.example\nSubject: form\n' | ./sendmail bob`, 0, "not as wordpress@")
	m.Arrives("bob@a.example", "Subject: form", "Reply-To: vi@client.example\r\n")
}

// The scripts of Debian's packages call newaliases, also while the node is down.
func TestNewaliasesSucceedsAndSaysThatNothingChanges(t *testing.T) {
	t.Parallel()
	m := newMachine(&harness.Node{T: t, Data: t.TempDir()})
	for _, call := range []string{"ln -s sendmail newaliases; ./newaliases", "./sendmail -bi", "./sendmail -I"} {
		m.shell(call, 0, "does not read /etc/aliases")
	}
}
