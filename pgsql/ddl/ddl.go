package ddl

import (
	"errors"
	"slices"
	"strings"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Database is a session of the client whose statement it is.
type Database interface {
	// Schema returns it as it is now.
	Schema() (*schema.Schema, error)
	// Begin makes all that follows one transaction, if it is not. The caller of Run ends that.
	Begin() error
	// Exec runs a step, unless the schema is no longer that which Schema returned last.
	Exec(Step) (rows int64, err error)
	// SetSequence has one go on behind a number.
	SetSequence(q schema.Sequence, last int64) error
	// Zone returns the session's; nil: UTC.
	Zone() *time.Location
	// Warn tells the client of something that is no error.
	Warn(message string)
}

// keySwitch is a [Database] that knows PRAGMA foreign_keys.
type keySwitch interface {
	// ForeignKeysOff reports whether DROP TABLE leaves the rows and keys of other tables alone.
	ForeignKeysOff() bool
}

// Step is a statement in SQLite's words.
type Step struct {
	SQL  string
	Args []any // nil: those of the client's statement
	// Rebuild: foreign keys are not enforced, and nothing follows a table that is renamed.
	Rebuild bool
	// Violation is the error if a row is against a new constraint, of which SQLite says no more.
	Violation error
}

// migration is the state of one statement. It ends at the first error, by [pgsql.Abort].
type migration struct {
	*syntax.Definition
	db      Database
	dialect pgsql.Dialect
	tree    *syntax.Tree
	parts   bind.Parts
	steps   []Step // that have not run yet
}

// alteration is a migration at work on one table.
type alteration struct {
	*migration
	t *schema.Table // as it is to be
}

// Run carries out a tree whose root is a [syntax.Definition].
func Run(db Database, tree *syntax.Tree, dialect pgsql.Dialect) (err error) {
	defer pgsql.Recover(&err)
	m := &migration{Definition: tree.Root.(*syntax.Definition), db: db, dialect: dialect,
		tree: tree}
	m.parts = bind.NewParts(tree, bind.Env{Schema: m.schema(), Dialect: dialect, Zone: db.Zone()})
	m.run()
	if len(m.steps) == 1 { // it needs no transaction of its own, and shares a commit with others
		_, err := db.Exec(m.steps[0])
		return err
	}
	m.flush()
	return nil
}

func (m *migration) run() {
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

// flush runs the steps so far, and returns how many rows the last one gave.
func (m *migration) flush() (rows int64) {
	for _, step := range m.steps {
		pgsql.Abort(m.db.Begin())
		rows = pgsql.Must(m.db.Exec(step))
	}
	m.steps = nil
	return rows
}

// schema returns it as the steps so far leave it.
func (m *migration) schema() *schema.Schema {
	m.flush()
	return pgsql.Must(m.db.Schema())
}

func (m *migration) lookup(name string) *schema.Table { return pgsql.Must(m.schema().Table(name)) }

// table returns a copy to change of one that must exist.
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

// mentioning returns the tables or views whose definitions may have a name.
func (m *migration) mentioning(kind, name string) []schema.Object {
	name, _, _ = strings.Cut(name, `"`) // which is doubled there
	return pgsql.Must(m.schema().Objects("type = ? AND instr(lower(sql), lower(?))", kind, name))
}

// conditions are the errors that DO may ignore. Each is found before anything is changed.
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
