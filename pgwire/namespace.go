package pgwire

import (
	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// SearchPath implements [pgddl.Session].
func (e *executor) SearchPath() string {
	path, _ := pgsetting.Value(e.n.settings, "search_path")
	return path
}

// currentSchemas implements current_schemas.
func (e *executor) currentSchemas(implicit bool) []string {
	searched := pgsql.Must(e.catalog.Schema()).Path.Searched
	if implicit {
		return append([]string{"pg_catalog"}, searched...)
	}
	return searched
}

// SetPath implements [plpgsql.Host].
func (p *procedure) SetPath(path string) (restore func()) {
	n, before := p.e.n, p.e.SearchPath()
	n.settings = with(n.settings, "search_path", path)
	return func() { n.settings = with(n.settings, "search_path", before) }
}

// namesPath reports whether a token of SET names the search path.
func namesPath(t syntax.Token) bool { return t.Is("SCHEMA") || t.Folded() == "search_path" }
