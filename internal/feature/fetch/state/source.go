package state

import (
	"context"
	"fmt"

	"zombiezen.com/go/sqlite"

	gatestate "trivet/internal/feature/gate/state"
	"trivet/storage/engine"
)

// MaxSources limits the sources of one account.
const MaxSources = 10

// Ref names a source together with its owner, so that no command reaches another account's.
type Ref struct {
	Account int64 `cbor:"1,keyasint"`
	ID      int64 `cbor:"2,keyasint,omitempty"`
	// Revision counts the owner's changes. A pass cannot record anything once it has changed.
	Revision int64 `cbor:"3,keyasint,omitempty"`
}

// Source is a mailbox at another server. Times are in Unix milliseconds.
type Source struct {
	Ref
	Server   string `cbor:"4,keyasint"`
	User     string `cbor:"5,keyasint"`
	Mailbox  string `cbor:"6,keyasint"`
	Pin      string `cbor:"7,keyasint,omitempty"`
	Password string `cbor:"8,keyasint,omitempty"`
	OAuth    string `cbor:"9,keyasint,omitempty"` // credentials in JSON, in place of Password
	Minutes  int64  `cbor:"10,keyasint"`          // between two passes
	Delete   bool   `cbor:"11,keyasint,omitempty"`
	Paused   bool   `cbor:"12,keyasint,omitempty"`
	// Start is the last message that is not to be fetched. If the UIDs change, StartTime decides.
	Start     Key   `cbor:"13,keyasint"`
	StartTime int64 `cbor:"14,keyasint,omitempty"`

	Address  string `cbor:"-"` // of the owner
	Disabled bool   `cbor:"-"` // the owner is
	Fetched  int64  `cbor:"-"` // messages so far
	Checked  int64  `cbor:"-"` // the end of the last pass
	Status   `cbor:"-"`
}

// Status is the outcome of a pass.
type Status struct {
	Due      int64  `cbor:"4,keyasint,omitempty"` // of the next pass; 0: at once
	Failures int64  `cbor:"5,keyasint,omitempty"` // passes in a row
	Problem  string `cbor:"6,keyasint,omitempty"` // a code; empty: none
	Detail   string `cbor:"7,keyasint,omitempty"` // in English
}

// Change sets those options of a source that are not nil, and makes it due.
type Change struct {
	Ref
	Minutes *int64 `cbor:"4,keyasint,omitempty"`
	Delete  *bool  `cbor:"5,keyasint,omitempty"`
	Paused  *bool  `cbor:"6,keyasint,omitempty"`
}

type finish struct {
	Ref
	Status
}

type rotate struct {
	Ref
	Old string `cbor:"4,keyasint"`
	New string `cbor:"5,keyasint"`
}

func errNoSource() error {
	return engine.Fail("find the account to fetch from", engine.KindNotFound, "see 'trivet fetch list'")
}

// Source returns one source.
func (s *Store) Source(ctx context.Context, r Ref) (Source, error) {
	list, err := s.where(ctx, "account_id = ? AND s.id = ?", r.Account, r.ID)
	if err != nil {
		return Source{}, err
	}
	if len(list) == 0 {
		return Source{}, errNoSource()
	}
	return list[0], nil
}

// Sources returns the sources of an account.
func (s *Store) Sources(ctx context.Context, account int64) ([]Source, error) {
	return s.where(ctx, "account_id = ? ORDER BY s.id", account)
}

// All returns the sources of all accounts.
func (s *Store) All(ctx context.Context) ([]Source, error) {
	return s.where(ctx, "true ORDER BY a.address, s.id")
}

// Due returns the sources that need a pass, the longest waiting first. That includes those whose last
// pass lies in the future, after a clock was wrong.
func (s *Store) Due(ctx context.Context) ([]Source, error) {
	return s.where(ctx, `NOT paused AND NOT a.disabled AND (due <= ?1 OR checked > ?1 + 60000)
		ORDER BY checked`, s.engine.Now().UnixMilli())
}

func (s *Store) where(ctx context.Context, condition string, args ...any) ([]Source, error) {
	return engine.List(ctx, s.engine, `SELECT s.*, a.address, a.disabled FROM fetch_source s
		JOIN account a ON a.id = account_id WHERE `+condition, scanSource, args...)
}

func scanSource(st *sqlite.Stmt) Source {
	number, text := st.GetInt64, st.GetText
	return Source{
		Ref:    Ref{number("account_id"), number("id"), number("revision")},
		Server: text("server"), User: text("user"), Mailbox: text("mailbox"),
		Pin: text("pin"), Password: text("password"), OAuth: text("token"),
		Minutes: number("minutes"), Delete: st.GetBool("deletes"), Paused: st.GetBool("paused"),
		Start:     Key{uint32(number("start_validity")), uint32(number("start_uid"))},
		StartTime: number("start_time"),
		Address:   text("address"), Disabled: st.GetBool("disabled"),
		Fetched: number("fetched"), Checked: number("checked"),
		Status: Status{number("due"), number("failures"), text("problem"), text("detail")},
	}
}

// Save adds a source and returns its id. If the account has one with the same server, user and
// mailbox, that gets the login and the options, and continues where it was unless a start is given.
func (s *Store) Save(ctx context.Context, source Source) (id int64, err error) {
	_, err = s.engine.Propose(ctx, kindSave, nil, source, &id)
	return id, err
}

func applySave(t *engine.Tx, b Source) (any, error) {
	const op = "add the account to fetch from"
	var id int64
	found, err := t.DB.Row(`INSERT INTO fetch_source (id, account_id, server, user, mailbox, pin,
		password, token, minutes, deletes, paused, start_validity, start_uid, start_time)
		SELECT ?1, id, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14 FROM account WHERE id = ?2
		ON CONFLICT DO UPDATE SET pin = ?6, password = ?7, token = ?8, minutes = ?9, deletes = ?10,
		paused = ?11, revision = revision + 1, due = 0, failures = 0, problem = '', detail = '',
		start_validity = iif(?14, ?12, start_validity), start_uid = iif(?14, ?13, start_uid),
		start_time = iif(?14, ?14, start_time)
		RETURNING id`, func(st *sqlite.Stmt) { id = st.ColumnInt64(0) },
		t.NewID(), b.Account, b.Server, b.User, b.Mailbox, b.Pin, b.Password, b.OAuth, b.Minutes,
		b.Delete, b.Paused, b.Start.Validity, b.Start.UID, b.StartTime)
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, engine.Fail(op, engine.KindNotFound, "its owner has been removed")
	}
	return id, t.RefuseIf(
		engine.Fail(op, engine.KindTooLarge, fmt.Sprintf("at most %d are possible; remove one", MaxSources)),
		"SELECT 1 FROM fetch_source WHERE account_id = ? LIMIT 1 OFFSET ?", b.Account, MaxSources)
}

// Change applies c.
func (s *Store) Change(ctx context.Context, c Change) error {
	return s.engine.Decide(ctx, kindChange, c)
}

func applyChange(t *engine.Tx, b Change) (any, error) {
	ownersChoice := b.Paused != nil && t.Level >= gatestate.InheritLevel // replaces the pause of a restore
	return nil, t.ExecOr(errNoSource(), `UPDATE fetch_source SET minutes = ifnull(?, minutes),
		deletes = ifnull(?, deletes), paused = ifnull(?, paused), revision = revision + 1, due = 0,
		problem = iif(? AND problem = ?, '', problem) WHERE account_id = ? AND id = ?`,
		orNull(b.Minutes), orNull(b.Delete), orNull(b.Paused), ownersChoice, Restored, b.Account, b.ID)
}

func orNull[T any](value *T) any {
	if value == nil {
		return nil
	}
	return *value
}

// Remove deletes a source with its credentials. The fetched mail stays.
func (s *Store) Remove(ctx context.Context, r Ref) error { return s.engine.Decide(ctx, kindRemove, r) }

func applyRemove(t *engine.Tx, b Ref) (any, error) {
	if _, err := t.DB.Exec("DELETE FROM fetch_seen WHERE account_id = ? AND source_id = ?",
		b.Account, b.ID); err != nil {
		return nil, err
	}
	return nil, t.ExecOr(errNoSource(), "DELETE FROM fetch_source WHERE account_id = ? AND id = ?",
		b.Account, b.ID)
}

// Finish records the outcome of a pass, unless the source has changed since the pass began.
func (s *Store) Finish(ctx context.Context, r Ref, status Status) error {
	return s.engine.Decide(ctx, kindFinish, finish{r, status})
}

func applyFinish(t *engine.Tx, b finish) (any, error) {
	_, err := t.DB.Exec(`UPDATE fetch_source SET checked = ?, due = ?, failures = ?, problem = ?,
		detail = ? WHERE account_id = ? AND id = ? AND revision = ?`,
		t.At, b.Due, b.Failures, b.Problem, b.Detail, b.Account, b.ID, b.Revision)
	return nil, err
}

// Rotate replaces the OAuth credentials of a source, unless they have been replaced already.
func (s *Store) Rotate(ctx context.Context, r Ref, old, rotated string) error {
	return s.engine.Decide(ctx, kindRotate, rotate{r, old, rotated})
}

func applyRotate(t *engine.Tx, b rotate) (any, error) {
	_, err := t.DB.Exec("UPDATE fetch_source SET token = ? WHERE account_id = ? AND id = ? AND token = ?",
		b.New, b.Account, b.ID, b.Old)
	return nil, err
}
