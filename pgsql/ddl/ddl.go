package ddl

import (
	"errors"
	"slices"
	"strings"
	"time"

	"trivet/internal/pgsql/pgddl"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Database is the client's session, in which the statement runs.
type Database interface {
	pgddl.Session
	// Begin starts a transaction unless one is open. The caller of Run ends it.
	Begin() error
	// Exec runs a step. It fails if the schema has changed since Schema last returned it.
	Exec(Step) (rows int64, err error)
	// SetSequence makes q continue after last.
	SetSequence(q schema.Sequence, last int64) error
	// Zone returns the session's time zone, or nil for UTC.
	Zone() *time.Location
	// Warn sends a warning to the client.
	Warn(message string)
	// ChecksBodies reports the setting check_function_bodies. Dumps turn it off, since they create functions
	// before tables.
	ChecksBodies() bool
	// ForeignKeysOff reports whether DROP TABLE leaves the rows and keys of other tables alone.
	ForeignKeysOff() bool
}

// Step is one statement in SQLite's dialect.
type Step struct {
	SQL  string
	Args []any // nil: use the arguments of the client's statement
	// Rebuild turns off foreign keys, and keeps references from following a renamed table.
	Rebuild bool
	// Violation replaces SQLite's unspecific error if a row violates a new constraint.
	Violation error
}

// migration holds the state of one statement. It stops at the first error, through [pgsql.Abort].
type migration struct {
	*syntax.Definition
	db      Database
	dialect pgsql.Dialect
	tree    *syntax.Tree
	parts   bind.Parts
	steps   []Step // that have not run yet
}

// alteration is a migration of one table.
type alteration struct {
	*migration
	t *schema.Table // the new definition
}

// Run executes a tree whose root is a [syntax.Definition].
func Run(db Database, tree *syntax.Tree, dialect pgsql.Dialect) (err error) {
	defer pgsql.Recover(&err)
	m := &migration{Definition: tree.Root.(*syntax.Definition), db: db, dialect: dialect,
		tree: tree}
	m.parts = bind.NewParts(tree, bind.Env{Schema: m.schema(), Dialect: dialect, Zone: db.Zone()})
	routineChange{migration: m}.runWithTriggers()
	if len(m.steps) == 1 { // a single step needs no transaction, so it can share a commit with others
		_, err := db.Exec(m.steps[0])
		return err
	}
	m.flush()
	return nil
}

func (m *migration) run() {
	if m.Routine {
		m.changeRoutine()
		return
	} else if m.Outline {
		pgsql.Abort(pgddl.Run(m.session(), m.tree))
		return
	}
	for _, name := range m.Names {
		if m.Object != "COLUMN" && name.Qualifier != "" &&
			!strings.EqualFold(name.Qualifier, "main") {
			refuseSchema(name.Qualifier)
		}
	}
	switch m.Verb {
	case "CREATE":
		m.create()
	case "ALTER":
		m.alter()
	case "DROP":
		m.drop()
	case "TRUNCATE":
		m.truncate()
	case "COMMENT":
		m.comment()
	case "DO":
		m.block()
	}
}

func fail(state, format string, args ...any) { pgsql.Abort(pgsql.Errorf(state, format, args...)) }

func refuse(feature, hint string) { pgsql.Abort(pgsql.Unsupported(feature, hint)) }

func refuseSchema(name string) {
	refuse("the schema "+syntax.QuoteName(name), "use the schema public, or another database")
}

func (m *migration) name() string { return m.Names[0].Name }

func (m *migration) exec(sql string, args ...any) {
	m.steps = append(m.steps, Step{SQL: sql, Args: args})
}

func (m *migration) unchecked(sql string) {
	m.steps = append(m.steps, Step{SQL: sql, Rebuild: true})
}

// flush runs the pending steps, and returns the number of rows that the last one returned.
func (m *migration) flush() (rows int64) {
	for _, step := range m.steps {
		pgsql.Abort(m.db.Begin())
		rows = pgsql.Must(m.db.Exec(step))
	}
	m.steps = nil
	return rows
}

// schema runs the pending steps and returns the resulting schema.
func (m *migration) schema() *schema.Schema {
	m.flush()
	return pgsql.Must(m.db.Schema())
}

func (m *migration) lookup(name string) *schema.Table { return pgsql.Must(m.schema().Table(name)) }

// table returns a modifiable copy of a table, and aborts if it does not exist.
func (m *migration) table(name string) alteration {
	found := m.lookup(name)
	if found == nil {
		fail("42P01", "no such table: %s", name)
		return alteration{}
	}
	t := m.schema().Describe(found.Object)
	t.Dependents = found.Dependents
	return alteration{m, t}
}

// mentioning returns the tables or views whose definitions may contain name.
func (m *migration) mentioning(kind, name string) []schema.Object {
	name, _, _ = strings.Cut(name, `"`) // a quote is doubled in SQL
	return pgsql.Must(m.schema().Objects("type = ? AND instr(lower(sql), lower(?))", kind, name))
}

// conditions maps the errors that DO may ignore to their names. Each is detected before anything is
// changed.
var conditions = map[string]string{
	"42710": "duplicate_object", "42701": "duplicate_column", "42704": "undefined_object",
}

func (m *migration) block() {
	pgsql.Abort(m.db.Begin())
	for i, sql := range m.Texts {
		tree := pgsql.Must(syntax.Parse(sql))
		d, ok := tree.Root.(*syntax.Definition)
		if !ok {
			refuse("this statement within DO", "send it by itself")
		}
		err := Run(m.db, tree, m.dialect)
		untouched := i == 0 && len(d.Actions) <= 1 && len(d.Names) <= 1
		if e, ok := errors.AsType[*pgsql.Error](err); ok && untouched {
			if slices.Contains(m.Ignored, conditions[e.State]) {
				return
			}
		}
		pgsql.Abort(err)
	}
}

// session returns the database with the methods that more than single statements need. It runs the
// pending steps first.
func (m *migration) session() pgddl.Session {
	m.flush()
	return m.db
}
