package storage

import "trivet/storage/sql"

// Types re-exported from package [sql], where they are documented.
type (
	DatabaseStates = sql.States
	DatabaseTotals = sql.Totals
	Copies         = sql.Copies
	CopyHolder     = sql.CopyHolder
	SavedQuery     = sql.SavedQuery
	TeamQuery      = sql.TeamQuery
	SQLStatement   = sql.SQLStatement
	SQLValue       = sql.SQLValue
	SQLColumn      = sql.SQLColumn
	SQLSink        = sql.SQLSink
	SQLRows        = sql.SQLRows
	SQLOutcome     = sql.SQLOutcome
	SQLResult      = sql.SQLResult
	SQLDescription = sql.SQLDescription
	SQLError       = sql.SQLError
	SQLLimits      = sql.SQLLimits
	SQLSession     = sql.SQLSession
	Consistency    = sql.Consistency
	Database       = sql.Database
	DatabaseGrant  = sql.DatabaseGrant
	SQLUser        = sql.SQLUser
	Token          = sql.Token
	DatabaseChange = sql.DatabaseChange
	SQLObserver    = sql.SQLObserver
	MailQuery      = sql.MailQuery
	MailView       = sql.MailView
	MailViewColumn = sql.MailViewColumn
)

// Constants re-exported from package [sql], where they are documented.
const (
	ConsistencyLocal        = sql.ConsistencyLocal
	ConsistencySession      = sql.ConsistencySession
	ConsistencyLinearizable = sql.ConsistencyLinearizable

	DropKeeps    = sql.DropKeeps
	MailDatabase = sql.MailDatabase

	SQLRun     = sql.SQLRun
	SQLHold    = sql.SQLHold
	SQLRelease = sql.SQLRelease

	MaxSQLAsked  = sql.MaxSQLAsked
	MaxSQLAnswer = sql.MaxSQLAnswer
)

// ErrUnconfirmed is [sql.ErrUnconfirmed].
var ErrUnconfirmed = sql.ErrUnconfirmed

// DefaultSQLLimits calls [sql.DefaultSQLLimits].
func DefaultSQLLimits() SQLLimits { return sql.DefaultSQLLimits() }

// SQLErrorOf calls [sql.SQLErrorOf].
func SQLErrorOf(err error) error { return sql.SQLErrorOf(err) }

// MailQueries calls [sql.MailQueries].
func MailQueries() []MailQuery { return sql.MailQueries() }

// FindMailQuery calls [sql.FindMailQuery].
func FindMailQuery(name string) (MailQuery, error) { return sql.FindMailQuery(name) }

// MailViews calls [sql.MailViews].
func MailViews() []MailView { return sql.MailViews() }
