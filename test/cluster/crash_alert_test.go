package cluster

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// crashFinding is how doctor begins to describe crashes.
const crashFinding = "runs that did not end in order within a day: "

func doctorSays(n *harness.Node, text string) bool {
	out, _ := n.Try("", "doctor", "--offline")
	return strings.Contains(string(out), text)
}

func (a *alertee) crashAlerts() (count int) {
	for _, p := range a.posted() {
		if strings.HasPrefix(p.Topic, "crash/") {
			count++
		}
	}
	return count
}

// The node never lives for a round of checks.
func TestCrashesAreToldOnceADay(t *testing.T) {
	t.Parallel()
	a, n := newAlertee(t), harness.SetUp(t, t.TempDir())
	clock := filepath.Join(t.TempDir(), "clock")
	n.Env, n.Flags = append(a.env, "TRIVET_CLOCK_FILE="+clock), a.flags
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(a.url+"/s3cret", "alert", "set", "--webhook", "-", "--mail", "me@pager.example", "--mail", "admin@"+domain)

	n.Stop()
	n.Start()
	if doctorSays(n, crashFinding) {
		t.Fatal("an orderly restart counts as a crash")
	}

	crashAndExpect := func(crashes string, alerts int) {
		t.Helper()
		n.Kill()
		n.Start()
		n.Wait("sending the alert", func() bool { return a.crashAlerts() >= alerts && len(a.mailbox.Got()) >= alerts })
		alertsSettled(n)

		if !doctorSays(n, crashFinding+crashes) {
			t.Errorf("doctor does not count %s crashes", crashes)
		}
		n.Stop() // so that the ledger is saved
		n.Start()

		inbox := int(n.MailboxSize("admin", "INBOX"))
		if a.crashAlerts() != alerts || len(a.mailbox.Got()) != alerts || inbox != alerts {
			t.Errorf("after %s crashes: %d posts, %d mails outside and %d inside, want %d of each",
				crashes, a.crashAlerts(), len(a.mailbox.Got()), inbox, alerts)
		}
	}
	crashAndExpect("1", 1)
	crashAndExpect("2", 1)

	harness.Office{Node: n}.Must(os.WriteFile(clock, []byte("25h"), 0o600))
	if doctorSays(n, crashFinding) {
		t.Error("yesterday's crashes still count")
	}
	crashAndExpect("1", 2)
}

func TestCopyOfARunningNodeHasNotCrashed(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	n.Kill()

	copied := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "copy"), Listen: n.Listen}
	if out, err := need.Command(t, "cp", "-a", n.Data, copied.Data).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	copied.Start()
	t.Cleanup(copied.Stop)

	if !doctorSays(copied, "copied data directory") || doctorSays(copied, crashFinding) {
		t.Error("doctor must call it a copy, and know of no crash")
	}
}

func TestCrashOfAMemberIsToldOnce(t *testing.T) {
	t.Parallel()
	a := newAlertee(t)
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: a.flags, Env: func(int) []string { return a.env }})
	c.Nodes[0].Command(a.url+"/s3cret", "alert", "set", "--webhook", "-", "--mail", "me@pager.example")
	c.Agree()

	victim := c.Nodes[2]
	victim.Kill()
	victim.Start()
	victim.Wait("sending the alert", func() bool { return a.crashAlerts() > 0 })
	alertsSettled(victim)

	c.Nodes[0].Command("", "alert", "set", "--every", "100ms")
	a.hears(c.Nodes[0], "warn", "backup") // rounds have passed
	if !doctorSays(c.Nodes[0], crashFinding+"1") || a.crashAlerts() != 1 {
		t.Errorf("got %d alerts, want one, and a finding on the other nodes", a.crashAlerts())
	}
}

// manager mocks systemd's notification socket.
type manager struct {
	mu   sync.Mutex
	told []string
}

func startManager(t *testing.T, path string) *manager {
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })

	m := &manager{}
	go func() {
		for text := make([]byte, 256); ; {
			size, err := socket.Read(text)
			if err != nil {
				return
			}
			m.mu.Lock()
			m.told = append(m.told, string(text[:size]))
			m.mu.Unlock()
		}
	}()
	return m
}

func (m *manager) heard() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.told)
}

// awaitResets waits until the watchdog has been reset three more times.
func (m *manager) awaitResets(n *harness.Node) {
	n.T.Helper()
	before := len(m.heard())
	n.Wait("resetting the watchdog", func() bool {
		return strings.Count(strings.Join(m.heard()[before:], " "), "WATCHDOG=1") >= 3
	})
}

// watched restarts a node under a mock of systemd, with a limit of three seconds.
func watched(t *testing.T, n *harness.Node, env ...string) *manager {
	path := filepath.Join(t.TempDir(), "notify")
	m := startManager(t, path)
	n.Stop()
	n.Env = append(env, "NOTIFY_SOCKET="+path, "WATCHDOG_USEC=3000000")
	n.Launch()

	m.awaitResets(n)
	if got, want := m.heard()[:2], []string{"READY=1", "WATCHDOG_USEC=3000000"}; !slices.Equal(got, want) {
		t.Errorf("systemd was first told %q, want %q", got, want)
	}
	return m
}

func TestMissingQuorumIsNoHang(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 2)
	n := c.Nodes[0]
	m := watched(t, n)

	c.Nodes[1].Kill()
	n.Wait("without a quorum", func() bool { return !n.Ready() })
	m.awaitResets(n)
}

// An unfinished message keeps the node from exiting. One that exits at once need not disarm the watchdog.
func TestSlowStopIsNoHang(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	n.Flags = append(n.Flags, "--shutdown-timeout=4m")
	m := watched(t, n)

	must := harness.Office{Node: n}.Must
	sender, err := harness.DialSMTP(n.At("smtp"))
	must(err)
	defer sender.Close()
	must(sender.Cmd(250, "MAIL FROM:<sender@elsewhere.example>"))
	must(sender.Cmd(250, "RCPT TO:<admin@%s>", domain))
	must(sender.Cmd(354, "DATA"))

	n.Signal(syscall.SIGTERM)
	n.Wait("disarming the watchdog", func() bool { return slices.Contains(m.heard(), "WATCHDOG_USEC=0") })
	must(sender.Cmd(250, "From: <sender@elsewhere.example>\r\nSubject: Late\r\n\r\nJust in time.\r\n."))
}

func TestBlockedDiskIsNoHang(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	m := watched(t, n, "TRIVET_FAILPOINT=storage.annotate=pause:1h")
	defer n.Kill()

	session := n.RawIMAP("admin")
	go session.Conn.Write([]byte("a SETMETADATA INBOX (/private/comment \"x\")\r\n"))
	n.Wait("blocked by its disk", func() bool { return !n.Ready() })
	m.awaitResets(n)
}
