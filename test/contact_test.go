package test

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// examined is what `trivet doctor --offline --json` says of one thing.
type examined struct{ Check, Status, Found, Advice string }

// quorum is what doctor says of the nodes; its exit status is 1 when something else is wrong.
func (n *node) quorum() (q examined) {
	n.t.Helper()
	out, err := n.try("", "doctor", "--offline")
	var exit *exec.ExitError
	var all []examined
	if err != nil && !errors.As(err, &exit) || json.Unmarshal(out, &all) != nil {
		n.t.Fatalf("doctor: %v, %s", err, out)
	}
	for _, f := range all {
		if f.Check == "quorum" {
			q = f
		}
	}
	return q
}

// sees returns whether a node is ready in the eyes of n, and how many more may fail.
func (n *node) sees(id string) (ready bool, tolerance int) {
	n.t.Helper()
	var s struct {
		Quorum struct {
			FailureTolerance int `json:"failure_tolerance"`
		}
		Nodes []struct {
			ID    string
			Ready bool
		}
	}
	if err := json.Unmarshal(n.command("", "cluster", "status"), &s); err != nil {
		n.t.Fatal(err)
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
	c := newCluster(t, 3)
	dead := c.leader()
	s, err := dead.status()
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range c.nodes {
		n.wait("seeing the leader", func() bool { ready, _ := n.sees(s.Node); return ready })
		if q := n.quorum(); q.Status != "ok" || q.Found != "3 of 3 voting nodes are healthy; 1 more may fail" {
			t.Errorf("three nodes: %+v", q)
		}
	}
	dead.kill()
	killed := time.Now()
	for _, n := range c.alive() {
		n.wait("seeing that a node is dead", func() bool { ready, _ := n.sees(s.Node); return !ready })
		t.Logf("seen %v after the kill", time.Since(killed))
		n.wait("ready again", n.ready)
		if q := n.quorum(); q.Status != "warn" || !strings.HasPrefix(q.Found, "2 of 3 voting nodes are healthy; no further one may fail") || !strings.Contains(q.Advice, s.Node) {
			t.Errorf("two of three: %+v", q)
		}
		if ready, tolerance := n.sees(s.Node); ready || tolerance != 0 {
			t.Errorf("ready %t, %d more may fail", ready, tolerance)
		}
		if healthy, tolerance := n.metric("trivet_raft_healthy_voters"), n.metric("trivet_raft_failure_tolerance"); healthy != 2 || tolerance != 0 {
			t.Errorf("metrics: %v healthy, %v may fail", healthy, tolerance)
		}
		v := n.caller(t).enter("admin", password)
		if _, text, _ := v.ask("/admin/cluster"); !strings.Contains(text, "not in contact") {
			t.Errorf("the administration shows\n%s", text)
		}
		if _, text, _ := v.ask("/admin"); !strings.Contains(text, "No further node may fail") {
			t.Errorf("the overview shows\n%s", text)
		}
		own, err := n.status()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := n.try("", "cluster", "remove", own.Node); err == nil || !strings.Contains(err.Error(), "bring back or remove "+s.Node) {
			t.Errorf("one of the last two is removed: %v", err)
		}
	}
	dead.start()
	c.settle()
	for _, n := range c.nodes {
		n.wait("seeing that one node may fail again", func() bool { _, tolerance := n.sees(s.Node); return tolerance == 1 })
	}
}

// TestARemovedNodeSaysSo removes a node that is away and then one that runs: each says on its own machine what it is.
func TestARemovedNodeSaysSo(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, clusterOptions{quiet: true})
	away, last, runs := c.nodes[1], c.nodes[0], c.nodes[2]
	for _, gone := range []*node{away, runs} {
		s, err := gone.status()
		if err != nil {
			t.Fatal(err)
		}
		if gone == away {
			gone.kill()
		}
		last.command("", "cluster", "remove", s.Node)
		if gone == away {
			gone.launch()
		}
		const said, todo = "this node was removed from its cluster", "delete its data"
		gone.wait("saying on /readyz that it was removed", func() bool {
			r, err := http.Get("http://" + gone.at("http") + "/readyz")
			if err != nil {
				return false
			}
			defer r.Body.Close()
			text, _ := io.ReadAll(r.Body)
			return r.StatusCode == http.StatusServiceUnavailable && strings.Contains(string(text), said) && strings.Contains(string(text), todo)
		})
		if out := string(gone.command("", "cluster", "status")); strings.Count(out, said) != 2 || strings.Contains(out, `"ready": true`) {
			t.Errorf("cluster status: %s", out)
		}
		if q := gone.quorum(); q.Status != "fail" || q.Found != said || !strings.Contains(q.Advice, todo) {
			t.Errorf("doctor: %+v", q)
		}
		if log, err := os.ReadFile(gone.data + ".log"); err != nil || !strings.Contains(string(log), said) {
			t.Errorf("its log: %s, %v", log, err)
		}
	}
	last.wait("ready alone", last.ready)
}
