package compat

import (
	"trivet/internal/pgsql/dialect"
	"trivet/test/internal/harness"
)

// mixedTransactions runs transactions through an old and the new node that two new ones would handle
// in another way: one that spills to disk, a slow write, REPEATABLE READ and an advisory lock.
func mixedTransactions(c *harness.Cluster, name string) {
	const firstWithDialects = 10 // of the released feature levels
	newer := c.Nodes[2]
	newer.MustSQL("CREATE TABLE " + name + " AS SELECT zeroblob(9000000)")
	status, err := newer.Status()
	if err != nil {
		c.T.Fatal(err)
	}
	if status.Level < firstWithDialects {
		return
	}
	newer.Command("", "database", "create", name, "--dialect", "postgresql")
	newer.Command("", "sql", "-d", name, "-c", "CREATE TABLE t (n int)")
	c.Settle()
	for _, n := range c.Nodes[1:] {
		for _, sql := range []string{
			"INSERT INTO t SELECT count(md5(i::text)) FROM generate_series(1, 20000) i",
			"BEGIN; SELECT pg_advisory_xact_lock(1); INSERT INTO t VALUES (1); SELECT txid_current(); COMMIT",
			"BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO t VALUES (10); COMMIT",
		} {
			n.Command("", "sql", "-d", name, "-c", sql)
		}
	}
	harness.WantAll(c.T, newer.Outcome("sql", "-d", name, "-c", "SELECT sum(n) FROM t"), "40022")

	want := "serializable"
	if status.Level >= dialect.SnapshotLevel {
		want = "snapshot"
	}
	wantIsolation(newer, name, want)
}
