package sqlfunc

import "trivet/pgsql/types"

// Locking tells the lock manager what it cannot see in a translated statement.
type Locking uint8

// The flags.
const (
	NoWait          Locking = 1 << iota // FOR UPDATE fails on a locked row
	AddsIndex                           // it is a step of CREATE INDEX
	KeepsReferences                     // it is a step of a definition that adds no foreign key
	ChecksDeferred                      // deferred constraints are due now
	Explicit                            // it is LOCK TABLE, or has FOR UPDATE or the like
	Weak                                // it is LOCK TABLE in a mode that lets others write
)

// Lock describes a lock that a session holds or waits for.
type Lock struct {
	Key        string
	Session    string // see [Context.Session]
	Granted    bool
	Type, Mode string   // as in pg_locks
	Blockers   []string // the sessions that it waits for
}

// The types of locks.
const (
	AdvisoryLock    = "advisory"      // the key is an [AdvisoryKey]
	TableLock       = "relation"      // the key is the table's name in lower case
	TransactionLock = "transactionid" // the key is the transaction's session
)

// Advisory returns the description of an advisory lock.
func Advisory(key, session string, granted bool) Lock {
	return Lock{Key: key, Session: session, Granted: granted, Type: AdvisoryLock, Mode: "ExclusiveLock"}
}

// Row encodes the lock for the answer to a [LockQuery].
func (l Lock) Row() []any {
	row := []any{l.Key, l.Session, l.Granted, l.Type, l.Mode}
	for _, session := range l.Blockers {
		row = append(row, session)
	}
	return row
}

// LockOf decodes the result of [Lock.Row].
func LockOf(row []any) Lock {
	l := Lock{Key: types.String(row[0]), Session: types.String(row[1]), Granted: row[2] == true,
		Type: types.String(row[3]), Mode: types.String(row[4])}
	for _, session := range row[5:] {
		l.Blockers = append(l.Blockers, types.String(session))
	}
	return l
}
