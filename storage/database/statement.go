package database

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql/schema"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// Statement is SQL with its parameters.
type Statement struct {
	SQL   string           `cbor:"1,keyasint"`
	Args  []Value          `cbor:"2,keyasint,omitempty"` // for ?, ?1 and $1
	Named map[string]Value `cbor:"3,keyasint,omitempty"` // for :name, @name and $name, without the prefix
	// Alone makes [Session.Run] refuse SQL with more than one statement.
	Alone bool `cbor:"-"`
	// Schema, if set, is the schema_version that the statement was written for. On another version
	// the statement fails with [StateStale], without aborting the transaction.
	Schema *int64 `cbor:"4,keyasint,omitempty"`
	// Rebuild marks a step of rebuilding a table, which only the owner may do. Foreign keys are not
	// enforced, and neither they nor views follow a renamed table.
	Rebuild bool `cbor:"5,keyasint,omitempty"`
	// Lock makes the transaction take the database's write lock first.
	Lock bool `cbor:"-"`
	// Patience limits the wait for any lock, after which the statement fails with [StateLocked]. 0
	// sets no limit of its own.
	Patience time.Duration `cbor:"-"`
	// ReadCommitted, on the first statement of a transaction, makes it READ COMMITTED and not
	// serializable. It is for databases of the dialect postgresql only.
	ReadCommitted bool `cbor:"7,keyasint,omitempty"`
	// Snapshot, together with ReadCommitted, gives the transaction snapshot isolation from this statement
	// on.
	Snapshot bool `cbor:"11,keyasint,omitempty"`
	// Serializable makes a transaction with a Snapshot validate its reads.
	Serializable bool `cbor:"14,keyasint,omitempty"`
	// Locking refines how the statement locks.
	Locking sqlfunc.Locking `cbor:"15,keyasint,omitempty"`
	// FinalInsertID, if set, receives the new [Outcome.LastInsertID] when a later statement of the transaction,
	// such as COMMIT, executes this one again.
	FinalInsertID *int64 `cbor:"-"`
	// Appends promises that the statement inserts one row and reads nothing else. A serializable
	// transaction can then keep the generated values, whatever others commit first.
	Appends bool `cbor:"-"`
	// Trial, on BEGIN, starts a transaction that holds up nobody and cannot commit. Its ROLLBACK fails if COMMIT
	// would have.
	Trial bool `cbor:"-"`
	// Continues marks a further part of a client's statement, such as COPY. It need not see what others
	// have committed since the first.
	Continues bool `cbor:"10,keyasint,omitempty"`
	// MaxChange, if positive, makes the statement fail as if it exceeded [Limits.EffectBytes] once it has
	// changed that many bytes of pages.
	MaxChange int64 `cbor:"13,keyasint,omitempty"`
	// Context is the session's state for the functions that need it. It may be nil.
	Context *sqlfunc.Context `cbor:"6,keyasint,omitempty"`
	// Edits, if set, are made in place of executing SQL; see [Redefinition].
	Edits []schema.Edit `cbor:"8,keyasint,omitempty"`
	// Locks, if set, is answered by [Session.Inspect] in place of SQL.
	Locks *sqlfunc.LockQuery `cbor:"12,keyasint,omitempty"`
	// Viewer is set by the session, for the node that executes the statement.
	Viewer *mailview.Viewer `cbor:"9,keyasint,omitempty"`
	// Tally is set by the session, and asks for the Tally of the [Outcome].
	Tally bool `cbor:"20,keyasint,omitempty"`
	// Account is set by the session; see [Session.Account].
	Account int64 `cbor:"30,keyasint,omitempty"`
	// Confirm is set by the session, and has the executing node make sure that it has the newest state.
	Confirm bool `cbor:"31,keyasint,omitempty"`
	// Arrival, unless it is 0, numbers the inputs of a session in ascending order. Statements that have
	// arrived together share one call of [Session.Before].
	Arrival uint64 `cbor:"-"`
	// Following has the statements that the caller will run next in the same transaction, unless it calls
	// [Session.Fail]. They may travel to the leader with this one; see [Outcome.Ahead].
	Following []Statement `cbor:"-"`

	knownVerb string // set by the session, so that the text is scanned once
}

// clone returns a copy that does not share memory which the caller may reuse.
func (in Statement) clone() Statement {
	in.Args = slices.Clone(in.Args)
	in.Named = maps.Clone(in.Named)
	in.Context = in.Context.Clone()
	for name, v := range in.Named {
		in.Named[name] = cloneValue(v)
	}

	for i, v := range in.Args {
		in.Args[i] = cloneValue(v)
	}
	return in
}

var errSeveral = fail(StateSyntax, "send them one by one", "there is more than one statement")

func itoa(n int64) string { return strconv.FormatInt(n, 10) }

// parameter is a numbered or a named parameter of a statement.
type parameter struct {
	number int
	name   string // without its prefix
}

// parameter returns the parameter at position i. Its number comes from its name, as in $2, or else
// from its position.
func (s *stmt) parameter(i int) parameter {
	p := lib.Xsqlite3_bind_parameter_name(s.c.tls, s.p, int32(i))
	if p == 0 {
		return parameter{number: i}
	}

	name := libc.GoString(p)[1:]
	if n, err := strconv.Atoi(name); err == nil && n > 0 {
		return parameter{number: n}
	}
	return parameter{name: name}
}

// parameters returns how many numbered parameters the statement takes, and the names of the others.
func (s *stmt) parameters() (count int, names []string) {
	for _, p := range s.params {
		if p.name != "" {
			names = append(names, p.name)
		}
		count = max(count, p.number)
	}
	return count, names
}

// fill readies a client's statement for execution with the given privilege.
func (s *stmt) fill(in Statement, privilege Privilege) error {
	*s.c.account = in.Account
	s.schema = in.Schema
	s.edits = in.Edits
	s.rebuilds = in.Rebuild
	s.c.invocation = invocation{c: s.c, context: in.Context, privilege: privilege, viewer: in.Viewer}
	return s.bindParameters(in)
}

func (s *stmt) bindParameters(in Statement) error {
	for i, p := range s.params {
		var value Value
		switch {
		case p.name != "":
			v, given := in.Named[p.name]
			if !given {
				return fail(StateParameter, "", "no value is given for parameter %q", p.name)
			}
			value = v
		case p.number <= len(in.Args):
			value = in.Args[p.number-1]
		default:
			return fail(StateParameter, "", "no value is given for parameter %d", p.number)
		}

		if err := s.bind(i+1, value); err != nil {
			return err
		}
	}
	return nil
}

// describe returns the result columns, which the caller must not modify. They are read again if
// SQLite has prepared the statement again after a schema change.
func (s *stmt) describe() []Column {
	if again := lib.Xsqlite3_stmt_status(s.c.tls, s.p, lib.SQLITE_STMTSTATUS_REPREPARE, 0); again != s.prepared {
		s.columns = make([]Column, s.width())
		s.prepared = again
		for i := range s.columns {
			s.columns[i] = Column{Name: s.columnName(i), Declared: s.declared(i)}
		}
	}
	return s.columns
}

// clientStatement prepares the first statement of sql, and returns the remaining text. A statement
// that is alone in its text is cached.
// kept says whether it was, and must be passed to [stmt.free].
func (c *conn) clientStatement(sql string) (st *stmt, rest string, kept bool, err error) {
	same := c.cache[sql]
	if same != nil && !same.internal {
		c.use(sql)
		return same, "", true, nil
	}
	if len(sql) > MaxStatement {
		return nil, "", false, fail(StateTooLong, "", "the statement is longer than %d bytes", MaxStatement)
	}
	if strings.IndexByte(sql, 0) >= 0 {
		return nil, "", false, fail(StateSyntax, "", "the statement contains a NUL byte")
	}

	before := c.heap.held
	if st, rest, err = c.prepareAfresh(sql); err != nil || st == nil {
		return nil, rest, false, err
	}

	st = c.improved(st)
	if same != nil || strings.TrimSpace(rest) != "" || !st.info.ReadOnly && st.info.Needs >= PrivilegeOwn {
		return st, rest, false, nil // DDL is rarely repeated, so it is not cached
	}
	if c.heap.held-before > maxCachedBytes || st.mail != nil {
		return st, "", false, nil
	}

	if len(c.cache) >= maxCachedStatements {
		c.forget(c.cacheOrder[0])
	}

	c.cache[sql] = st
	c.cacheOrder = append(c.cacheOrder, sql)
	return st, "", true, nil
}

// prepareAfresh prepares a statement, and retries after reloading the schema if that fails or finds
// nothing to change. SQLite does not always check for another connection's schema change before it
// decides that an object exists or is missing.
func (c *conn) prepareAfresh(sql string) (*stmt, string, error) {
	st, rest, err := c.prepare(sql, lib.SQLITE_PREPARE_PERSISTENT)
	var s *sqliteError
	if err == nil && st != nil && st.info.lacksObject() {
		st.finalize()
	} else if !errors.As(err, &s) || s.primary() != lib.SQLITE_ERROR {
		return st, rest, err
	}

	if err := c.refreshSchema(); err != nil {
		return nil, "", err
	}
	c.reviewIndexes() // INDEXED BY fails for an index that the planner avoids
	return c.prepareWithMail(sql, lib.SQLITE_PREPARE_PERSISTENT)
}

// refreshSchema makes the connection load the current schema.
func (c *conn) refreshSchema() error { return c.exec("SELECT 1 FROM sqlite_schema LIMIT 1") }

// free releases a statement from clientStatement.
func (s *stmt) free(kept bool) {
	if kept {
		s.reset()
		lib.Xsqlite3_clear_bindings(s.c.tls, s.p)
	} else {
		s.finalize()
	}
}

// run executes a statement to completion.
// mostBytes limits its result unless it is 0.
func (s *stmt) run(ctx context.Context, sink Sink, mostBytes int64) (Outcome, error) {
	if err := s.lockTables(); err != nil {
		return Outcome{Kind: s.info}, err
	}

	s.c.reviewIndexes()
	s.refreshStatistics(false)
	defer s.countSteps()

	out := Outcome{Kind: s.info}
	before := lib.Xsqlite3_total_changes64(s.c.tls, s.c.db)
	s.c.running = ctx
	s.c.heap.refused = nil
	defer s.c.endStatement()
	defer s.c.slicer.stop()
	if s.info.checks && s.c.tableSet == 0 { // Trivet's virtual tables cache nothing
		s.c.renewVirtual()
	}

	row, err := s.step()
	if s.info.ReadOnly && !s.c.hasSchemaVersion(s.schema) { // the first step has checked the schema version
		return out, errStale
	}
	if err == nil && s.width() > 0 { // known only now, because the schema may have changed
		err = s.rows(row, sink, mostBytes, &out)
	}

	s.c.observer.noteReads(s, err)
	out.Report = s.c.invocation.report
	if err != nil {
		return out, clientError(ctx, err)
	}

	if !s.info.ReadOnly && lib.Xsqlite3_total_changes64(s.c.tls, s.c.db) != before {
		out.Changed = lib.Xsqlite3_changes64(s.c.tls, s.c.db)
	}
	out.LastInsertID = lib.Xsqlite3_last_insert_rowid(s.c.tls, s.c.db)
	return out, nil
}

// renewVirtual opens each virtual table to drop its cached state. SQLite 3.54 does not do so before
// an integrity check, and FTS5 then reports a "checksum mismatch" in an intact table that another
// connection has changed.
func (c *conn) renewVirtual() {
	if c.authorizer != nil {
		c.authorizer.internal = true
		defer func() { c.authorizer.internal = false }()
	}

	st, _, err := c.prepare("SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'virtual'", 0)
	for err == nil {
		var more bool
		if more, err = st.step(); !more {
			break
		}

		// The integrity check reports a table that cannot be opened.
		if one, _, err := c.prepare(`SELECT 1 FROM "`+strings.ReplaceAll(st.text(0), `"`, `""`)+`" LIMIT 1`, 0); err == nil {
			_, _ = one.step()
			one.finalize()
		}
	}

	if st != nil {
		st.finalize()
	}
}

// rows sends the columns and all rows to sink, and counts the rows in out. row is the result of the first
// step, which the caller has taken. most limits the bytes unless it is 0.
func (s *stmt) rows(row bool, sink Sink, most int64, out *Outcome) error {
	columns := s.describe()
	if err := sink.Columns(columns); err != nil {
		return err
	}

	values := make([]Value, len(columns))
	sent := int64(0)
	for row {
		copied, err := s.c.copyValues(values, s.size, s.value)
		if err == nil {
			err = s.c.heap.refused // a value that SQLite could not allocate looks empty
		}
		if sent += sizeOf(values); err == nil && most > 0 && sent > most {
			err = fail(StateTooLong, "add a LIMIT, or fetch the rows in pages", "the result exceeds %d bytes", most)
		}
		if err == nil {
			err = sink.Row(values)
		}

		clear(values)
		s.c.heap.grow(-copied)
		if err != nil {
			return err
		}

		out.Rows++
		if row, err = s.step(); err != nil {
			return err
		}
	}
	return nil
}

// hasDeferredViolations reports whether a deferred foreign key is violated.
func (c *conn) hasDeferredViolations() bool {
	out := c.tls.Alloc(8)
	defer c.tls.Free(8)
	lib.Xsqlite3_db_status(c.tls, c.db, lib.SQLITE_DBSTATUS_DEFERRED_FKS, out, out+4, 0)
	return libc.GoBytes(out, 4)[0] != 0
}

// inTransaction reports whether a transaction is open. Some errors roll it back.
func (c *conn) inTransaction() bool { return lib.Xsqlite3_get_autocommit(c.tls, c.db) == 0 }

// changes returns the total number of rows that the connection has changed.
func (c *conn) changes() int64 { return lib.Xsqlite3_total_changes64(c.tls, c.db) }

// setLastID sets what last_insert_rowid() returns.
func (c *conn) setLastID(id int64) { lib.Xsqlite3_set_last_insert_rowid(c.tls, c.db, id) }
