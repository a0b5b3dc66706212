package compat

import "trivet/test/internal/harness"

// storePartitions leaves a database with partitions, a deferrable key and an aggregate.
func storePartitions(n *harness.Node) {
	n.Command("", "database", "add", "parts", "--dialect", "postgresql")
	n.Command("", "sql", "-d", "parts", "-c", `CREATE TABLE t (n int) PARTITION BY RANGE (n);
		CREATE TABLE low PARTITION OF t (UNIQUE (n)) FOR VALUES FROM (0) TO (100);
		CREATE TABLE high PARTITION OF t DEFAULT;
		INSERT INTO t VALUES (37), (41), (500);
		CREATE TABLE ranking (place int UNIQUE DEFERRABLE);
		INSERT INTO ranking VALUES (1), (2);
		CREATE AGGREGATE product(int) (SFUNC = int4mul, STYPE = int)`)
}

func findPartitions(n *harness.Node) {
	n.Command("", "sql", "-d", "parts", "-c", "UPDATE ranking SET place = 3 - place")
	for sql, want := range map[string]string{
		"SELECT product(n) FROM low":     "1517",
		"INSERT INTO t VALUES (37)":      "low_n_key",
		"INSERT INTO ranking VALUES (1)": "ranking_place_key",
	} {
		harness.WantAll(n.T, n.Outcome("sql", "-d", "parts", "-c", sql), want)
	}
}
