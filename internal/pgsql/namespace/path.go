package namespace

import (
	"cmp"
	"regexp"
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Path has the schemas of a database, and the order in which a session searches them.
type Path struct {
	// Main is the schema that stored names omit. It is public, unless CREATE SCHEMA has named
	// another below feature level 12.
	Main     string
	All      []string
	Searched []string // those of search_path that exist
	// BeforeCatalog counts the searched schemas that search_path lists before pg_catalog.
	BeforeCatalog int
}

// PrecedesCatalog reports whether the schema of an object is searched before pg_catalog.
func (p Path) PrecedesCatalog(stored string) bool {
	return slices.Contains(p.Searched[:p.BeforeCatalog], p.SchemaOf(stored))
}

// CountBeforeCatalog returns [Path.BeforeCatalog] for a value of search_path and the schemas that it selects.
func CountBeforeCatalog(setting string, searched []string) (count int) {
	listed := List(setting)
	for _, space := range listed[:max(slices.Index(listed, "pg_catalog"), 0)] {
		count = max(count, slices.Index(searched, space)+1)
	}
	return count
}

// Declared returns the home path of a database, from the result of [Path.Declaration] or from "".
func Declared(query string) Path {
	var names []string
	for t := range syntax.Scan(query) {
		if t.Kind == syntax.String {
			names = append(names, t.Value())
		}
	}
	if names == nil {
		names = []string{Public}
	}
	if len(names) == 1 {
		names = append(names, Public, names[0])
	}
	return Path{Main: names[0], All: slices.Compact(names[1:]), Searched: names[:1]}
}

// Declaration returns a query that records the schemas. The main one comes first, since earlier
// releases read only that.
func (p Path) Declaration() string {
	query := []byte("VALUES (" + syntax.QuoteText(p.Main) + ")")
	for _, space := range p.All {
		query = append(query, ", ("+syntax.QuoteText(space)+")"...)
	}
	return string(query)
}

var listItem = regexp.MustCompile(`"(?:[^"]|"")*"|[^\s,"]+`)

// List returns the names in a value of search_path.
func List(setting string) (names []string) {
	for _, item := range listItem.FindAllString(setting, -1) {
		names = append(names, folded(item))
	}
	return names
}

// Search returns the schemas that a value of search_path selects for a user. A value that names no
// schema of users selects the main one and public.
func (p Path) Search(setting, user string) (found []string) {
	named := false
	for _, space := range List(setting) {
		if space == "$user" {
			space = user
		} else if space != "" && space != Temporary && !IsSystem(space) {
			named = true
		}
		if p.Exists(space) && !slices.Contains(found, space) {
			found = append(found, space)
		}
	}
	if found == nil && !named {
		return p.Search(syntax.Identifiers([]string{p.Main, Public}), user)
	}
	return found
}

// Exists reports whether the database has a schema for users' objects.
func (p Path) Exists(space string) bool { return slices.Contains(p.All, space) }

// Require returns an error unless a schema exists.
func (p Path) Require(space string) error {
	if !p.Exists(space) {
		return pgsql.Errorf("3F000", "schema %q does not exist", space)
	}
	return nil
}

// IsHome reports whether only the main schema is searched.
func (p Path) IsHome() bool { return len(p.Searched) == 1 && p.Searched[0] == p.Main }

// Current returns the schema that gets new objects, or "" if there is none.
func (p Path) Current() string {
	if len(p.Searched) == 0 {
		return ""
	}
	return p.Searched[0]
}

// Stored returns the stored name that a written one means on the home path.
func (p Path) Stored(written string) string {
	if space, bare := Split(written); space == p.Main {
		return bare
	}
	return written
}

// SchemaOf returns the schema of a stored name.
func (p Path) SchemaOf(stored string) string {
	space, _ := Split(stored)
	return cmp.Or(space, p.Main)
}

// Full returns the written name that means a stored one on every path.
func (p Path) Full(stored string) string { return Join(p.SchemaOf(stored), Bare(stored)) }

// Candidates returns the stored names that a written one may mean, in the order of the search.
func (p Path) Candidates(written string) (stored []string) {
	if Bare(written) != written {
		return []string{p.Stored(written)}
	}
	for _, space := range p.Searched {
		stored = append(stored, p.Stored(Join(space, written)))
	}
	if p.Main != Public && !slices.Contains(stored, written) { // earlier releases found it on any path
		stored = append(stored, written)
	}
	return stored
}

// Resolve returns the first of the [Path.Candidates] that exists, or else a name that does not.
func (p Path) Resolve(written string, exists func(stored string) bool) string {
	if p.IsHome() || Bare(written) != written {
		return p.Stored(written)
	}
	for _, stored := range p.Candidates(written) {
		if exists(stored) {
			return stored
		}
	}
	if exists(written) { // in the main schema, which is not searched
		return mark + ":" + written
	}
	return written
}

// Place returns the stored name for a new object.
func (p Path) Place(written string) (string, error) {
	space, bare := Split(written)
	space = cmp.Or(space, p.Current())
	switch {
	case space == "":
		return "", &pgsql.Error{State: "3F000", Message: "no schema has been selected to create in",
			Hint: "create a schema that search_path names, or write one before the name"}
	case IsSystem(space):
		return "", pgsql.Errorf("42501", "permission denied to create %q", Label(written))
	case Bare(bare) != bare:
		return "", pgsql.Errorf("42939", "names that begin with %q are reserved", mark)
	}
	return p.Stored(Join(space, bare)), p.Require(space)
}
