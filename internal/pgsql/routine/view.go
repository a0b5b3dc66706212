package routine

import (
	"trivet/pgsql"
	"trivet/pgsql/schema"
)

// BindView returns the columns of a view's source. Package bind sets it when the program starts: the types
// of views and those of routines depend on each other.
var BindView func(*schema.Schema, *schema.Table) ([]*schema.Column, error)

// Typed returns a table or a view with the exact types of its columns. For a view, the schema knows only how
// SQLite stores them; those types remain if the view cannot be bound. It fails through [pgsql.Abort].
func Typed(s *schema.Schema, t *schema.Table) *schema.Table {
	if t.Kind != "view" || t.Source == "" || !s.IsPostgreSQL() {
		return t
	}

	s = s.Home()
	set := Of(s)
	if set.binding != nil {
		return set.bindOnce(s, t)
	}

	if set.views[t] == nil {
		set.binding = map[string]*schema.Table{}
		defer func() { set.binding = nil }()
		set.views[t] = set.bindOnce(s, t)
	}
	return set.views[t]
}

// WithColumns is [Typed] for a view whose columns SQLite does not know: releases up to 0.5.0 could leave a dropped
// column in its stored SQL. Other relations are unchanged.
func WithColumns(s *schema.Schema, t *schema.Table) *schema.Table {
	if t.Columns != nil {
		return t
	}
	return Typed(s, t)
}

// bindOnce implements [Typed]. A view may call a function that takes or returns its own rows, also through other
// views. That inner use gets the stored types, so only the outermost result is kept for later statements.
func (s *Set) bindOnce(in *schema.Schema, t *schema.Table) *schema.Table {
	if known := s.binding[t.Name]; known != nil {
		return known
	}

	s.binding[t.Name] = t
	columns, err := BindView(in, t)
	if _, isRefused := err.(*pgsql.Error); isRefused {
		return t
	}

	typed := *t
	typed.Columns = pgsql.Must(columns, err)
	s.binding[t.Name] = &typed
	return &typed
}
