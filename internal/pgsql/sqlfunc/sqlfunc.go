// Package sqlfunc defines the SQL functions that depend on more than their arguments: on the
// transaction's time, the session's settings or the database. A new pure one belongs in package pgfunc.
//
// A statement may run on another node than its session, and more than once. So a function reads
// the session's state from a [Context] that travels with the statement, and records its effects on
// the session in a [Report] that returns with the result.
//
// A new function needs an entry in a group of [All], and a declaration in package pgfunc by which
// the binder finds it; statement_timestamp is an example. Add its name, with the prefix pg_, to
// sessionFunctions in package pgddl too, so that it does not count as immutable. Set a new field of
// Context in pgwire's executor.inTransaction.
package sqlfunc

import (
	"maps"

	"trivet/internal/pgsql/pgsetting"
	"trivet/internal/storage/spill"
	"trivet/pgsql/builtin"
)

// Context is the state of a session when it sent a statement. Functions must not modify it.
type Context struct {
	// Began and Received are the start of the transaction and of the statement, in Unix
	// microseconds.
	Began    int64 `cbor:"1,keyasint"`
	Received int64 `cbor:"2,keyasint"`
	// Settings has the settings that the client has changed, by lower-case name.
	Settings map[string]string `cbor:"3,keyasint,omitempty"`
	// Drawn has the last value that the session got from each sequence, by its id. Id 0 stands for
	// any sequence.
	Drawn map[int64]int64 `cbor:"4,keyasint,omitempty"`
	// Process is the process ID that the session's client knows.
	Process int64 `cbor:"5,keyasint,omitempty"`
	// Temporary is the prefix of the session's temporary objects, or empty if it has none.
	Temporary string `cbor:"6,keyasint,omitempty"`
	// Session identifies the session on all nodes. It begins with Process and a space.
	Session string `cbor:"20,keyasint,omitempty"`
	// Locks counts the session-level holds of each advisory lock.
	Locks map[string]int `cbor:"21,keyasint,omitempty"`
	// Autocommit is set outside a transaction block; see [StateNeedsBlock].
	Autocommit bool `cbor:"22,keyasint,omitempty"`
}

// Clone returns a copy that later changes of the session do not affect. c may be nil.
func (c *Context) Clone() *Context {
	if c == nil {
		return nil
	}
	copied := *c
	copied.Settings, copied.Drawn = maps.Clone(c.Settings), maps.Clone(c.Drawn)
	copied.Locks = maps.Clone(c.Locks)
	return &copied
}

// Report holds the effects of a statement on its session.
type Report struct {
	Drawn map[int64]int64 `cbor:"1,keyasint,omitempty"`  // changes of [Context.Drawn]
	Locks map[string]int  `cbor:"20,keyasint,omitempty"` // replaces [Context.Locks] for its keys

	Settings []pgsetting.Change `cbor:"2,keyasint,omitempty"` // by set_config
	Notified bool               `cbor:"3,keyasint,omitempty"` // by pg_notify

	Notices     []Notice `cbor:"4,keyasint,omitempty"`
	noticeBytes int

	updating any     // the rowid of the last row that an upsert has updated
	undo     undoLog // of the running step
}

// Connection is the database connection that runs the calling statement.
type Connection interface {
	Context() *Context
	Report() *Report
	// Query runs a statement in SQLite's dialect within the calling one, with the same privilege
	// and limits. row may be nil.
	Query(sql string, args []any, row func([]any) error) (changed int64, err error)
	// Counter and SetCounter access a row of [CounterTable] outside of any transaction: every
	// session sees a change at once, and no rollback undoes it. Only [Outside] functions may set
	// one.
	Counter(id int64) (Counter, error)
	SetCounter(id int64, c Counter) error
	// Lock takes an advisory lock until the transaction ends, and reports whether it was free. If it was
	// not and wait is set, the calling statement must fail with the error, and is executed again later.
	Lock(key string, wait bool) (bool, error)
	// RequireBlock makes the calling statement fail with [StateNeedsBlock] under [Context.Autocommit].
	RequireBlock() error
	// TemporaryFile returns an empty file for a [Writing] function, which must truncate it to 0.
	TemporaryFile() *spill.File
	// Combine makes the statements that run starts act as one. Foreign keys are checked after the
	// last, and the calling statement reports the number of changed rows that run returns.
	Combine(o Observer, run func() (changed int64, err error)) error
}

// Observer is told of changes to rows, including those by triggers and foreign keys. Only AsBefore
// may use the connection.
type Observer interface {
	Watches(table string) bool
	// Changing is called before a row changes. old is nil if the id is that of a new row.
	Changing(table string, id int64, old []any, byFunction bool) error
	// AsBefore returns a query of a STABLE function that sees the rows as they were before the statement,
	// and its parameters. It returns "" if those are the present rows.
	AsBefore(sql string, args []any) (string, []any, error)
}

// CounterTable stores the state of each sequence, in the columns id (the INTEGER PRIMARY KEY), last
// and called. An id must not be used again for another sequence.
const CounterTable = "trivet_sequence"

// Counter is the state of a sequence. Unless Called is set, Last is its next value.
type Counter struct {
	Last   int64
	Called bool
}

// Kind says what a function's result depends on, and what the function changes.
type Kind uint8

const (
	// Stable functions return the same for the same arguments within one statement.
	Stable Kind = iota
	// Volatile functions are evaluated at each call.
	Volatile
	// Writing functions may change the database, so a statement that calls one is a write.
	Writing
	// Outside functions are writes that change only counters.
	Outside
)

// Function is an SQL function. Its body returns and fails like that of a [builtin.Function].
type Function struct {
	Signature builtin.Signature
	Kind      Kind
	Body      func(Connection, builtin.Args) any
}

// Call calls the function and returns its result as a stored value.
func (f Function) Call(c Connection, args []any) (any, error) {
	body := func(a builtin.Args) any { return f.Body(c, a) }
	return builtin.Function{Signature: f.Signature, Body: body}.Call(args)
}

// All holds every function, keyed by its name without [builtin.Prefix].
var All = func() map[string]Function {
	all := map[string]Function{}
	for _, group := range []map[string]Function{steps, restorations, upserts, clock, settings, sequences, transactions} {
		maps.Copy(all, group)
	}
	return all
}()
