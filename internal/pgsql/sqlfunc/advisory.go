package sqlfunc

import (
	"fmt"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
)

// AdvisoryLevel is the feature level from which the leader's lock manager knows advisory locks.
const AdvisoryLevel = 12

// AdvisoryKey returns the name of the advisory lock on one or two numbers, such as "[1 2]".
func AdvisoryKey(numbers builtin.Args) string { return fmt.Sprint([]any(numbers)) }

// LeasePrefix returns the text before the key in the names of the leases that hold a database's
// advisory locks.
func LeasePrefix(database string) string { return "sql/" + database + "/" }

// LockQuery asks the leader about advisory locks. Each row of the answer has a key, a
// [Context.Session], and whether that session holds the lock or else waits for it.
type LockQuery struct {
	Session string `cbor:"1,keyasint"`
	Key     string `cbor:"2,keyasint,omitempty"` // empty for all locks
	// Waits says that the session waits for Key, and will ask again within a second or two. The query
	// fails if that is a deadlock.
	Waits bool `cbor:"3,keyasint,omitempty"`
}

var transactions = map[string]Function{
	"advisory_xact_lock": {"int8 int8? -> text", Writing, func(c Connection, a builtin.Args) any {
		pgsql.Must(c.Lock(AdvisoryKey(a), true))
		return ""
	}},
	"try_advisory_xact_lock": {"int8 int8? -> bool", Writing, func(c Connection, a builtin.Args) any {
		return pgsql.Must(c.Lock(AdvisoryKey(a), false))
	}},
	// The process tells transactions apart that begin in the same microsecond.
	"txid_current": {"-> int8", Stable, func(c Connection, _ builtin.Args) any {
		return c.Context().Began<<10 | c.Context().Process&1023
	}},
}
