package pgwire

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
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

// Bounds of the translations that a session keeps.
const (
	keptTranslations = 128
	keptText         = 2 << 10  // bytes of one
	keptTree         = 16 << 10 // bytes of a statement whose tree is kept
)

// attempts bounds how often a statement is tried while others change the schema.
const attempts = 20

// statement is one of a client.
type statement struct {
	text  string
	verb  string
	given []types.Type // of the parameters, as far as the client named them
	*translation
	keys []storage.SQLValue // its literals, if the translation is that of a template

	// What the client is told of one that it prepares.
	prepared bool
	reads    bool // and changes nothing
	params   []types.Type
	shape    []bind.Column // as far as the schema says
	columns  []bind.Column
	guessed  bool // Describe of a portal, with its parameters, may know the columns better
}

func newStatement(text string) *statement { return &statement{text: text, verb: syntax.Verb(text)} }

// translation is what a text means on one version of the schema.
type translation struct {
	bind.Plan
	schema  *schema.Schema // nil: it means the same on all
	dialect pgsql.Dialect
	zone    *time.Location
	valid   bool // as a template: SQLite has taken it
	given   []types.Type
	tree    *syntax.Tree // nil: it was not read, and goes to SQLite as it is
	unread  *pgsql.Error // why
}

func (t *translation) definition() *syntax.Definition {
	if t.tree == nil {
		return nil
	}
	d, _ := t.tree.Root.(*syntax.Definition)
	return d
}

// executor is the side of a session that translates statements and has them run.
type executor struct {
	n        *session
	ctx      context.Context // of the statement, for what the binder and the catalogue call back
	schema   *schema.Schema  // as it was read last; nil: it is to be read
	migrated bool            // the open transaction has changed it
	known    map[string]*translation
	catalog  *catalog.Session
	locks    map[string]*advisoryLock
	drawn    drawn
	keys     foreignKeys
}

// in returns the executor, at work for a statement.
func (n *session) in(ctx context.Context) *executor {
	n.executor.ctx = ctx
	return &n.executor
}

// Schema returns the schema as it was read last.
func (e *executor) Schema() (_ *schema.Schema, err error) {
	if e.schema == nil {
		e.schema, err = schema.Open(func(sql string, args ...any) ([][]any, error) {
			return e.n.sql.Inspect(e.ctx, storage.SQLStatement{SQL: sql, Args: args})
		})
	}
	return e.schema, err
}

// outdated looks whether the schema has changed since it was read.
func (e *executor) outdated() bool {
	old := e.schema
	e.schema = nil
	now, err := e.Schema()
	if err == nil && old != nil && now.Version == old.Version {
		e.schema = old
	}
	return err == nil && e.schema != old
}

func (e *executor) dialect() pgsql.Dialect {
	return cmp.Or(pgsql.Dialect(e.n.settings["trivet.dialect"]), pgsql.Mixed)
}

func (e *executor) current(t *translation) bool {
	return t != nil && (t.schema == nil || t.schema == e.schema) && t.dialect == e.dialect() &&
		t.zone == e.Zone()
}

// translate returns what a statement means on the schema as it was read last.
func (e *executor) translate(s *statement) (*translation, error) {
	if t := e.known[s.text]; e.current(t) && slices.Equal(t.given, s.given) {
		return t, nil
	}
	short := len(s.text) <= keptText
	if short { // it may be part of a long script, which is not to be kept with it
		s.text = strings.Clone(s.text)
	}
	t, err := e.read(s)
	if err != nil && e.outdated() {
		t, err = e.read(s)
	}
	if err == nil && short && len(t.SQL) <= keptTree {
		if e.known == nil || len(e.known) >= keptTranslations {
			e.known = map[string]*translation{}
		}
		e.known[s.text] = t
	}
	return t, err
}

var (
	transactionVerbs = syntax.NewKeywords("BEGIN START COMMIT END ROLLBACK ABORT SAVEPOINT RELEASE")
	// dataVerbs begin the statements whose meaning or columns depend on the schema.
	dataVerbs = syntax.NewKeywords("SELECT VALUES WITH ( INSERT REPLACE UPDATE DELETE EXPLAIN")
)

func (e *executor) read(s *statement) (t *translation, err error) {
	t = &translation{Plan: bind.Plan{SQL: s.text}, dialect: e.dialect(), zone: e.Zone(),
		given: s.given}
	if dataVerbs.Has(s.verb) {
		if t.schema, err = e.Schema(); err != nil {
			return nil, err
		}
	}
	if e.dialect() == pgsql.SQLite {
		return t, nil
	}
	if t.tree, err = syntax.Parse(s.text); errors.As(err, &t.unread) && t.unread.State == "42601" {
		return t, nil
	}
	if err != nil || t.definition() != nil {
		return t, err
	}
	env := bind.Env{Schema: t.schema, Dialect: t.dialect, Zone: t.zone, Constants: e.n.constants,
		System: e.catalog}
	plan, err := bind.Statement(t.tree, env, s.given)
	if err != nil {
		return nil, err
	}
	t.Plan = *plan
	return t, nil
}

var errSeveral = &storage.SQLError{State: "42601",
	Message: "cannot insert multiple commands into a prepared statement"}

// describe translates a statement on the schema as it is now, and has SQLite prepare it.
func (e *executor) describe(s *statement) (t *translation, d storage.SQLDescription, err error) {
	for range attempts {
		switch t, err = e.translate(s); {
		case err != nil:
			return t, d, err
		case t.definition() != nil:
			return t, storage.SQLDescription{Parameters: t.tree.Params}, nil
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
	return t, d, t.traced(err)
}

// prepare finds out the parameters and columns of a statement.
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
		return placed(err, s.text)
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
	s.columns, s.reads = typed(s.shape, first), d.Kind.ReadOnly
	s.prune()
	return nil
}

// tokenSize is about the memory of a token with its node, its type and its translation.
const tokenSize = 160

// treeSize returns the memory that translating a long statement takes, if that is still to be done.
func (e *executor) treeSize(s *statement) (bytes int64) {
	if len(s.text) <= keptTree || len(s.text) > syntax.MaxSize || e.current(s.translation) ||
		e.dialect() == pgsql.SQLite {
		return 0
	}
	for range syntax.Scan(s.text) {
		bytes += tokenSize
	}
	return bytes
}

// prune drops the tree of a long statement, which takes a hundred times the memory of its text. A
// definition is read again when it runs; others lose only details of their errors.
func (s *statement) prune() {
	switch {
	case s.translation == nil || s.tree == nil || max(len(s.text), len(s.SQL)) <= keptTree:
	case s.definition() != nil:
		s.translation = nil
	default:
		stump := &syntax.Tree{Locks: s.tree.Locks, NoWait: s.tree.NoWait}
		if change, ok := s.tree.Root.(*syntax.Change); ok {
			stump.Root = &syntax.Change{Verb: change.Verb}
		}
		s.tree, s.Written, s.Keys, s.Origin = stump, nil, nil, func(int) int { return 0 }
	}
}

// checkAborted has a transaction that has failed say so, before anything else can go wrong.
func (e *executor) checkAborted(s *statement) error {
	if e.n.sql.Status() != database.TxFailed || transactionVerbs.Has(s.verb) {
		return nil
	}
	return e.do("SELECT 1")
}

// errShape has drivers prepare a statement anew.
var errShape = &storage.SQLError{State: "0A000", Message: "cached plan must not change result type",
	Hint: "the schema has changed: prepare the statement again"}

// renew has a statement translated for the schema as it was read last.
func (e *executor) renew(s *statement) (err error) {
	if e.current(s.translation) {
		return nil
	}
	if !s.prepared {
		if s.translation, s.keys = e.byTemplate(s); s.translation == nil {
			s.translation, err = e.translate(s)
		}
		return err
	}
	t, d, err := e.describe(s)
	if err != nil {
		return err
	}
	same := func(a, b bind.Column) bool {
		return a.Name == b.Name && a.Type.OID == b.Type.OID && a.Type.Scale == b.Type.Scale
	}
	if !slices.EqualFunc(s.shape, t.shapeOf(d.Columns), same) {
		return errShape
	}
	for i, c := range t.shapeOf(d.Columns) {
		if c.Width != nil { // what is learnt of it goes into the new schema
			s.columns[i].Width = c.Width
		}
	}
	s.translation = t
	return nil
}

// shapeOf returns the columns of a result by what the binder and SQLite know of them.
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

// typed gives columns without a type that of their value in the first row, if there is one.
func typed(shape []bind.Column, first builtin.Args) []bind.Column {
	columns := slices.Clone(shape)
	for i, c := range columns {
		if !c.Type.Known() {
			columns[i].Type = types.OfValue(first.At(i))
		}
	}
	return columns
}
