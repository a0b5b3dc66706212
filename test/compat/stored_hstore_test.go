package compat

import "trivet/test/internal/harness"

// storeHstore leaves a database with a column of the type hstore, and an index on one of its keys.
func storeHstore(n *harness.Node) {
	n.Command("", "database", "add", "pairs", "--dialect", "postgresql")
	n.Command("", "sql", "-d", "pairs", "-c", `CREATE EXTENSION hstore;
		CREATE TABLE item (tags hstore);
		CREATE INDEX ON item ((tags -> 'size'));
		INSERT INTO item VALUES ('colour=>crimson, size=>10')`)
}

func findHstore(n *harness.Node) {
	const query = "SELECT tags -> 'colour' FROM item WHERE tags -> 'size' = '10' AND tags = 'size=>10, colour=>crimson'"
	harness.WantAll(n.T, n.Outcome("sql", "-d", "pairs", "-c", query), "crimson")
}
