package pgwire

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/pgwire/catalog"
	"trivet/storage"
	"trivet/storage/database"
)

// Limits of a session's translation cache.
const (
	keptTranslations = 128
	keptText         = 2 << 10  // bytes of one statement
	keptTree         = 16 << 10 // bytes of a statement whose tree is kept
)

// attempts bounds how often a statement is tried while others change the schema.
const attempts = 20

// statement is a client's SQL statement.
type statement struct {
	continues bool // see [storage.SQLStatement.Continues]

	syntax.Statement
	given []types.Type // parameter types that the client specified
	*translation
	keys []storage.SQLValue // its literals, if the translation is that of a template

	// The description of a prepared statement, as sent to the client.
	prepared bool
	reads    bool // it is read-only
	params   []types.Type
	shape    []bind.Column // column types from the schema alone
	columns  []bind.Column
	guessed  bool // Describe of a portal, with its parameters, may know the columns better
}

// lexicalDialect returns the dialect by which the client's text is scanned. A connection to a sqlite
// database has PostgreSQL's commands too.
func (n *session) lexicalDialect() pgsql.Dialect {
	if n.databaseIsPostgreSQL() && !n.untranslated() {
		return pgsql.PostgreSQL
	}
	return pgsql.Mixed
}

// nextStatement returns the first statement of a script, and the rest.
func (n *session) nextStatement(script string) (*statement, string) {
	s, rest := syntax.Next(n.lexicalDialect(), script)
	return &statement{Statement: s}, rest
}

// hasStatement reports whether a text has more than comments and semicolons.
func (n *session) hasStatement(text string) bool {
	return syntax.VerbIn(n.lexicalDialect(), text) != ""
}

func (n *session) newStatement(text string) *statement {
	return &statement{Statement: syntax.Read(n.lexicalDialect(), text)}
}

// translation is a statement translated for one version of the schema.
type translation struct {
	bind.Plan
	schema   *schema.Schema // nil: independent of the schema
	dialect  pgsql.Dialect
	zone     *time.Location
	onPath   bool // see [namesCurrentSchema]
	readOnly bool // SQLite has found it to be
	valid    bool // SQLite has accepted it as a template
	given    []types.Type
	tree     *syntax.Tree // nil: it was not parsed, and goes to SQLite unchanged
	parseErr *pgsql.Error // the syntax error if parsing failed
}

func (t *translation) definition() *syntax.Definition {
	if t.tree == nil {
		return nil
	}
	d, _ := t.tree.Root.(*syntax.Definition)
	return d
}

// executor is the part of a session that translates and runs statements.
type executor struct {
	n            *session
	ctx          context.Context // the current statement's, for callbacks from the binder and the catalogue
	schema       *schema.Schema  // cached; nil: not loaded
	declared     pgsql.Dialect   // of the last schema that was loaded
	namespace    string          // likewise
	migrated     bool            // the open transaction has changed the schema
	imported     bool            // the session has run COPY FROM
	optimistic   bool            // see [executor.readOptimistically]
	translations map[string]*translation
	catalog      *catalog.Session
	locks        map[string]*advisoryLock
	holds        int // counts the transaction-level holds of those, for savepoints
	drawn        drawn
	keys         foreignKeys
	tx           transaction

	procedure *procedure // the running DO or CALL, or nil
	history   history
	temporary temporary
}

// in returns the session's executor, set up to use ctx.
func (n *session) in(ctx context.Context) *executor {
	n.executor.ctx = ctx
	return &n.executor
}

// Schema returns the cached schema, loading it if necessary.
func (e *executor) Schema() (_ *schema.Schema, err error) {
	if e.schema == nil {
		e.schema, err = schema.Open(func(sql string, args ...any) ([][]any, error) {
			return e.n.sql.Inspect(e.ctx, storage.SQLStatement{SQL: sql, Args: args, Arrival: e.schemaArrival()})
		})
		if err == nil {
			e.declared = e.schema.Dialect
			e.namespace = e.schema.Namespace
			e.schema.Temporary = e.temporary.prefix
		}
	}

	if e.schema.IsPostgreSQL() {
		e.schema = e.schema.OnPath(e.SearchPath(), e.n.user)
	}
	return e.schema, err
}

// outdated reloads the schema and reports whether it has changed.
func (e *executor) outdated() bool {
	old := e.schema.OnPath(e.SearchPath(), e.n.user)
	e.schema = nil
	now, err := e.Schema()
	if err == nil && old != nil && now.Version == old.Version {
		e.schema = old
	}
	return err == nil && e.schema != old
}

// dialect returns the database's dialect, or else the one that the session has set.
func (e *executor) dialect() pgsql.Dialect {
	if s, err := e.Schema(); err == nil && s.IsPostgreSQL() && e.n.untranslated() {
		return pgsql.SQLite
	} else if err == nil && s.Dialect == pgsql.SQLite && e.n.dumping() {
		return pgsql.Mixed
	} else if err == nil && s.Dialect != pgsql.Mixed {
		return s.Dialect
	}

	return cmp.Or(pgsql.Dialect(e.n.settings["trivet.dialect"]), pgsql.Mixed)
}

func (e *executor) current(t *translation) bool {
	// dialect comes first, because it puts e.schema on the current search path.
	return t != nil && t.dialect == e.dialect() && (t.schema == nil || t.schema == e.schema) && t.zone == e.Zone()
}

// translate translates a statement for the cached schema.
func (e *executor) translate(s *statement) (*translation, error) { return e.translateWith(e.read, s) }

// translateWith is like translate, and makes its first attempt with read.
func (e *executor) translateWith(read func(*statement) (*translation, error), s *statement) (*translation, error) {
	if t := e.translations[s.Text]; e.current(t) && slices.Equal(t.given, s.given) {
		return t, nil
	}

	short := len(s.Text) <= keptText
	if short {
		s.Detach()
	}

	t, err := read(s)
	if err != nil && e.outdated() {
		t, err = e.read(s)
	}
	if err == nil && short && len(t.SQL) <= keptTree {
		if e.translations == nil || len(e.translations) >= keptTranslations {
			e.translations = map[string]*translation{}
		}
		e.translations[s.Text] = t
	}
	return t, err
}

var (
	transactionVerbs = syntax.NewKeywords("BEGIN START COMMIT END ROLLBACK ABORT SAVEPOINT RELEASE")
	// dataVerbs begin the statements whose meaning or columns depend on the schema.
	dataVerbs = syntax.NewKeywords("SELECT VALUES TABLE WITH ( INSERT REPLACE UPDATE DELETE MERGE CALL EXPLAIN")
)

func (e *executor) read(s *statement) (t *translation, err error) {
	t = &translation{Plan: bind.Plan{SQL: s.Text}, dialect: e.dialect(), zone: e.Zone(),
		given: s.given}
	if dataVerbs.Has(s.Verb) {
		if t.schema, err = e.Schema(); err != nil {
			return nil, err
		}
	}

	if e.dialect() == pgsql.SQLite {
		return e.withoutTranslation(s, t)
	}

	if s.Dialect != e.n.lexicalDialect() { // the database was converted after the statement was prepared
		s.Statement = syntax.Read(e.n.lexicalDialect(), s.Source)
	}

	t.tree, err = s.Parse(e.namespace)
	if errors.As(err, &t.parseErr) && t.parseErr.State == "42601" {
		return t, e.n.refuseSQLite(t)
	}

	if err == nil {
		err = e.n.refuseSQLite(t)
	}
	if err != nil || t.definition() != nil {
		return t, err
	}

	env := bind.Env{Schema: t.schema, Dialect: t.dialect, Zone: t.zone, Constants: e.n.constants,
		System: e.catalog, Mail: e.mailViews()}
	plan, err := bind.Statement(t.tree, env, s.given)
	if err != nil {
		return nil, err
	}

	t.Plan = *plan
	t.onPath = t.schema.IsPostgreSQL() && slices.ContainsFunc(t.tree.Tokens, namesCurrentSchema)
	return t, nil
}

var errSeveral = &storage.SQLError{State: "42601",
	Message: "cannot insert multiple commands into a prepared statement"}

// describe translates a statement for the current schema, and has SQLite prepare it.
func (e *executor) describe(s *statement) (t *translation, d storage.SQLDescription, err error) {
	for range attempts {
		switch t, err = e.translate(s); {
		case err != nil:
			return t, d, err
		case t.definition() != nil:
			return t, storage.SQLDescription{Parameters: t.tree.Params}, nil
		case t.Call != nil:
			return t, storage.SQLDescription{Columns: t.callColumns()}, nil
		case t.schema.Filled(t.Tables):
			e.schema = nil
			continue
		case t.System:
			var rows storage.SQLRows
			err = e.askCatalog(t, nil, rows.Columns, nil)
			return t, storage.SQLDescription{Columns: rows.Names}, err
		}

		d, err = e.n.sql.Describe(e.ctx, t.SQL)
		if t.schema == nil || err == nil && d.Schema == t.schema.Version || !e.outdated() {
			break
		}
	}

	if err == nil && syntax.Verb(d.Rest) != "" {
		err = errSeveral
	}

	d.Columns = visible(t, d.Columns)
	return t, d, t.traced(err)
}

// prepare determines the parameters and columns of a statement.
func (e *executor) prepare(s *statement) error {
	if err := e.checkAborted(s); err != nil {
		return err
	}

	var memory database.Reservation
	defer memory.Release()

	if err := memory.Await(e.ctx, e.treeSize(s)); err != nil {
		return err
	}

	t, d, err := e.describe(s)
	if err != nil {
		return toCharOffset(err, s.Source)
	}

	s.translation, s.prepared, s.shape = t, true, t.shapeOf(d.Columns)
	s.params = make([]types.Type, max(len(s.given), len(t.Params), d.Parameters))
	copy(s.params, s.given)
	copy(s.params, t.Params)

	for i := range s.params {
		s.params[i].OID = cmp.Or(s.params[i].OID, types.Any)
	}

	var first []storage.SQLValue
	untyped := func(c bind.Column) bool { return !c.Type.Known() }
	if d.Kind.ReadOnly && slices.ContainsFunc(s.shape, untyped) {
		first = e.n.sql.Peek(e.ctx, t.SQL, make([]storage.SQLValue, len(s.params)))
		s.guessed = first == nil
	}

	s.columns = typed(s.shape, first)
	s.reads = d.Kind.ReadOnly
	s.prune()
	return nil
}

// tokenSize approximates the memory of one token with its node, type and translation, in bytes.
const tokenSize = 160

// treeSize returns the memory that translating a long statement takes, if that is still to be done.
func (e *executor) treeSize(s *statement) (bytes int64) {
	if len(s.Text) <= keptTree || len(s.Text) > syntax.MaxSize || e.current(s.translation) ||
		e.dialect() == pgsql.SQLite {
		return 0
	}

	for range syntax.Scan(s.Text) {
		bytes += tokenSize
	}
	return bytes
}

// prune drops the tree of a long statement, which takes a hundred times the memory of its text. A
// definition is read again when it runs; others lose only details of their errors.
func (s *statement) prune() {
	switch {
	case s.translation == nil || s.tree == nil || max(len(s.Text), len(s.SQL)) <= keptTree:
	case s.definition() != nil:
		s.translation = nil
	default:
		stump := &syntax.Tree{Locks: s.tree.Locks, NoWait: s.tree.NoWait}
		if change, ok := s.tree.Root.(*syntax.Change); ok {
			stump.Root = &syntax.Change{Verb: change.Verb}
		}

		s.tree = stump
		s.Written = nil
		s.Keys = nil
		s.OldKeys = nil
		s.Origin = func(int) int { return 0 }
	}
}

// checkAborted returns the error of a failed transaction, so that it takes precedence over other
// errors.
func (e *executor) checkAborted(s *statement) error {
	if e.n.sql.Status() != database.TxFailed || transactionVerbs.Has(s.Verb) {
		return nil
	}
	return e.do("SELECT 1")
}

// errShape tells drivers to prepare a statement again.
var errShape = &storage.SQLError{State: "0A000", Message: "cached plan must not change result type",
	Hint: "the schema has changed: prepare the statement again"}

// renew translates a statement again if it was translated for another schema, dialect or time zone.
func (e *executor) renew(s *statement) (err error) {
	if e.current(s.translation) {
		return nil
	}

	if !s.prepared {
		if s.translation, s.keys = e.byTemplate(s); s.translation == nil {
			s.translation, err = e.translateWith(e.readOptimistically, s)
		}
		return err
	}

	t, d, err := e.describe(s)
	if err != nil {
		return err
	}

	same := func(a, b bind.Column) bool {
		return a.Name == b.Name && a.Type.OID == b.Type.OID && a.Type.Scale == b.Type.Scale &&
			len(a.Type.Fields()) == len(b.Type.Fields())
	}

	if !slices.EqualFunc(s.shape, t.shapeOf(d.Columns), same) {
		return errShape
	}

	for i, c := range t.shapeOf(d.Columns) {
		if c.Width != nil { // record later overflows in the new schema
			s.columns[i].Width = c.Width
		}
	}

	s.translation = t
	return nil
}

// shapeOf returns a result's columns, with the types from the binder or else from SQLite.
func (t *translation) shapeOf(columns []storage.SQLColumn) (shape []bind.Column) {
	for i, c := range columns {
		column := bind.Column{Name: c.Name}
		if len(t.Columns) == len(columns) {
			column = t.Columns[i]
		}
		if !column.Type.Known() {
			column.Type = types.Declared(c.Declared)
		}
		shape = append(shape, column)
	}
	return shape
}

// typed gives each untyped column the type of its value in the first row, if there is one.
func typed(shape []bind.Column, first builtin.Args) []bind.Column {
	columns := slices.Clone(shape)
	for i, c := range columns {
		if !c.Type.Known() {
			columns[i].Type = types.OfValue(first.At(i))
		}
	}
	return columns
}
