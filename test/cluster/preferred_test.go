package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/await"
	"trivet/test/internal/harness"
)

// The preferred node takes over. HAProxy then sends new SQL connections there, and keeps the old ones.
func TestSQLFollowsThePreferredLeader(t *testing.T) {
	t.Parallel()
	home := harness.NewClient(t, "haproxy")
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}, Flags: []string{"--proxy-protocol=127.0.0.9"}})
	c.CreateDatabase("shop")
	first, preferred := harness.Office{Node: c.Nodes[0]}, c.Nodes[2]

	var printed struct{ Configuration string }
	first.Must(json.Unmarshal(first.Command("", "cluster", "failover", "haproxy", "--bind", "127.0.0.9"), &printed))
	recipe := regexp.MustCompile(`(user|group) haproxy`).ReplaceAllString(printed.Configuration, "")
	recipe = strings.Replace(recipe, "mode tcp", "mode tcp\n    source 127.0.0.9", 1)
	file := home.Write("haproxy.cfg", recipe)
	home.Run("haproxy", "-c", "-dW", "-f", file)
	home.Start("haproxy", "-f", file)

	address := regexp.MustCompile(`listen sql\s+bind (\S+)`).FindStringSubmatch(recipe)[1]
	balancer := &harness.Node{T: t, Listen: map[string]string{"sql": address}}

	c.HandOver(first.Node)
	old := connectionTo(balancer, first.Node)

	status, err := preferred.Status()
	first.Must(err)
	first.Run("cluster prefer " + status.Node)
	first.Until("cluster prefer", fmt.Sprintf(`"leader":%q`, status.Node))
	connectionTo(balancer, preferred)
	first.Must(old.Exec(t.Context(), "CREATE TABLE t (n int)").Close())

	preferred.Stop()
	first.Until("cluster prefer", "it is not ready")
	first.Until("cluster remove "+status.Node, "the preferred leader")
	first.Run("cluster prefer", `"preferred":""`)
}

// connectionTo waits until a balancer sends three SQL connections in a row to a node, and returns the last.
func connectionTo(balancer, n *harness.Node) (conn *pgconn.PgConn) {
	t := n.T
	direct, err := n.ConnectSQL("shop")
	if err != nil {
		t.Fatal(err)
	}
	defer direct.Close(context.Background())

	// startOf tells the nodes apart.
	startOf := func(c *pgconn.PgConn) string {
		r := c.ExecParams(t.Context(), "SELECT pg_postmaster_start_time()", nil, nil, nil, nil).Read()
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		return string(r.Rows[0][0])
	}

	await.Success(t, "SQL goes to the leader", func() error {
		for range 3 {
			if conn != nil {
				conn.Close(t.Context())
			}

			conn, err = balancer.ConnectSQL("shop")
			if err != nil {
				return err
			}
			if got, want := startOf(conn), startOf(direct); got != want {
				return fmt.Errorf("reached the node that started at %s, want %s", got, want)
			}
		}
		return nil
	})

	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}
