package compat

import "trivet/test/internal/harness"

// mixedTransactions runs transactions through an old and the new node: one that spills to disk, a slow
// write, REPEATABLE READ and an advisory lock.
func mixedTransactions(c *harness.Cluster, name string) {
	newer := c.Nodes[2]
	newer.MustSQL("CREATE TABLE " + name + " AS SELECT zeroblob(9000000)")
	newer.Command("", "database", "add", name, "--dialect", "postgresql")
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
	wantIsolation(newer, name, "snapshot")

	mixedDefinitions(c, name)
}

// mixedDefinitions has the new node store SQL that reads the session or has word boundaries. An old and
// the new node then use it.
func mixedDefinitions(c *harness.Cluster, database string) {
	const define = `CREATE TABLE note (n int, body text, doc jsonb, author text DEFAULT current_user CHECK (author = current_user));
		CREATE UNIQUE INDEX ON note (regexp_replace(body, '\mber', ''), (doc ->> 0));
		CREATE VIEW mine AS SELECT n, current_database() || '.' || current_schema AS place FROM note WHERE author = current_user;
		CREATE FUNCTION notes() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM note'`
	const use = `DELETE FROM note WHERE notes() > 0;
		INSERT INTO note VALUES (0, 'über', '[1]'), (notes(), 'ü', '[1]')
			ON CONFLICT (regexp_replace(body, '\mber', ''), (doc ->> 0)) DO NOTHING;
		UPDATE note SET n = notes() + (step ->> 0)::int FROM (VALUES ('[6]'::jsonb)) v (step);
		UPDATE note SET (n, doc) = (SELECT n, doc) WHERE notes() > 0;
		SELECT place || '=' || sum(n) FROM mine GROUP BY place`

	c.Nodes[2].Command("", "sql", "-d", database, "-c", define)
	for _, n := range c.Nodes[1:] {
		c.Settle()
		harness.WantAll(c.T, n.Outcome("sql", "-d", database, "-c", use), database+".public=16")
	}
}
