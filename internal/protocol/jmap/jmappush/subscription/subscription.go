// Package subscription is the part of the replicated state that keeps JMAP's push subscriptions.
package subscription

import (
	"context"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// MaxPerAccount limits an account's subscriptions.
const MaxPerAccount = 20

const changed engine.Topic = "JMAP push subscriptions"

// Subscription is a PushSubscription (RFC 8620 section 7.2).
type Subscription struct {
	ID         int64  `cbor:"1,keyasint"`
	Account    int64  `cbor:"2,keyasint"`
	Credential string `cbor:"3,keyasint"` // the reference of the login that created it
	Device     string `cbor:"4,keyasint"`
	URL        string `cbor:"5,keyasint"`
	PublicKey  string `cbor:"6,keyasint"` // in base64url, like Secret; empty: no encryption
	Secret     string `cbor:"7,keyasint"`
	Code       string `cbor:"8,keyasint"`

	// The fields below can be updated.
	Verified bool   `cbor:"9,keyasint"`
	Expires  int64  `cbor:"10,keyasint"` // Unix seconds
	Types    string `cbor:"11,keyasint"` // separated by commas, or "*"
	Baseline string `cbor:"12,keyasint"` // the push state when it was verified
}

// Store reads and changes subscriptions.
type Store struct {
	engine *engine.Engine
	// Generation increases when a subscription is created, updated or removed.
	Generation *engine.Generation
}

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	// A restored copy may be a trial, and must not push to the original's devices.
	forget := engine.On(func(t *engine.Tx, _ *engine.StandingAlone) error {
		t.Changes(changed)
		return t.Clear("jmap_subscription")
	})
	e.Register(engine.Part{Schema: schema, Tables: tables, Commands: commands,
		Triggers: []engine.Trigger{forget}})
	return &Store{e, e.Follow(changed)}
}

var schema = []engine.Step{{Version: 44, Piece: 601, SQL: []string{
	`CREATE TABLE jmap_subscription (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL,
	credential TEXT NOT NULL, device TEXT NOT NULL, url TEXT NOT NULL, public_key TEXT NOT NULL,
	secret TEXT NOT NULL, code TEXT NOT NULL, verified INTEGER NOT NULL, expires INTEGER NOT NULL,
	types TEXT NOT NULL, baseline TEXT NOT NULL) STRICT`,
	`CREATE INDEX jmap_subscription_account ON jmap_subscription (account_id)`,
}}}

var tables = []engine.Table{
	{Rank: 601, Name: "jmap_subscription", Key: "id", OfAccount: true, Transient: true,
		// The URL and the keys let anybody notify the device.
		Export: "SELECT id, device, expires, types FROM jmap_subscription WHERE account_id = ?"},
}

var commands engine.Commands

var (
	kindCreate = engine.Declare(&commands, 600, applyCreate).Since(10)
	kindUpdate = engine.Declare(&commands, 601, applyUpdate).Since(10)
	kindRemove = engine.Declare(&commands, 602, applyRemove).Since(10).Freeing()
)

const op = "save push subscription"

// Create stores an unverified subscription and returns its ID.
func (s *Store) Create(ctx context.Context, sub Subscription) (id int64, err error) {
	_, err = s.engine.Propose(ctx, kindCreate, nil, sub, &id)
	return id, err
}

func applyCreate(t *engine.Tx, b Subscription) (any, error) {
	full := engine.Fail(op, engine.KindOverQuota,
		fmt.Sprintf("an account may have %d; destroy one first", MaxPerAccount))
	if err := t.RefuseIf(full, "SELECT 1 FROM jmap_subscription WHERE account_id = ? LIMIT 1 OFFSET ?",
		b.Account, MaxPerAccount-1); err != nil {
		return nil, err
	}
	t.Changes(changed)
	id := t.NewID()
	return id, t.ExecOr(engine.Fail(op, engine.KindNotFound, ""),
		"INSERT INTO jmap_subscription SELECT ?, id, ?, ?, ?, ?, ?, ?, 0, ?, ?, '' FROM account WHERE id = ?",
		id, b.Credential, b.Device, b.URL, b.PublicKey, b.Secret, b.Code, b.Expires, b.Types, b.Account)
}

// Update stores the fields that can be updated.
func (s *Store) Update(ctx context.Context, sub Subscription) error {
	return s.engine.Decide(ctx, kindUpdate, Subscription{ID: sub.ID, Verified: sub.Verified,
		Expires: sub.Expires, Types: sub.Types, Baseline: sub.Baseline})
}

func applyUpdate(t *engine.Tx, b Subscription) (any, error) {
	t.Changes(changed)
	return nil, t.ExecOr(engine.Fail(op, engine.KindNotFound, ""), `UPDATE jmap_subscription
		SET verified = max(verified, ?), expires = ?, types = ?, baseline = ? WHERE id = ?`,
		b.Verified, b.Expires, b.Types, b.Baseline, b.ID)
}

type remove struct {
	ID int64 `cbor:"1,keyasint"`
}

// Remove deletes a subscription, if it exists.
func (s *Store) Remove(ctx context.Context, id int64) error {
	return s.engine.Decide(ctx, kindRemove, remove{id})
}

func applyRemove(t *engine.Tx, b remove) (any, error) {
	t.Changes(changed)
	return nil, t.DeleteRows("id", b.ID, "jmap_subscription")
}

// All returns the subscriptions of all accounts.
func (s *Store) All(ctx context.Context) ([]Subscription, error) { return s.read(ctx, "true") }

// Of returns the unexpired subscriptions that were created with a credential.
func (s *Store) Of(ctx context.Context, account int64, credential string) ([]Subscription, error) {
	return s.read(ctx, "account_id = ? AND credential = ? AND expires > ?",
		account, credential, s.engine.Now().Unix())
}

func (s *Store) read(ctx context.Context, where string, args ...any) ([]Subscription, error) {
	return engine.List(ctx, s.engine,
		"SELECT * FROM jmap_subscription WHERE "+where+" ORDER BY id",
		func(st *sqlite.Stmt) Subscription {
			text := st.ColumnText
			return Subscription{st.ColumnInt64(0), st.ColumnInt64(1), text(2), text(3), text(4),
				text(5), text(6), text(7), st.ColumnBool(8), st.ColumnInt64(9), text(10), text(11)}
		}, args...)
}
