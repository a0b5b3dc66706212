package syntax

import "trivet/pgsql"

// Cut returns the first statement of sql, with its semicolon, and the rest. open reports whether
// sql ends inside the body of a trigger, or within BEGIN ATOMIC.
//
// Deprecated: Use [Next], which knows the dialect.
func Cut(sql string) (first, rest string, open bool) {
	s, rest := Next(pgsql.Mixed, sql)
	return s.Source, rest, s.Open
}

// Template returns the template of a query in the mixed dialect.
//
// Deprecated: Use [Statement.Template].
func Template(sql string) (template string, values []any) {
	s := Read(pgsql.Mixed, sql)
	return s.Template()
}
