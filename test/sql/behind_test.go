package sql

import (
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/pgsql"
	"trivet/test/internal/harness"
)

func TestFollowerWarnsWithoutItsLeader(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}})
	createDatabaseIn(c, "postgresql", "shop")
	leader := c.Leader()
	followers := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *harness.Node) bool { return n == leader })
	leader.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE t AS SELECT 7 AS n")
	c.Settle()

	warning := ""
	config := pgsql.Must(followers[0].ConfigSQL("shop"))
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { warning += n.Message }
	conn := pgsql.Must(pgconn.ConnectConfig(t.Context(), config))
	defer conn.Close(t.Context())

	if got := resultOf(conn, "SELECT n FROM t"); got != "[7]" || warning != "" {
		t.Errorf("with a leader: got %s and %q, want [7] and no warning", got, warning)
	}

	followers[1].Kill()
	leader.Kill()
	for _, sql := range []string{"SELECT n FROM t", "BEGIN; SELECT n FROM t"} {
		warning = ""
		if got := resultOf(conn, sql); got != "[7]" || !strings.Contains(warning, "cannot reach the leader") {
			t.Errorf("%s: got %s and %q, want [7] and a warning", sql, got, warning)
		}
	}
}
