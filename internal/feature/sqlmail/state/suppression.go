package state

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Suppression keeps the outboxes and the HTTP API from sending an account's mail to an address.
type Suppression struct {
	Account int64     `json:"-" cbor:"1,keyasint"`
	Address string    `json:"address" cbor:"2,keyasint"`
	List    string    `json:"list" cbor:"3,keyasint"`   // empty: all mail
	Reason  string    `json:"reason" cbor:"4,keyasint"` // bounce, complaint, unsubscribe or manual
	Detail  string    `json:"detail" cbor:"5,keyasint"`
	Created time.Time `json:"created,omitzero" cbor:"-"`
	Expires time.Time `json:"expires,omitzero" cbor:"-"` // zero: never
}

// insert adds an entry, or replaces one that expires.
func (b Suppression) insert(t *engine.Tx, expires int64) (int, error) {
	return t.DB.Exec(`INSERT INTO suppression SELECT id, ?, ?, ?, ?, ?, ? FROM account WHERE id = ?
		ON CONFLICT DO UPDATE SET reason = excluded.reason, detail = excluded.detail, created = excluded.created,
		expires = excluded.expires WHERE suppression.expires`,
		b.Address, b.List, b.Reason, b.Detail, t.At, expires, b.Account)
}

// Suppress adds an entry, unless it exists.
func (s *Store) Suppress(ctx context.Context, b Suppression) error {
	return s.engine.Decide(ctx, kindSuppress, b)
}

func applySuppress(t *engine.Tx, b Suppression) (any, error) { return b.insert(t, 0) }

type unsuppress Suppression

// Unsuppress removes the entry with b's account, address and list.
func (s *Store) Unsuppress(ctx context.Context, b Suppression) error {
	return s.engine.Decide(ctx, kindUnsuppress, unsuppress(b))
}

func applyUnsuppress(t *engine.Tx, b unsuppress) (any, error) {
	return nil, t.ExecOr(engine.Fail("remove the suppression of "+b.Address, engine.KindNotFound,
		"'trivet suppression list' shows the entries and their lists"),
		"DELETE FROM suppression WHERE account_id = ? AND address = ? AND list = ?", b.Account, b.Address, b.List)
}

// Suppressions returns the entries of an account.
func (s *Store) Suppressions(ctx context.Context, account int64) ([]Suppression, error) {
	return s.suppressions(ctx, account, "ORDER BY address, list")
}

// SuppressionsOf returns the entries of an account for one address.
func (s *Store) SuppressionsOf(ctx context.Context, account int64, address string) ([]Suppression, error) {
	return s.suppressions(ctx, account, "AND address = ? ORDER BY list", address)
}

// HasSuppressions reports whether an account has at least n entries.
func (s *Store) HasSuppressions(ctx context.Context, account int64, n int) (bool, error) {
	last, err := s.suppressions(ctx, account, "LIMIT 1 OFFSET ?", n-1)
	return len(last) > 0, err
}

func (s *Store) suppressions(ctx context.Context, account int64, clauses string, args ...any) ([]Suppression, error) {
	return engine.List(ctx, s.engine, `SELECT address, list, reason, detail, created, expires FROM suppression
		WHERE account_id = ? AND expires NOT BETWEEN 1 AND ? `+clauses, func(st *sqlite.Stmt) Suppression {
		entry := Suppression{Account: account, Address: st.ColumnText(0), List: st.ColumnText(1),
			Reason: st.ColumnText(2), Detail: st.ColumnText(3), Created: engine.Millis(st.ColumnInt64(4))}
		if expires := st.ColumnInt64(5); expires != 0 {
			entry.Expires = engine.Millis(expires)
		}
		return entry
	}, append([]any{account, s.engine.Now().UnixMilli()}, args...)...)
}
