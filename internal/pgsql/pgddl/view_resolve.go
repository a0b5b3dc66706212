package pgddl

import (
	"cmp"
	"errors"
	"slices"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/slip"
	"trivet/internal/pgsql/viewdef"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
)

// Earlier releases stored the source of a view as it was written, and only its stored SQL tells what that meant.
// So a migration resolves a source before it translates the view again, or changes what the view reads.

// warning is the state of a notice that is a warning.
const warning = "01000"

// viewEnv returns the context for resolving a view.
func (m *migration) viewEnv() bind.Env {
	env := m.Env()
	env.Schema = m.schema()
	return env
}

func (m *migration) resolved(view *schema.Table) viewdef.Resolution {
	return bind.ResolveView(m.viewEnv(), view)
}

// tryResolving is like [bind.ResolveView], and reports whether the view can be bound.
func tryResolving(env bind.Env, view *schema.Table, coming ...string) (viewdef.Resolution, bool) {
	r, err := func() (_ viewdef.Resolution, err error) {
		defer pgsql.Recover(&err)
		return bind.ResolveView(env, view, coming...), nil
	}()
	if _, isRefused := errors.AsType[*pgsql.Error](err); isRefused {
		return r, false
	}
	return pgsql.Must(r, err), true
}

// bindView translates the resolved source of a view or a materialized view.
func (m *migration) bindView(view *schema.Table) bound {
	return m.bindQuery(m.resolved(view).Source, false, true)
}

// retranslate stores the present translation of a view.
func (m *migration) retranslate(view *schema.Table) {
	r := m.resolved(view)
	m.warnOfDoubt(view, r)
	m.redefine(schema.Edit{Name: view.Name, Table: view.Name, SQL: m.viewSQL(view.Name, r.Source)})
}

func (m *migration) warnOfDoubt(view *schema.Table, r viewdef.Resolution) {
	if r.Doubt != "" && !slices.Contains(m.doubted, view.Name) {
		m.doubted = append(m.doubted, view.Name)
		m.Notice(warning, describe(view)+" may have changed its meaning: "+r.Doubt)
	}
}

// resolveViews resolves the views of a table and of its partitions, before these get the coming columns.
func (t *table) resolveViews(coming ...string) {
	t.m.resolveViews(t.Name, coming...)
	for _, child := range t.m.partitionsOf(t.Table) {
		child.resolveViews(coming...)
	}
}

// resolveViews stores the resolved sources of the views that may use an object. See [bind.ResolveView] for coming.
func (m *migration) resolveViews(name string, coming ...string) {
	var edits []schema.Edit
	for _, view := range m.viewsMentioning(name) {
		r, ok := tryResolving(m.viewEnv(), view, coming...)
		m.warnOfDoubt(view, r)
		if !ok || r.Source == view.Source {
			continue
		}

		sql := m.withSource(view, r.Source)
		if r.Doubt == "" && view.Kind == "view" && isCurrent(view, r) {
			sql = m.viewSQL(view.Name, r.Source)
		}
		edits = append(edits, schema.Edit{Name: view.Name, Table: view.Name, SQL: sql})
	}

	if edits != nil {
		m.redefine(edits...)
	}
}

// PrepareForRoutine keeps a new routine from replacing the built-in function of its name in views. It fails
// through [pgsql.Abort].
func PrepareForRoutine(s Session, name string) { (&migration{Session: s}).prepareForRoutine(name) }

func (m *migration) prepareForRoutine(stored string) {
	if name := namespace.Bare(stored); name == stored && pgfunc.Exists(name) && m.schema().IsPostgreSQL() {
		m.resolveViews(name, name+"()")
	}
}

// isCurrent reports whether the stored SQL of a view is what its source is translated to today.
func isCurrent(view *schema.Table, r viewdef.Resolution) bool {
	return sameTranslation(view.SQL, createView(view.Name, view.Source, view.Columns, r.SQL))
}

func columnNames(columns []*schema.Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

// ViewSource returns a query that defines a view or a materialized view with its present meaning.
func ViewSource(s *schema.Schema, view *schema.Table) string {
	if view.Source == "" { // a mail view
		return ""
	}

	r, _ := tryResolving(bind.Env{Schema: s}, view)
	return asDefined(view, r)
}

// asDefined returns the source of a view as it is stored, unless that may now mean something else. The slips that
// earlier releases have stored are repaired.
func asDefined(view *schema.Table, r viewdef.Resolution) string {
	if r.Differs {
		return slip.RepairedSource(r.Source)
	}
	return cmp.Or(r.Repaired, slip.RepairedSource(view.Source))
}
