package pgwire

import (
	"slices"

	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// SearchPath implements [pgddl.Session].
func (e *executor) SearchPath() string {
	path, _ := pgsetting.Value(e.session.settings, "search_path")
	return path
}

// currentSchemas implements current_schemas.
func (e *executor) currentSchemas(implicit bool) []string {
	current := pgsql.Must(e.catalog.Schema())
	searched := current.Path.Searched
	if e.session.dumping() {
		searched = withExtensions(current)
	}

	if implicit {
		return append([]string{"pg_catalog"}, searched...)
	}
	return searched
}

// withExtensions returns the search path that pg_dump writes into its output. Definitions name the types
// and functions of extensions without their schemas.
func withExtensions(current *schema.Schema) []string {
	searched := slices.Clone(current.Path.Searched)
	for _, n := range pgsql.Must(current.Notes(schema.ExtensionNote)) {
		if current.Path.Exists(n.Value) && !slices.Contains(searched, n.Value) {
			searched = append(searched, n.Value)
		}
	}
	return searched
}

// namesCurrentSchema reports whether a token may be current_schema. Its value is a part of the
// translation, and a statement without tables would not notice that another session has changed it.
func namesCurrentSchema(t syntax.Token) bool { return t.Is("current_schema") }

// SetPath implements [plpgsql.Host].
func (p *procedure) SetPath(path string) (restore func()) {
	s, before := p.e.session, p.e.SearchPath()
	s.settings = with(s.settings, "search_path", path)
	return func() { s.settings = with(s.settings, "search_path", before) }
}

// namesPath reports whether a token of SET names the search path.
func namesPath(t syntax.Token) bool { return t.Is("SCHEMA") || t.Folded() == "search_path" }
