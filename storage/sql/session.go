package sql

import (
	"context"
	"errors"
	"regexp"
	"time"

	"trivet/internal/storage/precondition"
	"trivet/storage/database"
	"trivet/storage/engine"
)

// Aliases of package database's types, for the protocol front ends.
type (
	// SQLStatement is SQL with its parameters.
	SQLStatement = database.Statement
	// SQLValue is nil, int64, float64, string, []byte or, of a parameter, bool.
	SQLValue = database.Value
	// SQLColumn is a column of a result.
	SQLColumn = database.Column
	// SQLSink takes rows as they come.
	SQLSink = database.Sink
	// SQLRows is a sink that collects rows.
	SQLRows = database.Rows
	// SQLOutcome is how a statement ended.
	SQLOutcome = database.Outcome
	// SQLResult is the result of a list of statements.
	SQLResult = database.JobResult
	// SQLDescription describes a statement before it runs.
	SQLDescription = database.Description
	// SQLError carries an SQLSTATE.
	SQLError = database.Error
	// SQLLimits limits the resources of one client.
	SQLLimits = database.Limits
	// Privilege is the level of access that an account has to a database.
	Privilege = database.Privilege
	// SQLStatus is a session's transaction status: idle (I), in a transaction (T) or failed (E).
	SQLStatus = database.TxStatus
)

// SQLSession is one client's session with a database. It is not safe for concurrent use.
type SQLSession interface {
	Describe(ctx context.Context, sql string) (SQLDescription, error)
	// Run runs the first statement of in.SQL and returns what follows it.
	Run(ctx context.Context, in SQLStatement, sink SQLSink) (out SQLOutcome, rest string, err error)
	// Transaction runs statements as one transaction.
	Transaction(ctx context.Context, statements []SQLStatement) (SQLResult, error)
	// Peek returns the first row of a read-only statement, or nil. It is used to infer column
	// types.
	Peek(ctx context.Context, sql string, args []SQLValue) []SQLValue
	// Inspect runs a schema query whose result is not recorded in the transaction.
	Inspect(ctx context.Context, in SQLStatement) ([][]SQLValue, error)
	// Each runs statements one after the other, each in a transaction of its own.
	Each(ctx context.Context, statements []SQLStatement) ([]SQLResult, []error)
	Status() SQLStatus
	// SetAbortOnError makes an error abort the transaction, as in PostgreSQL.
	SetAbortOnError()
	// Fail aborts the open transaction if SetAbortOnError was called.
	Fail()
	Close()
}

// Database describes a user's database.
type Database struct {
	ID      int64  `json:"id"`
	Name    string `json:"name"`
	Owner   string `json:"owner"`       // address; empty: the account is gone
	Quota   int64  `json:"quota_bytes"` // 0: no limit
	Bytes   int64  `json:"bytes"`       // of its file
	Version uint64 `json:"version"`     // how often it was changed
	// Dialect is postgresql, sqlite or auto. It is empty while this node cannot read the file.
	Dialect string `json:"dialect"`
	// Feed reports whether the change feed is enabled.
	Feed    bool            `json:"feed"`
	Created time.Time       `json:"created"`
	Dropped *time.Time      `json:"dropped,omitempty"`
	Grants  []DatabaseGrant `json:"grants"`
	// Quarantine is the reason why the database is quarantined, if it is.
	Quarantine string `json:"quarantine,omitempty"`
	// Behind is the reason why the answering node needs a new copy, if it does.
	Behind string `json:"behind,omitempty"`
}

// DatabaseGrant gives an account a privilege on a database.
type DatabaseGrant struct {
	Address   string `json:"address"`
	Privilege string `json:"privilege"` // read, write or own
}

// Bounds of the catalogue.
const (
	// DropKeeps is how long the file of a dropped database stays.
	DropKeeps = 7 * 24 * time.Hour
	// MaxDatabases bounds the databases of a system, dropped ones too.
	MaxDatabases = 10_000
	// MailDatabase is the name of the views over mail.
	MailDatabase = "mail"
	// effectPart is the maximum size of an effect in one command, in bytes.
	effectPart = 256 << 10
)

var databaseName = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,62}$`)

// reservedDatabases lists names with a special meaning to Trivet or PostgreSQL clients.
var reservedDatabases = []string{MailDatabase, "postgres", "template0", "template1",
	"information_schema", "pg_catalog"}

// DefaultSQLLimits returns the default limits. Large transactions may exceed them only if they are
// given as zero values.
func DefaultSQLLimits() SQLLimits {
	return SQLLimits{ReadTime: database.DefaultReadTime, WriteTime: database.DefaultWriteTime,
		TransactionTime: database.DefaultTransactionTime,
		IdleTime:        database.DefaultIdleTime, ResultBytes: database.DefaultResultBytes,
		EffectBytes: database.DefaultEffectBytes, RowsChanged: database.DefaultRowsChanged}
}

// sqlStates map the kinds of this package's errors to SQLSTATEs.
var sqlStates = map[engine.Kind]database.State{
	engine.KindNotFound: database.StateNoDatabase, engine.KindExists: "42P04",
	engine.KindInvalid: database.StateParameter, engine.KindOverQuota: database.StateFull,
	engine.KindTooLarge: database.StateTooLong, engine.KindUnavailable: database.StateUnavailable,
	engine.KindUnknown:  database.StateUnknown,
	engine.KindDiskFull: database.StateFull, engine.KindNoQuorum: database.StateUnavailable,
	engine.KindDenied: database.StateDenied,
}

// SQLErrorOf converts an error to an [SQLError]. It returns nil and database.ErrVersion unchanged.
func SQLErrorOf(err error) error {
	var sqlErr *SQLError
	if err == nil || errors.As(err, &sqlErr) || errors.Is(err, database.ErrVersion) {
		return err
	}
	if errors.Is(err, precondition.ErrTermEnded) {
		return database.ErrVersion
	}

	e := &SQLError{State: database.StateInternal, Message: err.Error(), Err: err}
	var typed *engine.Error
	if errors.As(err, &typed) {
		if state, ok := sqlStates[typed.Kind]; ok {
			e.State = state
		}
		short := *typed
		short.Hint = ""
		e.Message, e.Hint = short.Error(), typed.Hint
	}
	return e
}

// SQLUser identifies the user of a session.
type SQLUser struct {
	AccountID int64
	Admin     bool
	// Operator is set for a client of the control socket, who has all privileges.
	Operator bool
	// Untranslated makes the session take SQLite's SQL, even in a database of the dialect postgresql.
	Untranslated bool
	// Mail lets statements in a user's database read the mail views. Set it only if the user has
	// written those statements.
	Mail bool
	// Confined lets the session only read, and only the database with the ID ConfinedTo. Mail then adds
	// the account's own messages and no more, even for an administrator.
	Confined   bool
	ConfinedTo int64
	// MailDialect is the dialect of a session on the database mail: postgresql, sqlite, auto, or mail,
	// for which "" stands. Other databases ignore it.
	MailDialect string
	// Translated makes a session on an auto database, or on mail in that dialect, read statements as a
	// connection by PostgreSQL's protocol does.
	Translated bool
	// AtOnce promises that the client has asked for all statements before the session is opened, as in an HTTP
	// request. They then share one question to the leader.
	AtOnce bool
	// TimeZone is the initial time zone of a session that is translated; empty for UTC.
	TimeZone string
}

// OpenSQL opens a session on the named database. It fails with KindNotFound if the database does
// not exist or the user has no access to it.
func (s *Store) OpenSQL(
	ctx context.Context, user SQLUser, name string, consistency Consistency,
) (SQLSession, error) {
	session, err := s.openSQL(ctx, user, name, consistency)
	if err != nil {
		return nil, err
	}

	if s.observer != nil {
		session = observedSession{session, s.observer}
	}

	wrapped, err := s.inDialect(ctx, session, user, name)
	if err != nil {
		session.Close()
	}
	return wrapped, err
}

// openSQL is [Store.OpenSQL] without the wrappers for metrics and for PostgreSQL's dialect.
func (s *Store) openSQL(
	ctx context.Context, user SQLUser, name string, consistency Consistency,
) (SQLSession, error) {
	fresh, err := s.freshness(ctx, user, consistency)
	if err != nil {
		return nil, err
	}
	if name == MailDatabase && user.Confined && !user.Mail {
		return nil, errConfined
	}
	if name == MailDatabase {
		return s.openViews(ctx, user, fresh)
	}

	asOf := s.catalogue.Load()
	found, err := s.cachedAccess(ctx, asOf, user, name)
	if err == nil && found.may == database.PrivilegeNone && fresh.Confirm { // it may just have been created or granted
		if err := s.catchUp(ctx); err != nil {
			return nil, err
		}
		asOf = s.catalogue.Load()
		found, err = s.sqlAccess(ctx, user, name)
	}
	if err != nil {
		return nil, err
	}
	if found.problem != nil {
		return nil, found.problem
	}
	if found.may == database.PrivilegeNone && name == "" {
		return nil, &SQLError{State: "3D000", Message: "say which database",
			Hint: "not exactly one is yours to use"}
	}
	if found.may == database.PrivilegeNone {
		return nil, engine.Fail("open database "+engine.Quote(name), engine.KindNotFound,
			"the database does not exist, or you may not use it; its owner can grant access")
	}

	access := s.accessCheck(user, found, asOf)
	if user.Confined {
		if found.id != user.ConfinedTo {
			return nil, errConfined
		}
		access = readOnly(access)
	}

	session := s.host(found.id).NewSession(access)
	session.Viewer = user.viewer()
	session.Account = user.AccountID
	session.Freshness = fresh
	return session, nil
}
