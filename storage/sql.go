package storage

import "trivet/storage/sql"

// Types of package [sql], which documents them.
type (
	DatabaseStates     = sql.States
	DatabaseTotals     = sql.Totals
	Copies             = sql.Copies
	CopyHolder         = sql.CopyHolder
	SavedQuery         = sql.SavedQuery
	TeamQuery          = sql.TeamQuery
	QueryOptions       = sql.QueryOptions
	SQLStatement       = sql.SQLStatement
	SQLValue           = sql.SQLValue
	SQLColumn          = sql.SQLColumn
	SQLSink            = sql.SQLSink
	SQLRows            = sql.SQLRows
	SQLOutcome         = sql.SQLOutcome
	SQLResult          = sql.SQLResult
	SQLDescription     = sql.SQLDescription
	SQLError           = sql.SQLError
	SQLLimits          = sql.SQLLimits
	Privilege          = sql.Privilege
	SQLStatus          = sql.SQLStatus
	SQLSession         = sql.SQLSession
	Consistency        = sql.Consistency
	Database           = sql.Database
	DatabaseGrant      = sql.DatabaseGrant
	SQLUser            = sql.SQLUser
	Token              = sql.Token
	SQLElsewhere       = sql.SQLElsewhere
	DatabaseChange     = sql.DatabaseChange
	SQLObserver        = sql.SQLObserver
	MailQuery          = sql.MailQuery
	MailQueryParameter = sql.MailQueryParameter
	MailView           = sql.MailView
	MailViewColumn     = sql.MailViewColumn
)

// Constants of package [sql], which documents them.
const (
	MaxSavedQueries  = sql.MaxSavedQueries
	MaxSavedName     = sql.MaxSavedName
	MaxSavedQuerySQL = sql.MaxSavedQuerySQL

	ConsistencyLocal        = sql.ConsistencyLocal
	ConsistencySession      = sql.ConsistencySession
	ConsistencyLinearizable = sql.ConsistencyLinearizable

	DropKeeps    = sql.DropKeeps
	MaxDatabases = sql.MaxDatabases
	MailDatabase = sql.MailDatabase

	MaxTokens = sql.MaxTokens

	SQLRun     = sql.SQLRun
	SQLHold    = sql.SQLHold
	SQLRelease = sql.SQLRelease

	MaxSQLAsked  = sql.MaxSQLAsked
	MaxSQLAnswer = sql.MaxSQLAnswer

	FeedCommits = sql.FeedCommits
	FeedBytes   = sql.FeedBytes

	MaxViewBody = sql.MaxViewBody
)

// DefaultSQLLimits is [sql.DefaultSQLLimits].
func DefaultSQLLimits() SQLLimits { return sql.DefaultSQLLimits() }

// SQLErrorOf is [sql.SQLErrorOf].
func SQLErrorOf(err error) error { return sql.SQLErrorOf(err) }

// MailQueries is [sql.MailQueries].
func MailQueries() []MailQuery { return sql.MailQueries() }

// FindMailQuery is [sql.FindMailQuery].
func FindMailQuery(name string) (MailQuery, error) { return sql.FindMailQuery(name) }

// MailViews is [sql.MailViews].
func MailViews() []MailView { return sql.MailViews() }
