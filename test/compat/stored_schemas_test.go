package compat

import "trivet/test/internal/harness"

// storeSchemas leaves a database with objects of equal names in two schemas.
func storeSchemas(n *harness.Node) {
	n.Command("", "database", "add", "tenants", "--dialect", "postgresql")
	n.Command("", "sql", "-d", "tenants", "-c", `CREATE TABLE t AS SELECT 'common' AS place;
		CREATE SCHEMA "Ann"; SET search_path = "Ann"; CREATE TYPE place AS ENUM ('own');
		CREATE FUNCTION home() RETURNS place RETURN 'own'::place;
		CREATE TABLE t (id serial PRIMARY KEY, place place DEFAULT home())`)
}

func findSchemas(n *harness.Node) {
	harness.WantAll(n.T, n.Outcome("sql", "-d", "tenants", "-c",
		`INSERT INTO "Ann".t DEFAULT VALUES RETURNING place::text || '-' || (SELECT place FROM t)`), "own-common")
}
