package schema

import (
	"trivet/internal/pgsql/namespace"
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

// readDeclarations reads the dialect and the PostgreSQL schemas.
func (s *Schema) readDeclarations() error {
	views, err := s.Objects("name IN (?, ?) ORDER BY name", DialectView, NamespaceView)
	s.Dialect = pgsql.Mixed
	declaration := ""
	for _, v := range views {
		switch {
		case v.SQL == DeclareDialect(pgsql.PostgreSQL):
			s.Dialect = pgsql.PostgreSQL
		case v.SQL == DeclareDialect(pgsql.SQLite):
			s.Dialect = pgsql.SQLite
		case s.IsPostgreSQL():
			declaration = v.SQL
		}
	}
	s.Path = namespace.Declared(declaration)
	s.Namespace = s.Path.Main
	return err
}

// IsPostgreSQL reports whether the database has the dialect postgresql, in which everything has
// PostgreSQL's meaning or is refused. The setting trivet.dialect does not affect this. s may be
// nil.
func (s *Schema) IsPostgreSQL() bool { return s != nil && s.Dialect == pgsql.PostgreSQL }

// Parse parses a user's statement as the database's dialect requires. s may be nil.
func (s *Schema) Parse(sql string) (*syntax.Tree, error) {
	if s.IsPostgreSQL() {
		return syntax.ParseInSchema(sql, s.Namespace)
	}
	return syntax.Parse(sql)
}
