package main

import (
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/zoned"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// shellDialect holds the parts of the SQL shell that depend on the dialect.
type shellDialect struct {
	tables string   // the query of \d
	table  []string // the queries of \d NAME, which follows each as a literal
	names  string   // the query of the names to complete
	name   pgsql.Dialect
}

var sqliteShell = shellDialect{
	tables: `SELECT type, name FROM pragma_table_list WHERE schema = 'main' AND type <> 'shadow'
		AND name NOT LIKE 'sqlite\_%' ESCAPE '\' AND name <> '` + dialect.View + `' AND NOT ` + zoned.IsStamp + ` ORDER BY name`,
	table: []string{
		`SELECT name, type, CASE "notnull" WHEN 1 THEN 'not null' ELSE '' END AS "null",
			dflt_value AS "default", CASE WHEN pk > 0 THEN 'primary key' ELSE '' END AS key
			FROM pragma_table_xinfo WHERE arg = `,
		`SELECT type, name, sql FROM sqlite_schema
			WHERE type IN ('index', 'trigger') AND sql IS NOT NULL AND tbl_name = `,
	},
	names: `SELECT name FROM pragma_table_list WHERE type <> 'shadow' UNION SELECT x.name
		FROM pragma_table_list l, pragma_table_info(l.name) x WHERE l.type IN ('table', 'virtual')`,
	name: pgsql.Mixed,
}

// listedName is the name of a row c of pg_class, with its schema unless the search path finds it.
const listedName = `CASE WHEN pg_table_is_visible(c.oid) THEN c.relname::text ELSE c.oid::regclass::text END`

var postgreSQLShell = shellDialect{
	tables: `SELECT CASE relkind WHEN 'v' THEN 'view' ELSE 'table' END AS type, ` + listedName + ` AS name
		FROM pg_class c WHERE relkind IN ('r', 'p', 'v') ORDER BY name`,
	table: []string{
		`SELECT a.attname AS name, format_type(a.atttypid, a.atttypmod) AS type,
			CASE WHEN a.attnotnull THEN 'not null' ELSE '' END AS "null",
			pg_get_expr(d.adbin, d.adrelid) AS "default"
			FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
			LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum
			WHERE a.attnum > 0 AND NOT a.attisdropped AND ` + listedName + ` = `,
		`SELECT i.relname AS index, pg_get_indexdef(i.oid) AS sql FROM pg_index x
			JOIN pg_class i ON i.oid = x.indexrelid JOIN pg_class c ON c.oid = x.indrelid WHERE ` + listedName + ` = `,
	},
	names: `SELECT table_name FROM information_schema.tables UNION
		SELECT column_name FROM information_schema.columns`,
	name: pgsql.PostgreSQL,
}

// dialect returns the dialect of the shell's database.
func (s *sqlShell) dialect() shellDialect {
	if s.conn.ParameterStatus("trivet.dialect") == dialect.PostgreSQL {
		return postgreSQLShell
	}
	return sqliteShell
}

// isComplete reports whether the last statement of a text has its semicolon.
func (d shellDialect) isComplete(text string) bool {
	const next = "\nSELECT" // it is a statement of its own only then
	s, rest := syntax.Next(d.name, text+next)
	for rest != "" {
		s, rest = syntax.Next(d.name, rest)
	}
	return s.Source[s.Start:] == next[1:] && strings.Contains(text, ";")
}
