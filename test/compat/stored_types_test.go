package compat

import "trivet/test/internal/harness"

// storeTypes leaves composite values and bit strings, with indexes on them.
func storeTypes(n *harness.Node) {
	n.Command("", "database", "add", "priced", "--dialect", "postgresql")
	n.Command("", "sql", "-d", "priced", "-c", `CREATE TYPE price AS (currency char(3), amount numeric);
		CREATE TABLE t (cost price UNIQUE CHECK ((cost).amount > 0), mask bit(4) UNIQUE);
		INSERT INTO t VALUES (('EUR', 10), B'0001'), (('EUR', 9.50), B'0010')`)
}

func findTypes(n *harness.Node) {
	harness.WantAll(n.T, n.Outcome("sql", "-d", "priced", "-c",
		"SELECT concat(cost, mask << 1) FROM t WHERE cost = ('EUR', 9.5)::price"), "(EUR,9.50)0100")
}
