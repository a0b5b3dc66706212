package compat

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"io/fs"
	"log"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// TestKilledClustersOpen starts the killed clusters with today's binary. The cases of a release share its ports.
func TestKilledClustersOpen(t *testing.T) {
	t.Parallel()
	for _, commit := range killedCommits {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			for _, test := range []struct {
				name string
				run  func(*testing.T, release)
			}{
				{"all nodes start", allNodesStart},
				{"a member starts late", memberStartsLate},
				{"a member is removed", memberIsRemoved},
				{"a majority is lost", majorityIsLost},
				{"the disks are nearly full", disksAreNearlyFull},
				{"the disks are full", disksAreFull},
				{"no byte is free", noByteIsFree},
				{"a member runs the old release", memberRunsOldRelease},
			} {
				t.Run(test.name, func(t *testing.T) { test.run(t, releaseOf(commit)) })
			}

			if commit != killedCommits[0] { // the first release could not tell a copy
				t.Run("copies lack a member", func(t *testing.T) { copiesLackAMember(t, releaseOf(commit)) })
			}
		})
	}
}

func launch(nodes ...*harness.Node) {
	for _, n := range nodes {
		n.Launch()
	}
}

// awaitStatus waits until the status of a node has a text.
func awaitStatus(n *harness.Node, text string) {
	n.T.Helper()
	n.Wait("saying "+text, func() bool {
		out, _ := n.Try("", "cluster", "status") // it fails until the node runs
		return strings.Contains(string(out), text)
	})
}

// idAt returns the ID of the member at the address of another node.
func idAt(n, other *harness.Node) string {
	n.T.Helper()
	status, err := n.Status()
	for _, member := range status.Nodes {
		if member.Address == other.Listen["cluster"] {
			return member.ID
		}
	}

	n.T.Fatalf("no member is at %s: %+v, %v", other.Listen["cluster"], status, err)
	return ""
}

// wantHeld fails the test unless a node serves nobody, and gives the reason to a command.
func wantHeld(t *testing.T, n *harness.Node, reason string) {
	t.Helper()
	awaitStatus(n, reason)
	harness.Office{Node: n}.Refuses("domain add new.test", reason)

	for _, listener := range []string{"smtp", "imap"} {
		conn, err := harness.Dial(n.At(listener), patience)
		if err != nil {
			t.Fatal(err)
		}
		conn.SetDeadline(time.Now().Add(patience))
		if greeting, err := io.ReadAll(conn); len(greeting) > 0 || err != nil {
			t.Errorf("%s answers %q, %v; want the connection closed", listener, greeting, err)
		}
		conn.Close()
	}

	for path, want := range map[string]int{"/healthz": 200, "/readyz": 503, "/login": 503} {
		if status, body := n.Asks(path); status != want {
			t.Errorf("%s: status %d, %q; want %d", path, status, body, want)
		}
	}
}

func allNodesStart(t *testing.T, r release) {
	c := r.unpackKilled(t, false)
	launch(c.Nodes...)
	wantKilledContents(t, c.Nodes...)
}

func memberStartsLate(t *testing.T, r release) {
	c := r.unpackKilled(t, false)
	late, others := c.Nodes[0], c.Nodes[1:]
	launch(others...)

	missing := late.Listen["cluster"] + " does not answer"
	for _, n := range others {
		wantHeld(t, n, missing)
	}

	backups := t.TempDir()
	others[0].Command("", "backup", backups)
	others[0].Verify()

	others[1].Stop()
	if log := others[1].Last(1 << 20); !strings.Contains(log, missing) {
		t.Errorf("the log lacks %q:\n%s", missing, log)
	}
	others[1].Launch()
	awaitStatus(others[1], missing)

	late.Launch()
	wantKilledContents(t, c.Nodes...)

	restored := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t), Env: late.Env}
	restored.Flags = []string{"--listen", restored.ListenFlag()}
	restored.Command("", "restore", backups, "--test")
	restored.Start()
	defer restored.Stop()
	restored.CheckInbox("ann", killedMails())
}

// removeWhenLed removes a member as soon as the others have a leader.
func removeWhenLed(n, lost *harness.Node) {
	n.T.Helper()
	id := idAt(n, lost)
	awaitStatus(n, fmt.Sprintf("run 'trivet cluster remove %s'\"", id)) // a problem of the log would follow
	n.Command("", "cluster", "remove", id)
}

func memberIsRemoved(t *testing.T, r release) {
	c := r.unpackKilled(t, false)
	lost, others := c.Nodes[1], []*harness.Node{c.Nodes[0], c.Nodes[2]}
	launch(others...)

	wantHeld(t, others[1], "does not answer")
	removeWhenLed(others[1], lost)
	wantKilledContents(t, others...)
}

func majorityIsLost(t *testing.T, r release) {
	survivor := r.unpackKilled(t, false).Nodes[1]
	survivor.Launch()
	wantHeld(t, survivor, "trivet cluster recover")

	survivor.Stop()
	survivor.Command("", "cluster", "recover", "--yes-the-other-nodes-are-lost")
	survivor.Launch()
	wantKilledContents(t, survivor)
}

// copiesLackAMember starts copies of two nodes. They must advance their UIDs before they serve, although the level is
// raised only after they have elected a leader.
func copiesLackAMember(t *testing.T, r release) {
	c := r.unpackKilled(t, true)
	lost, others := c.Nodes[2], c.Nodes[:2]
	launch(others...)

	wantHeld(t, others[0], "trust-copy")
	others[0].Command("", "cluster", "trust-copy")
	removeWhenLed(others[0], lost)

	for _, n := range others {
		n.Wait("ready", n.Ready)
		if inbox, _ := n.ReadInbox("ann"); inbox.UIDNext < 1<<20 {
			t.Errorf("UIDNEXT is %d, want it to follow the clock", inbox.UIDNext)
		}
	}
	wantKilledContents(t, others...)

	before, _ := others[0].ReadInbox("ann")
	(&harness.Cluster{T: t, Nodes: others}).Restart(others, func(*harness.Node) {})
	if after, _ := others[0].ReadInbox("ann"); after.UIDNext != before.UIDNext {
		t.Errorf("UIDNEXT after a restart is %d, want %d", after.UIDNext, before.UIDNext)
	}
}

// gateReserve is the disk-reserve of nodes on small disks, a quarter of which no change may use.
const gateReserve = 64 << 20

// startOnFullDisks starts the killed cluster with some bytes free for each node, and returns the files that take the rest.
func startOnFullDisks(t *testing.T, r release, free int64) (c *harness.Cluster, ballast []string) {
	disks := harness.SmallDisks(t, 3, "400m")
	c = r.unpackKilled(t, false, disks...)
	for i, n := range c.Nodes {
		ballast = append(ballast, harness.FillDisk(t, disks[i], 0))
		shrink(t, ballast[i], free)
		n.Flags = append(n.Flags, "--disk-reserve", fmt.Sprint(gateReserve))
	}

	launch(c.Nodes...)
	return c, ballast
}

func shrink(t *testing.T, file string, by int64) {
	info, err := os.Stat(file)
	if err == nil {
		err = os.Truncate(file, info.Size()-by)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func removeAll(t *testing.T, files []string) {
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
}

// disksAreNearlyFull lets users read and delete mail, which needs the raise.
func disksAreNearlyFull(t *testing.T, r release) {
	c, ballast := startOnFullDisks(t, r, gateReserve*3/4)
	for _, n := range c.Nodes {
		n.Wait("ready", n.Ready)
		awaitStatus(n, `"no_mail"`)
		n.CheckInbox("ann", killedMails())
	}

	removeAll(t, ballast)
	awaitRoom(c)
	wantKilledContents(t, c.Nodes...)
}

func disksAreFull(t *testing.T, r release) {
	c, ballast := startOnFullDisks(t, r, gateReserve/5)
	wantHeld(t, c.Nodes[0], "is full: free some space")

	removeAll(t, ballast)
	awaitRoom(c)
	wantKilledContents(t, c.Nodes...)
}

// noByteIsFree fails the migration.
func noByteIsFree(t *testing.T, r release) {
	c, ballast := startOnFullDisks(t, r, 0)
	for _, n := range c.Nodes {
		n.Wait("gone", n.Gone)
		harness.Office{Node: n}.Has(n.Tail(), "is full: free some space there, and start the node again")
	}

	removeAll(t, ballast)
	launch(c.Nodes...)
	wantKilledContents(t, c.Nodes...)
}

func awaitRoom(c *harness.Cluster) {
	for _, n := range c.Nodes {
		n.Wait("able to make a change", func() bool {
			_, err := n.Try("", "account", "set", "ann@"+domain, "--name", "Ann")
			return err == nil
		})
	}
}

// memberRunsOldRelease has a stand-in answer for n1 as the release did. TestOldMembersRun has the real binaries.
func memberRunsOldRelease(t *testing.T, r release) {
	c := r.unpackKilled(t, false)
	old, upgraded := c.Nodes[0], c.Nodes[1]
	stop := answerAsOldRelease(t, old)
	wantRefusedStart(t, upgraded, old.Listen["cluster"]+" runs 0.6.0")

	stop()
	upgraded.Launch()
	awaitStatus(upgraded, "does not answer")
	upgraded.Stop()

	// Its files are migrated now, so it must stay for its vote.
	stop = answerAsOldRelease(t, old)
	upgraded.Launch()
	awaitStatus(upgraded, "runs 0.6.0 of level 19: stop it")

	stop()
	launch(old, c.Nodes[2])
	wantKilledContents(t, c.Nodes...)
}

// answerAsOldRelease answers requests for a report on the cluster port of a stopped node, until stop is called.
func answerAsOldRelease(t *testing.T, n *harness.Node) (stop func()) {
	certificate, err := tls.LoadX509KeyPair(filepath.Join(n.Data, "cluster", "node.crt"), filepath.Join(n.Data, "cluster", "node.key"))
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", n.Listen["cluster"], &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{"h2"}})
	if err != nil {
		t.Fatal(err)
	}

	mux := http.NewServeMux()
	mux.HandleFunc("POST /raft/report", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"Version":"0.6.0","Level":19}`)
	})

	server := &http.Server{Handler: mux, ErrorLog: log.New(io.Discard, "", 0)}
	go server.Serve(l)

	stop = func() { server.Close(); l.Close() }
	t.Cleanup(stop)
	return stop
}

// wantRefusedStart fails the test unless today's binary exits for a reason, says what to do, and changes no file.
func wantRefusedStart(t *testing.T, n *harness.Node, reason string) {
	t.Helper()
	before := digests(t, n.Data)
	n.Launch()
	n.Wait("gone", n.Gone)

	harness.Office{Node: n}.Has(n.Tail(), reason, "Stop all nodes", "to 0.7.0 first")
	if status := n.Process.ProcessState.ExitCode(); status != 1 {
		t.Errorf("exit status %d, want 1", status)
	}

	verify := n.Exec(t.Context(), "verify", "--data", n.Data)
	verify.Env = append(verify.Environ(), n.Env...)
	out, _ := verify.CombinedOutput()
	harness.Office{Node: n}.Has(string(out), reason)

	if after := digests(t, n.Data); !maps.Equal(before, after) {
		t.Errorf("the files were %v, and are %v", before, after)
	}
}

// digests returns a hash of each file below dir, except the lock, which names the last process.
func digests(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || entry.Name() == "lock" {
			return err
		}

		data, err := os.ReadFile(path)
		all[path] = fmt.Sprintf("%.4x", sha256.Sum256(data))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
