package main

import (
	"trivet/internal/pgsql/dialect"
	"trivet/pgsql/syntax"
	"trivet/storage/database"
)

// shellDialect holds the parts of the SQL shell that depend on the dialect.
type shellDialect struct {
	tables  string   // the query of \d
	table   []string // the queries of \d NAME, which follows each as a literal
	names   string   // the query of the names to complete
	isWhole func(statement string) bool
}

var sqliteShell = shellDialect{
	tables: `SELECT type, name FROM pragma_table_list WHERE schema = 'main' AND type <> 'shadow'
		AND name NOT LIKE 'sqlite\_%' ESCAPE '\' AND name <> '` + dialect.View + `' ORDER BY name`,
	table: []string{
		`SELECT name, type, CASE "notnull" WHEN 1 THEN 'not null' ELSE '' END AS "null",
			dflt_value AS "default", CASE WHEN pk > 0 THEN 'primary key' ELSE '' END AS key
			FROM pragma_table_xinfo WHERE arg = `,
		`SELECT type, name, sql FROM sqlite_schema
			WHERE type IN ('index', 'trigger') AND sql IS NOT NULL AND tbl_name = `,
	},
	names: `SELECT name FROM pragma_table_list WHERE type <> 'shadow' UNION SELECT x.name
		FROM pragma_table_list l, pragma_table_info(l.name) x WHERE l.type IN ('table', 'virtual')`,
	isWhole: database.Complete,
}

var postgreSQLShell = shellDialect{
	tables: `SELECT CASE table_type WHEN 'VIEW' THEN 'view' ELSE 'table' END AS type, table_name AS name
		FROM information_schema.tables WHERE table_schema = 'public' ORDER BY name`,
	table: []string{
		`SELECT a.attname AS name, format_type(a.atttypid, a.atttypmod) AS type,
			CASE WHEN a.attnotnull THEN 'not null' ELSE '' END AS "null",
			pg_get_expr(d.adbin, d.adrelid) AS "default"
			FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
			LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum
			WHERE a.attnum > 0 AND NOT a.attisdropped AND c.relname = `,
		`SELECT indexname AS index, indexdef AS sql FROM pg_indexes WHERE tablename = `,
	},
	names: `SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' UNION
		SELECT column_name FROM information_schema.columns WHERE table_schema = 'public'`,
	isWhole: func(statement string) (whole bool) {
		for t := range syntax.Scan(statement) {
			whole = t.Is(";")
		}
		return whole
	},
}

// dialect returns the dialect of the shell's database.
func (s *sqlShell) dialect() shellDialect {
	if s.conn.ParameterStatus("trivet.dialect") == dialect.PostgreSQL {
		return postgreSQLShell
	}
	return sqliteShell
}
