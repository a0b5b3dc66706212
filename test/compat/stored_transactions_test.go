package compat

import "trivet/test/internal/harness"

// storeTransactions leaves a database with snapshot isolation, and an upload in the log.
func storeTransactions(n *harness.Node) {
	n.Command("", "database", "add", "bulk", "--dialect", "postgresql")
	n.Command("", "sql", "-d", "bulk", "-c",
		"CREATE TABLE t AS SELECT i, repeat('x', 100000) AS s FROM generate_series(1, 90) i")
}

func findTransactions(n *harness.Node) {
	conn, err := n.ConnectSQL("bulk")
	if err != nil {
		n.T.Fatal(err)
	}
	defer conn.Close(n.T.Context())
	// A serializable transaction would fail, because a row that it has read changes.
	for _, sql := range []string{"BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(i) FROM t",
		"UPDATE t SET i = 1 WHERE i = 1; COMMIT"} {
		if _, err := conn.Exec(n.T.Context(), sql).ReadAll(); err != nil {
			n.T.Fatalf("%s: %v", sql, err)
		}
		n.Command("", "sql", "-d", "bulk", "-c", "UPDATE t SET i = i + 1 WHERE i >= 90")
	}
	harness.WantAll(n.T, n.Outcome("sql", "-d", "bulk", "-c", "SELECT sum(length(s)) FROM t"), "9000000")
}
