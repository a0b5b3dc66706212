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
	maxCachedTranslations = 128
	maxCachedText         = 2 << 10  // bytes of one statement
	maxTreeText           = 16 << 10 // bytes of a statement whose tree is kept
)

// maxAttempts bounds how often a statement is tried while others change the schema.
const maxAttempts = 20

// statement is a client's SQL statement.
type statement struct {
	continues    bool  // see [storage.SQLStatement.Continues]
	allowsSlips  bool  // see [bind.Env.AllowsSlips]
	listedParams int32 // the number of types in its PREPARE

	syntax.Statement
	declaredParams []types.Type // parameter types that the client specified
	*translation
	query *statement         // of a prepared DECLARE that has parameters
	keys  []storage.SQLValue // its literals, if the translation is that of a template

	// The description of a prepared statement, as sent to the client.
	prepared bool
	reads    bool // it is read-only
	params   []types.Type
	shape    []bind.Column // column types from the schema alone
	columns  []bind.Column
	guessed  bool // Describe of a portal, with its parameters, may know the columns better
	mayLag   bool // a follower has inferred params from its own copy of the schema, without catching up
}

// lexicalDialect returns the dialect by which the client's text is scanned. A connection to a sqlite
// database has PostgreSQL's commands too.
func (s *session) lexicalDialect() pgsql.Dialect {
	if s.databaseIsPostgreSQL() && !s.untranslated() {
		return pgsql.PostgreSQL
	}
	return pgsql.Mixed
}

// nextStatement returns the first statement of a script, and the rest.
func (s *session) nextStatement(script string) (*statement, string) {
	first, rest := syntax.Next(s.lexicalDialect(), script)
	return &statement{Statement: s.withoutDatabase(first)}, rest
}

// hasStatement reports whether a text has more than comments and semicolons.
func (s *session) hasStatement(text string) bool {
	return syntax.VerbIn(s.lexicalDialect(), text) != ""
}

func (s *session) newStatement(text string) *statement {
	return &statement{Statement: s.withoutDatabase(syntax.Read(s.lexicalDialect(), text))}
}

// translation is a statement translated for one version of the schema.
type translation struct {
	bind.Plan
	schema         *schema.Schema // nil: independent of the schema
	dialect        pgsql.Dialect
	zone           *time.Location
	onPath         bool // see [namesCurrentSchema]
	readOnly       bool // SQLite has confirmed that it only reads
	valid          bool // SQLite has accepted it as a template
	declaredParams []types.Type
	tree           *syntax.Tree // nil: it was not parsed, and goes to SQLite unchanged
	parseErr       *pgsql.Error // the syntax error if parsing failed

	mailDefault bool // see [bind.Env]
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
	session         *session
	ctx             context.Context // the current statement's, for callbacks from the binder and the catalogue
	schema          *schema.Schema  // cached; nil: not loaded
	databaseDialect pgsql.Dialect   // of the last schema that was loaded
	namespace       string          // likewise
	migrated        bool            // the open transaction has changed the schema
	imported        bool            // the session has run COPY FROM
	optimistic      bool            // see [executor.readOptimistically]
	translations    map[string]*translation
	catalog         *catalog.Session
	locks           map[string]*advisoryLock
	holds           int // counts the transaction-level holds of those, for savepoints
	drawn           sequenceValue
	keys            foreignKeys
	tx              transaction

	procedure *procedure // the running DO or CALL, or nil
	history   history
	temporary temporary
}

// executorFor returns the session's executor, set up to use ctx.
func (s *session) executorFor(ctx context.Context) *executor {
	s.executor.ctx = ctx
	return &s.executor
}

// Schema returns the cached schema, loading it if necessary.
func (e *executor) Schema() (_ *schema.Schema, err error) {
	if e.schema == nil {
		e.schema, err = schema.Open(func(sql string, args ...any) ([][]any, error) {
			return e.session.sql.Inspect(e.ctx, storage.SQLStatement{SQL: sql, Args: args, Arrival: e.schemaArrival()})
		})
		if err == nil {
			e.databaseDialect = e.schema.Dialect
			e.namespace = e.schema.Namespace
			e.schema.Temporary = e.temporary.prefix
		}
	}

	if e.schema.IsPostgreSQL() {
		e.schema = e.schema.OnPath(e.SearchPath(), e.session.user)
	}
	return e.schema, err
}

// refreshSchema reloads the schema and reports whether it has changed.
func (e *executor) refreshSchema() bool {
	old := e.schema.OnPath(e.SearchPath(), e.session.user)
	e.schema = nil
	now, err := e.Schema()
	if err == nil && old != nil && now.Version == old.Version {
		e.schema = old
	}
	return err == nil && e.schema != old
}

// dialect returns the database's dialect, or else the one that the session has set.
func (e *executor) dialect() pgsql.Dialect {
	if current, err := e.Schema(); err == nil && e.session.untranslated() {
		return pgsql.SQLite
	} else if err == nil && current.Dialect == pgsql.SQLite && e.session.dumping() {
		return pgsql.Mixed
	} else if err == nil && current.Dialect != pgsql.Mixed {
		return current.Dialect
	}

	return cmp.Or(pgsql.Dialect(e.session.settings["trivet.dialect"]), pgsql.Mixed)
}

// isCurrent reports whether t was made for the session's present dialect, schema and time zone.
func (e *executor) isCurrent(t *translation) bool {
	// dialect comes first, because it puts e.schema on the current search path.
	return t != nil && t.dialect == e.dialect() && (t.schema == nil || t.schema == e.schema) && t.zone == e.Zone() &&
		t.mailDefault == e.session.inMailDefault()
}

// translate translates a statement for the cached schema.
func (e *executor) translate(stmt *statement) (*translation, error) {
	return e.translateWith(e.read, stmt)
}

// translateWith returns the cached translation of a statement, or makes one with read and caches it if it
// is short. After an error it tries once more if the schema has changed.
func (e *executor) translateWith(read func(*statement) (*translation, error), stmt *statement) (*translation, error) {
	if t := e.translations[stmt.Text]; e.isCurrent(t) && slices.Equal(t.declaredParams, stmt.declaredParams) {
		return t, nil
	}

	short := len(stmt.Text) <= maxCachedText
	if short {
		stmt.Detach()
	}

	t, err := read(stmt)
	if err != nil && e.refreshSchema() {
		t, err = e.read(stmt)
	}
	if err == nil && short && len(t.SQL) <= maxTreeText && !stmt.allowsSlips { // a client may send the same text
		if e.translations == nil || len(e.translations) >= maxCachedTranslations {
			e.translations = map[string]*translation{}
		}
		e.translations[stmt.Text] = t
	}
	return t, err
}

var (
	transactionVerbs = syntax.NewKeywords("BEGIN START COMMIT END ROLLBACK ABORT SAVEPOINT RELEASE")
	// dataVerbs begin the statements whose meaning or columns depend on the schema.
	dataVerbs = syntax.NewKeywords("SELECT VALUES TABLE WITH ( INSERT REPLACE UPDATE DELETE MERGE CALL EXPLAIN")
)

// read parses and binds a statement, bypassing the cache of translations.
// Outside postgresql databases, a statement with a syntax error is left for SQLite to judge. A definition
// is only parsed.
func (e *executor) read(stmt *statement) (t *translation, err error) {
	defer e.session.contain(&err)

	t = &translation{Plan: bind.Plan{SQL: stmt.Text}, dialect: e.dialect(), zone: e.Zone(),
		declaredParams: stmt.declaredParams, mailDefault: e.session.inMailDefault()}
	if dataVerbs.Has(stmt.Verb) {
		if t.schema, err = e.Schema(); err != nil {
			return nil, err
		}
	}

	if e.dialect() == pgsql.SQLite {
		return e.withoutTranslation(stmt, t)
	}

	if stmt.Dialect != e.session.lexicalDialect() { // the database was converted after the statement was prepared
		stmt.Statement = syntax.Read(e.session.lexicalDialect(), stmt.Source)
	}

	t.tree, err = stmt.Parse(e.namespace)
	if errors.As(err, &t.parseErr) && t.parseErr.State == "42601" {
		return t, e.session.refuseSQLite(t)
	}

	if err == nil {
		err = e.session.refuseSQLite(t)
	}
	if err != nil || t.definition() != nil {
		return t, err
	}

	env := bind.Env{Schema: t.schema, Dialect: t.dialect, Zone: t.zone, Constants: e.session.constants,
		System: e.catalog, Mail: e.mailViews(), MailDefault: t.mailDefault, AllowsSlips: stmt.allowsSlips}
	if t.tree, err = env.ForMailViews(t.tree); err != nil {
		return nil, err
	}

	plan, err := bind.Statement(t.tree, env, stmt.declaredParams)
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
func (e *executor) describe(stmt *statement) (t *translation, d storage.SQLDescription, err error) {
	for range maxAttempts {
		switch t, err = e.translate(stmt); {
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
			err = e.queryCatalog(t, nil, rows.Columns, nil)
			return t, storage.SQLDescription{Columns: rows.Names}, err
		}

		d, err = e.session.sql.Describe(e.ctx, t.SQL)
		if t.schema == nil || err == nil && d.Schema == t.schema.Version || !e.refreshSchema() {
			break
		}
	}

	if err == nil && syntax.Verb(d.Rest) != "" {
		err = errSeveral
	}

	d.Columns = visible(t, d.Columns)
	return t, d, t.withClientOffset(err)
}

// prepare determines the parameters and columns of a statement.
func (e *executor) prepare(stmt *statement) error {
	if err := e.checkAborted(stmt); err != nil {
		return err
	}

	var memory database.Reservation
	defer memory.Release()

	if err := memory.Await(e.ctx, e.treeSize(stmt)); err != nil {
		return err
	}

	t, d, err := e.describe(stmt)
	if err != nil {
		return toCharOffset(err, stmt.Source)
	}

	stmt.translation = t
	stmt.prepared = true
	stmt.shape = t.shapeOf(d.Columns)
	stmt.params = make([]types.Type, max(len(stmt.declaredParams), len(t.Params), d.Parameters))
	copy(stmt.params, stmt.declaredParams)
	copy(stmt.params, t.Params)

	for i := range stmt.params {
		stmt.params[i].OID = cmp.Or(stmt.params[i].OID, types.Any)
	}

	var first []storage.SQLValue
	untyped := func(c bind.Column) bool { return !c.Type.Known() }
	if d.Kind.ReadOnly && slices.ContainsFunc(stmt.shape, untyped) {
		first = e.session.sql.Peek(e.ctx, t.SQL, make([]storage.SQLValue, len(stmt.params)))
		stmt.guessed = first == nil
	}

	stmt.columns = typed(stmt.shape, first)
	stmt.reads = d.Kind.ReadOnly
	stmt.prune()
	return nil
}

// tokenSize approximates the memory of one token with its node, type and translation, in bytes.
const tokenSize = 160

// treeSize returns the memory that translating a long statement takes, if that is still to be done.
func (e *executor) treeSize(stmt *statement) (bytes int64) {
	if len(stmt.Text) <= maxTreeText || len(stmt.Text) > syntax.MaxSize || e.isCurrent(stmt.translation) ||
		e.dialect() == pgsql.SQLite {
		return 0
	}

	for range syntax.Scan(stmt.Text) {
		bytes += tokenSize
	}
	return bytes
}

// prune drops the tree of a long statement, which takes a hundred times the memory of its text. A
// definition is read again when it runs; others lose only details of their errors.
func (stmt *statement) prune() {
	switch {
	case stmt.translation == nil || stmt.tree == nil || max(len(stmt.Text), len(stmt.SQL)) <= maxTreeText:
	case stmt.definition() != nil:
		stmt.translation = nil
	default:
		stump := &syntax.Tree{Locks: stmt.tree.Locks, NoWait: stmt.tree.NoWait}
		if change, ok := stmt.tree.Root.(*syntax.Change); ok {
			stump.Root = &syntax.Change{Verb: change.Verb}
		}

		stmt.tree = stump
		stmt.Written = nil
		stmt.Keys = nil
		stmt.OldKeys = nil
		stmt.Origin = func(int) int { return 0 }
	}
}

// checkAborted returns the error of a failed transaction, so that it takes precedence over other
// errors.
func (e *executor) checkAborted(stmt *statement) error {
	if e.session.sql.Status() != database.TxFailed || transactionVerbs.Has(stmt.Verb) {
		return nil
	}
	return e.do("SELECT 1")
}

// errResultTypeChanged tells drivers to prepare a statement again.
var errResultTypeChanged = &storage.SQLError{State: "0A000", Message: "cached plan must not change result type",
	Hint: "the schema has changed: prepare the statement again"}

// ensureTranslated translates a statement again if it was translated for another schema, dialect or time zone.
// It fails if the result columns of a prepared statement would change.
func (e *executor) ensureTranslated(stmt *statement) (err error) {
	if e.isCurrent(stmt.translation) {
		return nil
	}

	if !stmt.prepared {
		if stmt.translation, stmt.keys = e.byTemplate(stmt); stmt.translation == nil {
			stmt.translation, err = e.translateWith(e.readOptimistically, stmt)
		}
		return err
	}

	t, d, err := e.describe(stmt)
	if err != nil {
		return err
	}

	same := func(a, b bind.Column) bool {
		return a.Name == b.Name && a.Type.OID == b.Type.OID && a.Type.Scale == b.Type.Scale &&
			len(a.Type.Fields()) == len(b.Type.Fields())
	}

	if !slices.EqualFunc(stmt.shape, t.shapeOf(d.Columns), same) {
		return errResultTypeChanged
	}

	for i, c := range t.shapeOf(d.Columns) {
		if c.Width != nil { // record later overflows in the new schema
			stmt.columns[i].Width = c.Width
		}
	}

	stmt.translation = t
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
