package schema

import (
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
)

// NamespaceView is the view whose definition records the PostgreSQL schemas of a database, unless
// it has only public.
const NamespaceView = "trivet_namespace"

// variant identifies a copy of a [Schema] for a search path.
type variant struct {
	setting, user, temporary string
	resolved                 bool // setting lists exactly the searched schemas
	beforeCatalog            int
}

// maxVariants limits the copies that a schema remembers.
const maxVariants = 256

// OnPath returns the schema as a user sees it with a value of search_path. Values that select the
// same schemas give the same pointer, so translations can be cached by it.
func (s *Schema) OnPath(setting, user string) *Schema {
	if !s.IsPostgreSQL() {
		return s
	}
	key := variant{setting: setting, user: user, temporary: s.Temporary}
	found := s.variants[key]
	if found == nil {
		searched := s.Path.Search(setting, user)
		found = s.searching(searched, namespace.CountBeforeCatalog(setting, searched))
		s.variants[key] = found
	}
	return found
}

// Home returns the schema with the search path on which stored definitions are read.
func (s *Schema) Home() *Schema {
	if !s.IsPostgreSQL() || s.Path.IsHome() {
		return s
	}
	return s.searching([]string{s.Namespace}, 0)
}

func (s *Schema) searching(spaces []string, beforeCatalog int) *Schema {
	if s.variants == nil || len(s.variants) >= maxVariants {
		s.variants = map[variant]*Schema{}
	}
	key := variant{setting: syntax.Identifiers(spaces), temporary: s.Temporary, resolved: true, beforeCatalog: beforeCatalog}
	if s.variants[key] == nil {
		other := *s
		other.Path.Searched = spaces
		other.Path.BeforeCatalog = beforeCatalog
		s.variants[key] = &other
	}
	return s.variants[key]
}

// Relation returns the table, view or sequence that a client means by a name, or nil. The
// session's temporary objects hide permanent ones, and those of other sessions are not found.
func (s *Schema) Relation(name string) (*Table, error) {
	space, bare := namespace.Split(name)
	if s.Temporary != "" && (space == "" || space == namespace.Temporary) {
		if t, err := s.Table(s.Temporary + bare); t != nil || err != nil {
			return t, err
		}
	}
	if !s.IsPostgreSQL() {
		return s.Table(name)
	}
	if strings.HasPrefix(folded(bare), TemporaryPrefix) {
		return nil, nil
	}
	candidates := s.Path.Candidates(name)
	for i, stored := range candidates {
		t, err := s.Table(stored)
		if err != nil || t != nil && t.Name == stored || i == len(candidates)-1 {
			return t, err
		}
	}
	return nil, nil
}
