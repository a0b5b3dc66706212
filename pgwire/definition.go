package pgwire

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/ddl"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// migration is one statement that changes the schema. It is the session that packages ddl, pgddl
// and altertable work on.
type migration struct {
	*executor
	tree            *syntax.Tree
	args            []storage.SQLValue // of CREATE TABLE … AS
	tag             string             // if it is not the usual one
	seed            uint64
	maxChange       int64 // see [storage.SQLStatement.MaxChange]
	ownsTransaction bool  // the migration began the transaction itself
	wrote           bool  // a step has changed something
	allowsSlips     bool  // see [bind.Env.AllowsSlips]
	large           bool  // it does not fit in one transaction
	silent          bool  // it is being repeated, so the client has had its notices
}

// history records what an open transaction has done, as long as that can be done again without the
// client noticing.
type history struct {
	migrations []*migration
	read       bool // the client has seen rows
	final      bool // it has changed rows, taken locks or set savepoints
}

// note records a statement that is not a step of a migration.
func (h *history) note(in storage.SQLStatement, kind database.StatementKind) {
	if kind.Transaction != "" {
		*h = history{}
	} else {
		h.read = true
		h.final = h.final || !kind.ReadOnly || in.Lock || kind.Savepoint != "" || kind.ForeignKeys != ""
	}
}

// migrate runs a statement that changes the schema, and returns its command tag.
// If the change is too large for one transaction, it runs again in parts. That may restart the
// transaction, so each statement is kept in its [history].
func (e *executor) migrate(stmt *statement, args []storage.SQLValue) (tag string, err error) {
	tree := stmt.tree
	e.refreshSchema() // refresh now, since the statement may have no step that detects a stale schema
	if err := e.session.checkDates(tree); err != nil {
		return "", err
	}

	e.drawn = sequenceValue{}
	before, open := e.history, e.session.sql.Status() != database.TxIdle
	if !open {
		before = history{}
	}

	m := &migration{executor: e, tree: tree, args: args, allowsSlips: stmt.allowsSlips, seed: rand.Uint64()}
	if m.repeatable(before) && m.sparesWriters() {
		m.maxChange = e.session.server.partsFrom
	}

	err = m.attempt()
	m.maxChange = 0
	if exceedsTransaction(err) {
		err = m.inParts(err, before, open)
	}

	e.history = before
	if open && err == nil && len(before.migrations) < maxRepeated {
		e.history.migrations = append(before.migrations, m)
	} else {
		e.history.final = true
	}

	d := tree.Root.(*syntax.Definition)
	if d.Verb == "COMMENT" || d.Object == "" {
		return cmp.Or(m.tag, d.Verb), err
	}
	return cmp.Or(m.tag, d.Verb+" "+d.Object), err
}

// repeatable reports whether a transaction can be rolled back and restored from its history.
func (m *migration) repeatable(h history) bool { return !h.final && (!h.read || m.readCommitted()) }

// sparesWriters reports whether a large table should be changed in parts, which is slower but lets others
// write. That is pointless in a restore, and PostgreSQL's users ask for it by CONCURRENTLY.
func (m *migration) sparesWriters() bool {
	d := m.tree.Root.(*syntax.Definition)
	if d.Verb != "CREATE" || d.Object != "INDEX" {
		return d.Verb == "ALTER" && !m.imported
	}
	concurrently := slices.ContainsFunc(m.tree.Tokens, func(t syntax.Token) bool { return t.Is("CONCURRENTLY") })
	return concurrently || !m.session.databaseIsPostgreSQL() && !m.imported
}

// maxRepeated limits the statements that a transaction keeps in its history.
const maxRepeated = 200

// attempt runs the statement once.
// It ends the transaction if the statement began one.
func (m *migration) attempt() error {
	m.ownsTransaction = false
	m.wrote = false
	err := m.define()
	if !m.ownsTransaction {
		return err
	}
	if err = m.end(err); database.StateOf(err) == database.StateConflict {
		return errStale // safe to retry: the client has seen no result
	}
	return err
}

func (m *migration) define() (err error) {
	defer m.session.contain(&err)
	return ddl.Run(m, m.tree, m.dialect())
}

// exceedsTransaction reports whether err is a limit on what one transaction may change. Other limits have
// the same state, so the hint decides.
func exceedsTransaction(err error) bool {
	e, ok := errors.AsType[*storage.SQLError](err)
	return ok && e.State == database.StateTooLong && strings.HasSuffix(e.Hint, "in one transaction")
}

var copyName = regexp.MustCompile(`trivet_temp_\w+#copy\w+`)

// inParts runs a statement again that has failed with tooLarge, after copying its tables outside of
// the transaction. A client's transaction is rolled back for that, and then restored by repeating
// its earlier statements.
func (m *migration) inParts(tooLarge error, before history, open bool) (err error) {
	if !m.repeatable(before) {
		e, _ := errors.AsType[*storage.SQLError](tooLarge)
		return &storage.SQLError{State: e.State, Message: e.Message, Hint: "run this statement " +
			"outside a transaction, or first in one; a large table is then changed in parts"}
	}

	m.large = true
	m.silent = true
	table := ""
	for range maxAttempts {
		if open {
			err = m.restart(before.migrations)
		}
		if err == nil {
			err = m.attempt()
		}

		needed, ok := errors.AsType[*altertable.NeedsCopy](err)
		if database.StateOf(err) == database.StateStale {
			err = nil
			m.schema = nil
			continue
		}
		if !ok {
			return renamed(err, copyName, table)
		}

		table = needed.Old.Name
		err = m.copy(needed, open)
		if e, ok := errors.AsType[*pgsql.Error](err); ok && e.State == "54000" {
			return m.atOnce(err, before, open)
		} else if err != nil {
			return renamed(err, copyName, table)
		}
	}

	return pgsql.Errorf("55006", "other sessions keep changing the database's schema; try again")
}

// atOnce runs the statement as one large transaction, because its table cannot be copied. It returns
// notCopied if the limits forbid that.
func (m *migration) atOnce(notCopied error, before history, open bool) error {
	m.large = false
	if open {
		if err := m.restart(before.migrations); err != nil {
			return err
		}
	}

	if err := m.attempt(); !exceedsTransaction(err) {
		return err
	}
	return notCopied
}

// restart rolls the client's transaction back, begins it again and repeats its statements.
func (m *migration) restart(earlier []*migration) error {
	if err := cmp.Or(m.control("ROLLBACK"), m.control("BEGIN")); err != nil {
		return err
	}

	for _, again := range earlier {
		again.silent = true
		if err := again.attempt(); err != nil {
			return err
		}
	}
	return nil
}

// control ends or begins the transaction in the database only: for the session it goes on.
func (m *migration) control(verb string) error {
	_, _, err := m.session.sql.Run(m.ctx, m.inTransaction(storage.SQLStatement{SQL: verb}), &storage.SQLRows{})
	m.schema = nil
	return err
}

// copy copies a table outside of the transaction.
func (m *migration) copy(needed *altertable.NeedsCopy, open bool) (err error) {
	if open {
		if err := m.control("ROLLBACK"); err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, m.control("BEGIN")) }()
	}

	if _, err := m.Temporary(); err != nil {
		return err
	}

	m.temporary.copies = true
	return needed.Copy(autocommit{m.executor})
}

// renamed replaces the internal names in the message of an error.
func renamed(err error, internal *regexp.Regexp, name string) error {
	e, ok := errors.AsType[*storage.SQLError](err)
	if !ok || !internal.MatchString(e.Message) {
		return err
	}

	named := *e
	named.Message = internal.ReplaceAllLiteralString(e.Message, name)
	return &named
}

// autocommit is a [altertable.Database] on which each step is a transaction.
type autocommit struct{ e *executor }

// Schema implements [altertable.Database].
func (a autocommit) Schema() (*schema.Schema, error) { return a.e.Schema() }

// Large implements [altertable.Database].
func (autocommit) Large() bool { return false }

// Run implements [altertable.Database].
func (a autocommit) Run(step altertable.Step) ([][]any, error) {
	var rows storage.SQLRows
	_, err := a.e.exec(request(step), &rows)
	return rows.Data, mapOffset(err, func(int) int { return 0 })
}

func request(step altertable.Step) storage.SQLStatement {
	if step.Edits != nil {
		return database.Redefinition(step.Edits)
	}
	return storage.SQLStatement{SQL: step.SQL, Args: step.Args, Rebuild: step.Unchecked}
}

// Begin implements [ddl.Database].
// It begins a transaction unless one is open; [migration.attempt] then ends it.
func (m *migration) Begin() error {
	if m.session.sql.Status() != database.TxIdle {
		return nil
	}
	m.ownsTransaction = true
	return m.do("BEGIN")
}

// Exec implements [ddl.Database].
// It runs one step, and returns the number of rows in its result.
func (m *migration) Exec(step ddl.Step) (int64, error) {
	in := storage.SQLStatement{SQL: step.SQL, Args: step.Args, Rebuild: step.Rebuild}
	if in.Args == nil {
		in.Args = m.args
	}

	done, err := m.step(in, &storage.SQLRows{})
	if step.Violation != nil && database.StateOf(err) == database.StateConstraint {
		err = step.Violation
	}
	return done.Rows, err
}

// Run implements [altertable.Database].
// It runs one step in a transaction, and returns its rows.
func (m *migration) Run(step altertable.Step) ([][]any, error) {
	if err := m.Begin(); err != nil {
		return nil, err
	}

	in := request(step)
	rows := storage.SQLRows{}
	if step.Client {
		in.Args = m.args
	}

	in.Lock = m.large && !m.wrote && !m.readCommitted() // the work is too long to be repeated at COMMIT
	_, err := m.step(in, &rows)
	return rows.Data, err
}

// step runs a step. It fails if the schema is outdated, unless the statement can no longer be
// started again because it has changed the client's transaction.
func (m *migration) step(in storage.SQLStatement, to storage.SQLSink) (storage.SQLOutcome, error) {
	if m.schema != nil && in.SQL != m.tree.Source && (m.ownsTransaction || !m.wrote) {
		in.Schema = &m.schema.Version
	}

	in.MaxChange = m.maxChange
	in.Locking = m.locking()
	done, err := m.exec(in, to)
	m.wrote = m.wrote || !done.Kind.ReadOnly

	if in.SQL != m.tree.Source {
		err = mapOffset(err, func(int) int { return 0 })
	}
	return done, err
}

// linkingWords occur in each ALTER TABLE that may make rows depend on another table.
var linkingWords = syntax.NewKeywords("REFERENCES VALIDATE PARTITION DEFERRABLE INITIALLY TYPE")

// locking returns what allows the statement's steps weaker locks than those of any other definition.
func (m *migration) locking() sqlfunc.Locking {
	links := func(t syntax.Token) bool { return linkingWords.Has(t.Text) }
	switch d := m.tree.Root.(*syntax.Definition); {
	case m.large:
	case d.Verb == "CREATE" && d.Object == "INDEX":
		return sqlfunc.AddsIndex
	case d.Verb == "ALTER" && d.Object == "TABLE" && !slices.ContainsFunc(m.tree.Tokens, links):
		return sqlfunc.KeepsReferences
	}
	return 0
}

// Large implements [altertable.Database].
func (m *migration) Large() bool { return m.large }

// Warn implements [ddl.Database].
func (m *migration) Warn(message string) { m.Notice("01000", message) }

var quietLevels = syntax.NewKeywords("warning error")

// Notice implements [pgddl.Session].
// A state of class 01 is sent as a warning, and any other as a notice.
func (m *migration) Notice(state, message string) {
	message = namespace.Labels(message)
	switch {
	case m.silent:
	case strings.HasPrefix(state, "01"):
		m.session.notice(state, message)
	case quietLevels.Has(m.session.settings["client_min_messages"]):
	default:
		m.session.send(&pgproto3.NoticeResponse{Severity: "NOTICE", SeverityUnlocalized: "NOTICE",
			Code: state, Message: message})
	}
}

// Env implements [pgddl.Session].
func (m *migration) Env() bind.Env {
	env := bind.Env{Dialect: m.dialect(), Zone: m.Zone(), Constants: m.session.constants, System: m.catalog,
		AllowsSlips: m.allowsSlips}
	if m.tree.Root.(*syntax.Definition).Verb != "REFRESH" { // which runs a stored query
		env.Mail = m.mailViews()
	}
	return env
}

// ChecksBodies tells package ddl whether to look up the names in a new function.
func (m *migration) ChecksBodies() bool { return m.session.settings["check_function_bodies"] != "off" }

// Complete implements [pgddl.Session].
func (m *migration) Complete(tag string) { m.tag = tag }

// Seed implements [pgddl.Session].
func (m *migration) Seed() uint64 { return m.seed }

// Define implements [pgddl.Session].
// It parses and runs a further definition within the same transaction.
func (m *migration) Define(sql string) (err error) {
	defer pgsql.Recover(&err)
	pgsql.Abort(m.Begin())
	return ddl.Run(m, pgsql.Must(pgsql.Must(m.Schema()).Parse(sql)), m.dialect())
}

// Vacuum implements [pgddl.Session].
func (m *migration) Vacuum() error { return m.do("VACUUM") }
