package schema

import (
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// DialectView is the view whose definition records a database's dialect, unless that is "auto". As
// a part of the schema, the dialect changes atomically with it and is in every copy of the file.
const DialectView = "trivet_dialect"

// DeclareDialect returns the statement that creates the [DialectView].
func DeclareDialect(d pgsql.Dialect) string {
	return "CREATE VIEW " + DialectView + " AS SELECT " + syntax.QuoteText(string(d)) + " AS name"
}

func (s *Schema) readDialect() (pgsql.Dialect, error) {
	views, err := s.Objects("name = ?", DialectView)
	for _, d := range []pgsql.Dialect{pgsql.PostgreSQL, pgsql.SQLite} {
		if len(views) == 1 && views[0].SQL == DeclareDialect(d) {
			return d, nil
		}
	}
	return pgsql.Mixed, err
}

// IsPostgreSQL reports whether the database has the dialect postgresql, in which everything has
// PostgreSQL's meaning or is refused. The setting trivet.dialect does not affect this. s may be
// nil.
func (s *Schema) IsPostgreSQL() bool { return s != nil && s.Dialect == pgsql.PostgreSQL }

// Parse parses a user's statement as the database's dialect requires. s may be nil.
func (s *Schema) Parse(sql string) (*syntax.Tree, error) {
	if s.IsPostgreSQL() {
		return syntax.ParsePostgreSQL(sql)
	}
	return syntax.Parse(sql)
}
