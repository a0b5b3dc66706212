package push

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Subscription holds the Web Push endpoint and keys of a web session's browser (RFC 8291).
type Subscription struct {
	Account   int64  `cbor:"1,keyasint"`
	Session   int64  `cbor:"2,keyasint"`
	Endpoint  string `cbor:"3,keyasint"`
	PublicKey []byte `cbor:"4,keyasint"`
	Secret    []byte `cbor:"5,keyasint"`
}

type unsubscribe struct {
	Account  int64  `cbor:"1,keyasint"`
	Endpoint string `cbor:"2,keyasint"`
}

// SubscribePush sets a session's subscription. It fails with KindNotFound if the session has ended.
func (s *Store) SubscribePush(ctx context.Context, sub Subscription) error {
	return s.engine.Decide(ctx, kindSubscribe, sub)
}

// UnsubscribePush removes an account's subscription, if it has one with this endpoint.
func (s *Store) UnsubscribePush(ctx context.Context, account int64, endpoint string) error {
	return s.engine.Decide(ctx, kindUnsubscribe, unsubscribe{account, endpoint})
}

// PushSubscriptions lists the subscriptions of an account's active sessions.
func (s *Store) PushSubscriptions(ctx context.Context, account int64) ([]Subscription, error) {
	return engine.List(ctx, s.engine, `SELECT p.session_id, p.endpoint, p.public_key, p.secret
		FROM push_subscription p JOIN web_session w ON w.id = p.session_id
		JOIN account a ON a.id = p.account_id
		WHERE p.account_id = ? AND w.expires > ? AND NOT a.disabled ORDER BY 1`,
		func(st *sqlite.Stmt) Subscription {
			return Subscription{account, st.ColumnInt64(0), st.ColumnText(1),
				engine.ColumnBytes(st, 2), engine.ColumnBytes(st, 3)}
		}, account, s.engine.Now().UnixMilli())
}

// Inbox is the inbox of an account that has subscribed.
type Inbox struct {
	ID, Account int64
	UIDNext     uint32
}

// PushInboxes lists the inboxes whose new mail is announced.
func (s *Store) PushInboxes(ctx context.Context) ([]Inbox, error) {
	return engine.List(ctx, s.engine, `SELECT id, account_id, uidnext FROM mailbox
		WHERE account_id IN (SELECT account_id FROM push_subscription) AND name = 'INBOX'`,
		func(st *sqlite.Stmt) Inbox {
			return Inbox{st.ColumnInt64(0), st.ColumnInt64(1), uint32(st.ColumnInt64(2))}
		})
}

// applySubscribe stores a subscription and deletes those of the account's ended sessions.
func applySubscribe(t *engine.Tx, b Subscription) (any, error) {
	found, err := t.DB.Row("SELECT 1 FROM web_session WHERE id = ? AND account_id = ?",
		func(*sqlite.Stmt) {}, b.Session, b.Account)
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, engine.Fail("subscribe to notifications", engine.KindNotFound, "log in again")
	}
	if _, err := t.DB.Exec(`DELETE FROM push_subscription WHERE account_id = ?1 AND session_id
		NOT IN (SELECT id FROM web_session WHERE account_id = ?1)`, b.Account); err != nil {
		return nil, err
	}
	_, err = t.DB.Exec(`INSERT OR REPLACE INTO push_subscription
		(session_id, account_id, endpoint, public_key, secret) VALUES (?, ?, ?, ?, ?)`,
		b.Session, b.Account, b.Endpoint, b.PublicKey, b.Secret)
	return nil, err
}

func applyUnsubscribe(t *engine.Tx, b unsubscribe) (any, error) {
	_, err := t.DB.Exec("DELETE FROM push_subscription WHERE account_id = ? AND endpoint = ?",
		b.Account, b.Endpoint)
	return nil, err
}
