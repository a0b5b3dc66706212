package compat

import "trivet/test/internal/harness"

// storeGIN leaves GIN indexes of each kind, whose keys later releases must compute alike.
func storeGIN(n *harness.Node) {
	n.Command("", "database", "add", "tagged", "--dialect", "postgresql")
	n.Command("", "sql", "-d", "tagged", "-c", `CREATE TABLE t (name text, doc jsonb, tags text[], words tsvector);
		CREATE INDEX ON t USING gin (doc, tags, words);
		INSERT INTO t VALUES ('stored', '{"a": {"b": [1.5, "x"]}}', '{red,7}', 'cat')`)
}

func findGIN(n *harness.Node) {
	n.Command("", "sql", "-d", "tagged", "-c", "INSERT INTO t SELECT 'added', doc, tags, words FROM t")
	for _, test := range []string{`doc @> '{"a": {"b": [1.5, "x"]}}'`, "doc ? 'a'", "tags @> '{red,7}'", "words @@ 'ca:*'"} {
		query := "SELECT name FROM t WHERE " + test
		harness.WantAll(n.T, n.Outcome("sql", "-d", "tagged", "-c", query), "stored", "added")
		harness.WantAll(n.T, n.Outcome("sql", "-d", "tagged", "-c", "EXPLAIN "+query), "pg_entry")
	}
}
