package cluster

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// sickCase names the nodes of a ward by their part in a trouble.
type sickCase struct {
	*ward
	sick, peer, third *harness.Node
}

var troubles = map[string]func(sickCase){
	"slow disk":                      sickCase.slowDisk,
	"hung disk":                      sickCase.hungDisk,
	"full disk":                      sickCase.fullDisk,
	"read-only disk":                 sickCase.readOnlyDisk,
	"no DNS":                         sickCase.noDNS,
	"no outgoing connections":        sickCase.noConnections,
	"one-way partition":              sickCase.oneWay,
	"copy":                           func(c sickCase) { c.putBackAlone(c.copyFiles()) },
	"snapshot":                       func(c sickCase) { c.putBackAlone(c.takeSnapshot()) },
	"copy beside a lagging peer":     sickCase.copyBesideLaggard,
	"snapshot beside a lagging peer": sickCase.snapshotBesideLaggard,
}

// TestSickNode gives each trouble to each node. Without `make sick` it runs a few of these cases.
func TestSickNode(t *testing.T) {
	t.Parallel()
	few := []string{"slow disk/leader", "no outgoing connections/first", "copy beside a lagging peer/first",
		"snapshot beside a lagging peer/last"}

	for _, trouble := range slices.Sorted(maps.Keys(troubles)) {
		for _, role := range []string{"leader", "first", "last"} {
			if name := trouble + "/" + role; need.IsLong() || slices.Contains(few, name) {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					troubles[trouble](newSickCase(t, role))
				})
			}
		}
	}
}

// newSickCase starts a ward. A sick leader also has the first name, and the peer leads a sick follower.
func newSickCase(t *testing.T, role string) sickCase {
	w := newWard(t)
	nodes := w.byName()
	if role == "last" {
		slices.Reverse(nodes)
	}

	c := sickCase{w, nodes[0], nodes[1], nodes[2]}
	if role == "leader" {
		w.HandOver(c.sick)
	} else {
		w.HandOver(c.peer)
	}

	t.Cleanup(func() { t.Logf("%s was sick. Alerts:\n%s", c.host(c.sick), strings.Join(w.outsideAlerts(), "\n")) })
	w.startLoad()
	return c
}

// endure waits for the alert and for writes, cures the trouble, and checks that the bystanders were not blamed.
func (c sickCase) endure(cure func(), bystanders []*harness.Node, alert ...string) {
	c.t.Helper()
	c.awaitAlert(c.third, alert...)
	c.awaitWrites(c.third)
	cure()
	c.discharge()

	all := append(insideAlerts(c.third), c.outsideAlerts()...)
	for _, n := range bystanders {
		for _, blame := range []string{"does not answer", "cannot connect", "it is slow"} {
			if anySays(all, c.host(n)+" (", blame) {
				c.t.Errorf("an alert says of the healthy node %s: %s", c.host(n), blame)
			}
		}
	}
}

func (c sickCase) others() []*harness.Node { return []*harness.Node{c.peer, c.third} }

// discharge checks that all nodes serve again, and have every acknowledged write.
func (c sickCase) discharge() {
	c.t.Helper()
	c.awaitWrites(c.third)
	c.stopLoad()
	c.Agree()
	for _, n := range c.Nodes {
		c.checkLedger(n, "shop")
	}
}

// tamper injects a fault into system calls of a node, until cure is called.
func (w *ward) tamper(n *harness.Node, calls, fault string) (cure func()) {
	strace := need.Command(w.t, "strace", "-f", "-o", os.DevNull, "-e", "trace="+calls, "-e", "inject="+calls+":"+fault,
		"-p", strconv.Itoa(n.Process.Process.Pid))
	w.must(strace.Start())

	cure = sync.OnceFunc(func() {
		strace.Process.Signal(unix.SIGTERM)
		strace.Wait()
	})
	w.t.Cleanup(cure)
	return cure
}

func (w *ward) slowDown(n *harness.Node) (cure func()) {
	return w.tamper(n, "fsync,fdatasync", "delay_exit=250ms")
}

// drop discards the packets of the sick node that match the selectors of ip-rule(8), until cure is called.
func (c sickCase) drop(selectors ...string) (cure func()) {
	change := func(verb string) {
		for _, s := range selectors {
			c.net.Must(fmt.Sprintf("-n %s rule %s %s blackhole", c.sick.Netns, verb, s))
		}
	}
	change("add")
	return func() { change("del") }
}

func (c sickCase) slowDisk() {
	cure := c.slowDown(c.sick)
	c.third.Wait("led by a faster node", func() bool { return c.Leader() != c.sick })
	c.endure(cure, c.others(), "disk of "+c.host(c.sick), "it is slow")
}

func (c sickCase) hungDisk() {
	c.endure(c.tamper(c.sick, "fsync,fdatasync", "delay_exit=900s"), c.others(),
		"node "+c.host(c.sick), "a disk write has been blocked")
}

func (c sickCase) readOnlyDisk() {
	c.endure(c.tamper(c.sick, "pwrite64,ftruncate,fallocate,renameat", "error=EROFS"), c.others(),
		"node "+c.host(c.sick), "read-only file system")
}

func (c sickCase) fullDisk() {
	disk := filepath.Dir(c.sick.Data)
	resize := func(size int64) { c.must(unix.Mount("", disk, "", unix.MS_REMOUNT, fmt.Sprint("size=", size))) }

	resize(harness.DiskUse(disk) + 16<<20)
	harness.FillDisk(c.t, disk, 0)
	c.endure(func() { resize(2 << 30) }, c.others(), "disk of "+c.host(c.sick), "no mail is accepted")
}

func (c sickCase) noDNS() {
	c.endure(c.drop("dport 53"), c.others(), "resolver on node "+c.host(c.sick), "no answer from the DNS")
}

func (c sickCase) noConnections() {
	c.endure(c.drop("dport 7000", "dport 25"), c.others(), "node "+c.host(c.sick), c.host(c.sick)+" cannot connect to")
}

func (c sickCase) oneWay() {
	c.endure(c.drop("dport 7000 to "+c.net.Addr(c.place(c.peer))), []*harness.Node{c.third},
		c.host(c.sick)+" cannot connect to "+c.host(c.peer))
}

// copyFiles returns a copy of the sick node's directory. The node keeps its role.
func (c sickCase) copyFiles() (dir string) {
	leader := c.Leader()
	dir = c.sick.Data + ".old"
	c.sick.Stop()
	c.must(os.CopyFS(dir, os.DirFS(c.sick.Data)))
	c.sick.Start()

	c.stopLoad()
	c.HandOver(leader)
	c.startLoad()
	return dir
}

// takeSnapshot is like copyFiles, but the result has no sign of being a copy.
func (c sickCase) takeSnapshot() (dir string) {
	dir = c.copyFiles()
	c.must(os.Remove(filepath.Join(dir, "stamp")))
	return dir
}

func (c sickCase) putBackAlone(old string) {
	c.sick.Kill()
	c.sick.Data = old
	c.sick.Start()
	c.discharge()
}

// putBackBesideLaggard leaves the stopped peer as the only node with some acknowledged writes.
func (c sickCase) putBackBesideLaggard(old string) {
	c.third.Kill()
	c.awaitWrites(c.peer)
	c.peer.Kill()
	c.sick.Kill()

	c.sick.Data = old
	c.sick.Launch()
	c.third.Launch()
}

func (c sickCase) copyBesideLaggard() {
	const wayOut = "trivet cluster trust-copy"
	c.putBackBesideLaggard(c.copyFiles())
	c.sick.Wait("waiting or serving", func() bool { return logs(c.sick, wayOut)() || c.sick.Ready() })
	c.sick.Kill() // the next start finds a stamp of its own
	c.sick.Launch()

	c.third.Wait("waiting or serving", func() bool {
		return anySays(c.outsideAlerts(), "files of "+c.host(c.sick), wayOut) || c.third.Ready()
	})
	for _, n := range []*harness.Node{c.sick, c.third} {
		if status, _ := n.Try("", "cluster", "status"); !strings.Contains(string(status), wayOut) {
			c.t.Errorf("the status lacks the way out: %s", status)
		}
	}

	c.peer.Start()
	c.discharge()
}

func (c sickCase) snapshotBesideLaggard() {
	c.putBackBesideLaggard(c.takeSnapshot())
	c.rescueFromPeer()
}

// rescueFromPeer starts the peer once the others have gone on without its writes, and follows the alert.
func (c sickCase) rescueFromPeer() {
	c.awaitWrites(c.third)
	c.peer.Launch()
	c.awaitAlert(c.third, "node "+c.host(c.peer), "history conflicts", "trivet backup")
	c.awaitWrites(c.third)
	c.stopLoad()

	c.peer.Wait("listening", logs(c.peer, `"msg":"ready"`))
	if _, err := c.peer.SQL("SELECT 1"); err == nil || c.peer.Ready() || c.peer.IMAPOpens("ann@"+domain, password) {
		c.t.Error("the node with the other history still serves")
	}

	saved, healthy := c.t.TempDir(), harness.Office{Node: c.third}
	c.peer.Command("", "backup", saved)
	harness.Office{Node: c.peer}.Refuses("backup "+saved, "choose a new directory")
	healthy.Run("restore " + saved + " --account ann@" + domain + " --missing")
	healthy.Run("restore " + saved + " --database shop --as rescued")
	healthy.Run("cluster remove " + c.host(c.peer))
	c.checkLedger(c.third, "shop", "rescued")
}

func TestTrustedCopy(t *testing.T) {
	t.Parallel()
	c := newSickCase(t, "first")
	harness.Office{Node: c.sick}.Refuses("cluster trust-copy", "no node with copied")

	c.putBackBesideLaggard(c.copyFiles())
	c.third.Wait("trusting the copy", func() bool {
		_, err := c.third.Try("", "cluster", "trust-copy")
		return err == nil
	})
	c.rescueFromPeer()
}

func TestEquallySlowNodesKeepTheirLeader(t *testing.T) {
	t.Parallel()
	c := newSickCase(t, "leader")
	for _, n := range append(c.others(), c.sick) {
		c.slowDown(n)
	}

	for _, n := range c.Nodes {
		c.awaitAlert(c.third, "disk of "+c.host(n), "it is slow")
	}
	c.awaitWrites(c.third)
	for _, n := range c.Nodes {
		if logs(n, "disk is slow; transferring")() {
			t.Errorf("%s has made way", c.host(n))
		}
	}
}

func TestOverloadAndDrillsStopNoNode(t *testing.T) {
	t.Parallel()
	c := newSickCase(t, "leader")
	c.peer.Command("", "backup", "schedule", t.TempDir(), "--continuous")
	harness.Office{Node: c.peer}.Until("backup schedule", `"restorable":{"from"`)

	for _, n := range c.Nodes {
		n.Command("", "backup", "restore-test")

		var cures []func()
		for _, starved := range c.Nodes {
			cures = append(cures, starved.Starve())
		}
		c.awaitWrites(n)
		for _, cure := range cures {
			cure()
		}

		stalled := c.Leader()
		stalled.Signal(unix.SIGSTOP)
		c.awaitWrites(c.Nodes[(c.place(stalled)+1)%3])
		stalled.Signal(unix.SIGCONT)
		c.awaitWrites(stalled)
	}

	c.discharge()
	for _, blame := range []string{"history conflicts", "another cluster", "trust-copy"} {
		if anySays(append(insideAlerts(c.third), c.outsideAlerts()...), blame) {
			t.Errorf("an alert says: %s", blame)
		}
	}
}

func TestTwoClustersAfterARecovery(t *testing.T) {
	t.Parallel()
	c := newSickCase(t, "last")
	for _, n := range c.Nodes {
		n.Kill()
	}
	c.sick.Command("", "cluster", "recover", "--yes-the-other-nodes-are-lost")
	c.sick.Start()
	c.peer.Launch()
	c.third.Start()

	c.awaitAlert(c.third, "node "+c.host(c.sick), "runs in another cluster")
	c.awaitAlert(c.sick, "two clusters", "still runs at "+harness.Subnet)
	for _, n := range c.Nodes {
		n.Wait("still serving", n.Ready)
	}
}
