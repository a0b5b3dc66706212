// Package zoned finds what a database has stored by the rules of a time zone. AT TIME ZONE counts as immutable, as in
// PostgreSQL, so an index on (at AT TIME ZONE 'America/Vancouver')::date would miss rows once those rules change.
package zoned

import (
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// zoneWords matches the functions that take a zone, and a name such as 'Europe/Berlin', in both dialects.
var zoneWords = lazyregexp.New(`(?i)at\s+time\s+zone|(zone|date_trunc|make_timestamptz)\w*\s*\(|'[a-z]+/[a-z][\w/+-]+'`)

// MayUse reports whether SQL may read the rules of a zone.
func MayUse(sql string) bool { return zoneWords.MatchString(sql) }

// Kind is a kind of definition whose results are stored.
type Kind int

// The kinds.
const (
	Index Kind = iota
	Column
	Partitioning
	Check
)

// Use is a definition that may read the rules of a zone.
type Use struct {
	Kind       Kind
	Name       string             // of the index or the generated column
	Constraint *schema.Constraint // of a check
	Columns    []string           // those that it reads, one of which may name the zone
	sql        string             // in lower case, with that of the functions and virtual columns in it
}

// Names reports whether the definition has the name of a zone, in any case.
func (u Use) Names(zone string) bool { return strings.Contains(u.sql, "'"+strings.ToLower(zone)+"'") }

// In returns the uses in a table, its indexes first. It fails through [pgsql.Abort].
func In(s *schema.Schema, t *schema.Table) (all []Use) {
	add := func(u Use, sql string) {
		sql = withVirtualColumns(t, sql)
		u.Columns, u.sql = t.Mentioned(sql), strings.ToLower(withRoutines(s, sql))
		if MayUse(u.sql) {
			all = append(all, u)
		}
	}

	for _, o := range pgsql.Must(s.Objects("type = 'index' AND tbl_name = ? AND sql IS NOT NULL", t.Name)) {
		add(Use{Kind: Index, Name: o.Name}, o.SQL)
	}
	for _, c := range t.Constraints {
		switch {
		case c.Kind == syntax.Generated && !isVirtual(c):
			add(Use{Kind: Column, Name: c.Owner.Name}, c.Expr)
		case c.Kind == syntax.Check && c.Source != "", c.Kind == syntax.Check && !t.Exact:
			add(Use{Kind: Check, Constraint: c}, c.Expr)
		}
	}
	if t.Partitioning != nil {
		add(Use{Kind: Partitioning}, strings.Join(t.Partitioning.Keys, ", "))
	}
	return all
}

func isVirtual(generated *schema.Constraint) bool {
	return !slices.ContainsFunc(syntax.Tokens(generated.SQL), func(t syntax.Token) bool { return t.Is("STORED") })
}

func withVirtualColumns(t *schema.Table, sql string) string {
	for _, c := range slices.Backward(t.Constraints) { // a column usually reads earlier ones
		if c.Kind == syntax.Generated && isVirtual(c) && slices.Contains(t.Mentioned(sql), c.Owner.Name) {
			sql += "\n" + c.Expr
		}
	}
	return sql
}

func withRoutines(s *schema.Schema, sql string) string {
	if !s.IsPostgreSQL() {
		return sql
	}

	text, set := sql, routine.Of(s)
	for _, r := range set.All() {
		name, _, _ := strings.Cut(r.Key(), "(")
		if !strings.Contains(sql, name[strings.LastIndex(name, ".")+1:]+"(") {
			continue
		}
		for reached := range set.Reached(r) {
			text += "\n" + reached.Body
		}
	}
	return text
}
