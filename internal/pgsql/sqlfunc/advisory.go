package sqlfunc

import (
	"fmt"
	"maps"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
)

// AdvisoryKey returns the name of the advisory lock on one or two numbers, such as "[1 2]".
func AdvisoryKey(numbers builtin.Args) string { return fmt.Sprint([]any(numbers)) }

// LeasePrefix returns the text before the key in the names of the leases that hold a database's
// advisory locks.
func LeasePrefix(database string) string { return "sql/" + database + "/" }

// LockQuery asks the leader about advisory locks. Each row of the answer is a [Lock].
type LockQuery struct {
	Session string `cbor:"1,keyasint"`
	Key     string `cbor:"2,keyasint,omitempty"` // empty for all locks
	// Waits says that the session waits for Key, and will ask again within a second or two. The query
	// fails if that is a deadlock.
	Waits bool `cbor:"3,keyasint,omitempty"`
	// All asks for the other types of locks too, and for the blockers.
	All bool `cbor:"4,keyasint,omitempty"`
}

// StateNeedsBlock asks a session to run its statement again within BEGIN and COMMIT. The transaction
// then holds a session-level lock until the session has a lease on it.
const StateNeedsBlock = "40T03"

// sessionHolds returns the session-level holds, for the statement to change.
func sessionHolds(c Connection) map[string]int {
	r := c.Report()
	if r.Locks == nil {
		r.Locks = map[string]int{}
		maps.Copy(r.Locks, c.Context().Locks)
	}
	return r.Locks
}

// lockSession takes a session-level lock, and reports whether it was free.
func lockSession(c Connection, key string, wait bool) bool {
	pgsql.Abort(c.RequireBlock())
	free := pgsql.Must(c.Lock(key, wait))
	if free {
		sessionHolds(c)[key]++
	}
	return free
}

// TransactionID returns the value of txid_current. The process tells transactions apart that begin in
// the same microsecond.
func (c *Context) TransactionID() int64 { return c.Began<<10 | c.Process&1023 }

var transactions = map[string]Function{
	"advisory_lock": {"int8 int8? -> text", Writing, func(c Connection, a builtin.Args) any {
		lockSession(c, AdvisoryKey(a), true)
		return ""
	}},
	"try_advisory_lock": {"int8 int8? -> bool", Writing, func(c Connection, a builtin.Args) any {
		return lockSession(c, AdvisoryKey(a), false)
	}},
	"advisory_unlock": {"int8 int8? -> bool", Writing, func(c Connection, a builtin.Args) any {
		holds, key := sessionHolds(c), AdvisoryKey(a)
		held := holds[key] > 0
		if held {
			holds[key]--
		}
		return held
	}},
	"advisory_unlock_all": {"-> text", Writing, func(c Connection, _ builtin.Args) any {
		holds := sessionHolds(c)
		for key := range holds {
			holds[key] = 0
		}
		return ""
	}},
	"advisory_xact_lock": {"int8 int8? -> text", Writing, func(c Connection, a builtin.Args) any {
		pgsql.Must(c.Lock(AdvisoryKey(a), true))
		return ""
	}},
	"try_advisory_xact_lock": {"int8 int8? -> bool", Writing, func(c Connection, a builtin.Args) any {
		return pgsql.Must(c.Lock(AdvisoryKey(a), false))
	}},
	"txid_current": {"-> int8", Stable, func(c Connection, _ builtin.Args) any {
		return c.Context().TransactionID()
	}},
}
