package state

import (
	"context"
	"regexp"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/queue"
)

// Suppression keeps the outboxes and the HTTP API from sending an account's mail to an address.
type Suppression struct {
	Account int64     `json:"-" cbor:"1,keyasint"`
	Address string    `json:"address" cbor:"2,keyasint"`
	List    string    `json:"list" cbor:"3,keyasint"`   // empty: all mail
	Reason  string    `json:"reason" cbor:"4,keyasint"` // bounce, complaint, unsubscribe or manual
	Detail  string    `json:"detail" cbor:"5,keyasint"`
	Created time.Time `json:"created,omitzero" cbor:"-"`
}

// hardBounce matches the replies which say that an address does not exist, unlike those about a full
// mailbox, the content or the sender. Apply uses it, so a change needs a feature level.
var hardBounce = regexp.MustCompile(`^(5\d\d[ -])?5\.(1\.(1|2|3|6|10)|2\.1|4\.4)\b|^55[16] |` +
	`^5.*((user|mailbox|recipient) (not found|unknown|unavailable)|(no such|unknown) (user|mailbox))`)

func suppressionReason(r queue.Result) string {
	switch {
	case r.Unproven:
	case r.Kind == queue.ResultComplained:
		return "complaint"
	case r.Kind == queue.ResultBounced && hardBounce.MatchString(queue.ASCIILower(r.Reply)):
		return "bounce"
	}
	return ""
}

func (b Suppression) insert(t *engine.Tx) (int, error) {
	return t.DB.Exec("INSERT OR IGNORE INTO suppression SELECT id, ?, ?, ?, ?, ? FROM account WHERE id = ?",
		b.Address, b.List, b.Reason, b.Detail, t.At, b.Account)
}

// Suppress adds an entry, unless it exists.
func (s *Store) Suppress(ctx context.Context, b Suppression) error {
	return s.engine.Decide(ctx, kindSuppress, b)
}

func applySuppress(t *engine.Tx, b Suppression) (any, error) { return b.insert(t) }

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
	return engine.List(ctx, s.engine, `SELECT address, list, reason, detail, created FROM suppression
		WHERE account_id = ? ORDER BY address, list`, func(st *sqlite.Stmt) Suppression {
		return Suppression{account, st.ColumnText(0), st.ColumnText(1), st.ColumnText(2), st.ColumnText(3),
			engine.Millis(st.ColumnInt64(4))}
	}, account)
}

// SuppressedFor returns the reasons why an address gets no mail of a list, which may be empty.
func (s *Store) SuppressedFor(ctx context.Context, account int64, address, list string) ([]string, error) {
	return engine.List(ctx, s.engine,
		"SELECT reason FROM suppression WHERE account_id = ? AND address = ? AND list IN ('', ?)",
		engine.FirstText, account, address, list)
}
