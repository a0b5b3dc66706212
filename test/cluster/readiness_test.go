package cluster

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// examined holds what `trivet doctor --offline --json` says of one thing.
type examined struct{ Check, Status, Found, Advice string }

// quorum returns what doctor says of the nodes; its exit status is 1 when something else is wrong.
func quorum(n *harness.Node) (q examined) {
	n.T.Helper()
	out, err := n.Try("", "doctor", "--offline")
	var exit *exec.ExitError
	var all []examined
	if err != nil && !errors.As(err, &exit) || json.Unmarshal(out, &all) != nil {
		n.T.Fatalf("doctor: %v, %s", err, out)
	}
	for _, f := range all {
		if f.Check == "quorum" {
			q = f
		}
	}
	return q
}

// awaitQuorum waits for a finding on the quorum. The nodes test their links and their leader in the
// background, so the finding lags behind a join or an election.
func awaitQuorum(n *harness.Node, status, found string) (q examined) {
	n.T.Helper()
	n.Wait("finding that "+found, func() bool {
		q = quorum(n)
		return q.Status == status && strings.HasPrefix(q.Found, found)
	})
	return q
}

// sees returns whether a node is ready in the eyes of n, and how many more may fail.
func sees(n *harness.Node, id string) (ready bool, tolerance int) {
	n.T.Helper()
	var s struct {
		Quorum struct {
			FailureTolerance int `json:"failure_tolerance"`
		}
		Nodes []struct {
			ID    string
			Ready bool
		}
	}
	if err := json.Unmarshal(n.Command("", "cluster", "status"), &s); err != nil {
		n.T.Fatal(err)
	}
	for _, m := range s.Nodes {
		ready = ready || m.ID == id && m.Ready
	}
	return ready, s.Quorum.FailureTolerance
}

// TestADeadNodeIsNotReady kills the leader: from then on each of the others, which one of them leads now, says in every place
// that it is away and that no further node may fail; and none of the two can be removed by mistake.
func TestADeadNodeIsNotReady(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3)
	dead := c.Leader()
	s, err := dead.Status()
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		n.Wait("seeing the leader", func() bool { ready, _ := sees(n, s.Node); return ready })
		awaitQuorum(n, "ok", "3 of 3 voting nodes are healthy; 1 more may fail")
	}
	dead.Kill()
	killed := time.Now()
	for _, n := range c.Alive() {
		n.Wait("seeing that a node is dead", func() bool { ready, _ := sees(n, s.Node); return !ready })
		t.Logf("seen %v after the kill", time.Since(killed))
		n.Wait("ready under another leader", func() bool {
			now, err := n.Status()
			return err == nil && now.Leader != s.Node && n.Ready()
		})
		q := awaitQuorum(n, "warn", "2 of 3 voting nodes are healthy; no further one may fail")
		if !strings.Contains(q.Advice, s.Node) {
			t.Errorf("two of three: %+v", q)
		}
		if ready, tolerance := sees(n, s.Node); ready || tolerance != 0 {
			t.Errorf("ready %t, %d more may fail", ready, tolerance)
		}
		if healthy, tolerance := n.Metric("trivet_raft_healthy_voters"), n.Metric("trivet_raft_failure_tolerance"); healthy != 2 || tolerance != 0 {
			t.Errorf("metrics: %v healthy, %v may fail", healthy, tolerance)
		}
		v := n.Caller(t).Enter("admin", password)
		if _, text, _ := v.Ask("/admin/cluster"); !strings.Contains(text, "not in contact") {
			t.Errorf("the administration shows\n%s", text)
		}
		if _, text, _ := v.Ask("/admin"); !strings.Contains(text, "no further one may fail") {
			t.Errorf("the overview shows\n%s", text)
		}
		own, err := n.Status()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := n.Try("", "cluster", "remove", own.Node); err == nil || !strings.Contains(err.Error(), "bring back or remove "+s.Node) {
			t.Errorf("one of the last two is removed: %v", err)
		}
	}
	dead.Start()
	c.Settle()
	for _, n := range c.Nodes {
		n.Wait("seeing that one node may fail again", func() bool { _, tolerance := sees(n, s.Node); return tolerance == 1 })
	}
}

// TestARemovedNodeSaysSo removes a node that is away and then one that runs: each says on its own machine what it is.
func TestARemovedNodeSaysSo(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Quiet: true})
	away, last, runs := c.Nodes[1], c.Nodes[0], c.Nodes[2]
	for _, gone := range []*harness.Node{away, runs} {
		s, err := gone.Status()
		if err != nil {
			t.Fatal(err)
		}
		if gone == away {
			gone.Kill()
		}
		last.Command("", "cluster", "remove", s.Node)
		if gone == away {
			gone.Launch()
		}
		const said, todo = "this node was removed from its cluster", "delete its data"
		gone.Wait("saying on /readyz that it was removed", func() bool {
			r, err := http.Get("http://" + gone.At("http") + "/readyz")
			if err != nil {
				return false
			}
			defer r.Body.Close()
			text, _ := io.ReadAll(r.Body)
			return r.StatusCode == http.StatusServiceUnavailable && strings.Contains(string(text), said) && strings.Contains(string(text), todo)
		})
		if out := string(gone.Command("", "cluster", "status")); strings.Count(out, said) != 2 || strings.Contains(out, `"ready": true`) {
			t.Errorf("cluster status: %s", out)
		}
		if q := quorum(gone); q.Status != "fail" || q.Found != said || !strings.Contains(q.Advice, todo) {
			t.Errorf("doctor: %+v", q)
		}
		if log, err := os.ReadFile(gone.Data + ".log"); err != nil || !strings.Contains(string(log), said) {
			t.Errorf("its log: %s, %v", log, err)
		}
	}
	last.Wait("ready alone", last.Ready)
}

// TestASilentFollowerIsNotReady: the status does not repeat what a dead node last said of itself.
func TestASilentFollowerIsNotReady(t *testing.T) {
	t.Parallel()
	type member struct {
		ID      string
		Ready   bool
		Silence int `json:"last_contact_ms"`
	}
	c := harness.NewCluster(t, 3)
	leader := c.Leader()
	dead := c.Nodes[(slices.Index(c.Nodes, leader)+1)%3]
	own, err := dead.Status()
	if err != nil {
		t.Fatal(err)
	}
	seen := func() member {
		var s struct{ Nodes []member }
		if err := json.Unmarshal(leader.Command("", "cluster", "status"), &s); err != nil {
			t.Fatal(err)
		}
		return s.Nodes[slices.IndexFunc(s.Nodes, func(m member) bool { return m.ID == own.Node })]
	}
	leader.Wait("seeing it ready", func() bool { return seen().Ready })
	dead.Kill()
	leader.Wait("missing it", func() bool {
		m := seen()
		if m.Ready && m.Silence > 2000 {
			t.Fatalf("ready after %d ms of silence", m.Silence)
		}
		return !m.Ready
	})
}
