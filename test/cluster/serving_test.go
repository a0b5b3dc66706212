package cluster

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/test/internal/harness"
)

func awaitStatus(n *harness.Node, path string, want int) {
	n.T.Helper()
	n.Wait(fmt.Sprint("answering ", path, " with ", want), func() bool {
		status, _ := n.Asks(path)
		return status == want
	})
}

func TestANodeThatCannotWriteSaysSo(t *testing.T) {
	t.Parallel()
	psql := harness.NewClient(t, "psql")
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"},
		Flags: []string{"--shutdown-timeout=4m"}}) // drains for a minute
	c.CreateDatabase("mixed")
	c.Nodes[0].Command("", "database", "add", "exact", "--dialect", "postgresql")
	c.Settle()
	expect := func(n *harness.Node, attrs, want string) {
		t.Helper()
		for _, database := range []string{"mixed", "exact"} {
			target := fmt.Sprintf("postgres://%s/%s?user=admin@%s&password=%s&target_session_attrs=%s",
				n.At("sql"), database, domain, strings.ReplaceAll(password, " ", "%20"), attrs)
			await.Success(t, attrs+" on "+database, func() error {
				out, _ := psql.Try("psql", "-XAt", target, "-c", "SELECT 'is ' || current_setting('transaction_read_only')")
				return harness.Contains(string(out), want)
			})
		}
	}
	stopping, last := c.Nodes[0], c.Nodes[1]
	expect(last, "read-write", "is off")
	expect(last, "primary", "is off")

	for range 5 { // as a balancer does
		awaitStatus(stopping, "/readyz", http.StatusOK)
	}
	stopping.Signal(syscall.SIGTERM)
	awaitStatus(stopping, "/readyz", http.StatusServiceUnavailable)
	awaitStatus(stopping, "/readyz/mail?stopping=404", http.StatusNotFound)
	expect(stopping, "read-write", "session is read-only")
	harness.SendAll(t, stopping.At("smtp"), 1, harness.MailsTo("admin", 1, 1000))

	stopping.Kill()
	c.Nodes[2].Kill()
	awaitStatus(last, "/readyz?stopping=404", http.StatusServiceUnavailable)
	expect(last, "read-write", "session is read-only")
	expect(last, "primary", "hot standby")
	expect(last, "any", "is on")
	last.Wait("ending keep-alive", func() bool {
		r, err := http.Head("http://" + last.At("http") + "/healthz")
		return err == nil && r.Close
	})
	last.Kill() // it would drain for a minute if it still knew a leader
}

func TestFollowersThatCannotReachEachOtherTolerateNoFailure(t *testing.T) {
	t.Parallel()
	w := harness.NewNetwork(t, 3)
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Net: w})
	c.HandOver(c.Nodes[0])
	n := harness.Office{Node: c.Nodes[0]}
	undo := w.Separate(1, 2)
	n.Until("cluster status", `"healthy":3,"failure_tolerance":0,"broken_links"`)
	n.Wait("naming the link", func() bool { return strings.Contains(quorum(n.Node).Advice, "cannot connect to") })
	n.Run("alert set --every 100ms --mail admin@" + domain)
	n.Until("alert show", "cannot connect to")
	undo()
	n.Until("cluster status", `"failure_tolerance":1`)
}

// A node renews its certificates while its clock is years ahead. Once the clock is right, clients accept
// the node, and it forms a majority with one other.
func TestAClockThatWasAheadLeavesValidCertificates(t *testing.T) {
	t.Parallel()
	clocks := harness.Client{T: t, Home: t.TempDir()}
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"imaps"}, Env: func(i int) []string {
		return []string{"TRIVET_CLOCK_FILE=" + clocks.Write(fmt.Sprint(i), "0s")}
	}})
	n := c.Nodes[1]
	c.HandOver(n)
	certificate := func() string {
		text, _ := os.ReadFile(filepath.Join(n.Data, "cluster", "node.crt"))
		return string(text)
	}
	before := certificate()
	clocks.Write("1", "24000h")
	n.Wait("renewing", func() bool { return certificate() != before })
	clocks.Write("1", "0s")
	c.Nodes[0].Kill()
	n.Kill()
	n.Start()
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("admin", 1, 1000))
	n.Wait("showing a valid certificate", func() bool {
		conn, err := tls.Dial("tcp", n.At("imaps"), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			return false
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].NotBefore.Before(time.Now())
	})
}
