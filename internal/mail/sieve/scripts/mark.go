package scripts

import (
	"cmp"
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Mark is a fact that a delivery leaves for later runs of an account's script: an ID for the
// duplicate test, a vacation reply that was sent, a failure.
type Mark struct {
	Account  int64         `cbor:"1,keyasint"`
	Key      string        `cbor:"2,keyasint"`
	Lifetime time.Duration `cbor:"3,keyasint"`
	Value    string        `cbor:"4,keyasint,omitempty"`
	// Exclusive makes the delivery fail with KindExists if the mark is already set.
	Exclusive bool `cbor:"5,keyasint,omitempty"`
}

const selectMark = "SELECT value FROM sieve_mark WHERE account_id = ? AND key = ? AND until > ?"

// Apply sets the mark. It also deletes a few expired marks, so that they cannot accumulate.
func (m Mark) Apply(t *engine.Tx) error {
	if m.Exclusive {
		refusal := engine.Fail("send for a script", engine.KindExists, "it was already sent")
		if err := t.RefuseIf(refusal, selectMark, m.Account, m.Key, t.At); err != nil {
			return err
		}
	}
	return t.ExecAll([]string{
		`DELETE FROM sieve_mark WHERE (account_id, key) IN (SELECT account_id, key FROM sieve_mark
		WHERE until <= ?1 ORDER BY until, account_id, key LIMIT 4)`,
		"INSERT OR REPLACE INTO sieve_mark SELECT id, ?3, ?1 + ?4, ?5 FROM account WHERE id = ?2",
	}, t.At, m.Account, m.Key, m.Lifetime.Milliseconds(), m.Value)
}

// Marked returns the value of a mark, and whether it is set.
func (s *Store) Marked(ctx context.Context, account int64, key string) (string, bool, error) {
	values, err := engine.List(ctx, s.engine, selectMark, engine.FirstText,
		account, key, s.engine.Now().UnixMilli())
	return cmp.Or(values...), len(values) > 0, err
}

const (
	failureKey      = "failure" // its value describes the latest failure
	failureLifetime = 7 * 24 * time.Hour
	toldKey         = "told"

	forgetFailure = "DELETE FROM sieve_mark WHERE account_id = ?1 AND key IN ('" +
		failureKey + "', '" + toldKey + "')"
)

// Told returns the mark that limits notices of failures to one a day, until a script is changed.
func Told(account int64) Mark { return Mark{Account: account, Key: toldKey, Lifetime: 24 * time.Hour} }

// LastFailure describes the latest failure of an account's script. It returns "" if there was none in
// the last week, or since a script was put or activated.
func (s *Store) LastFailure(ctx context.Context, account int64) (string, error) {
	text, _, err := s.Marked(ctx, account, failureKey)
	return text, err
}

// Status is the state of an account with an active script.
type Status struct {
	Address string
	Failing bool // see [Store.LastFailure]
}

// Statuses lists the accounts that have an active script, by address.
func (s *Store) Statuses(ctx context.Context) ([]Status, error) {
	return engine.List(ctx, s.engine, `SELECT a.address, m.until > ? FROM sieve_script s
		JOIN account a ON a.id = s.account_id LEFT JOIN sieve_mark m ON m.account_id = a.id AND m.key = ?
		WHERE s.active ORDER BY 1`,
		func(st *sqlite.Stmt) Status { return Status{st.ColumnText(0), st.ColumnBool(1)} },
		s.engine.Now().UnixMilli(), failureKey)
}
