package collection

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/queue"
)

// Limits of one [Change].
const (
	maxPuts        = 5000
	maxChangeBytes = 3 << 20 // compressed
)

// ErrConflict is wrapped by the error of a change that was computed from data that has since
// changed.
var ErrConflict = errors.New("the event or contact was changed meanwhile")

const opConflict = "compare objects"

func errConflict() error { return engine.Fail(opConflict, engine.KindExists, "") }

// Put writes or deletes an object.
type Put struct {
	Collection int64   `cbor:"1,keyasint"`
	Name       string  `cbor:"2,keyasint"`
	Expected   string  `cbor:"3,keyasint,omitempty"` // the object's current ETag; empty if it must not exist
	Data       []byte  `cbor:"4,keyasint,omitempty"` // nil deletes the object
	Summary    Summary `cbor:"5,keyasint"`
	// Minor keeps the schedule tag and saves no previous version.
	Minor bool `cbor:"6,keyasint,omitempty"`
	// Moved is the ID to take over from an object deleted earlier in the same change.
	Moved int64 `cbor:"7,keyasint,omitempty"`
}

// Guard requires that a collection still has the given modification sequence.
type Guard struct {
	Collection int64 `cbor:"1,keyasint"`
	ModSeq     int64 `cbor:"2,keyasint"`
}

// Change is a set of writes and outgoing mail that is applied atomically.
type Change struct {
	Puts    []Put
	Guards  []Guard
	Mail    []queue.Delivery
	Settled []Mail    // the messages that caused the change, with their outcomes
	Adopted []Contact // contact rows that the change converts to cards
}

type (
	change struct {
		Puts    []put       `cbor:"1,keyasint,omitempty"`
		Guards  []Guard     `cbor:"2,keyasint,omitempty"`
		Mail    queue.Batch `cbor:"3,keyasint"`
		Settled []Mail      `cbor:"4,keyasint,omitempty"`
		Adopted []Contact   `cbor:"5,keyasint,omitempty"`
	}
	// put is a Put whose data is in its stored, possibly compressed form.
	put struct {
		Put
		ETag string `cbor:"20,keyasint,omitempty"`
		Size int64  `cbor:"21,keyasint,omitempty"`
	}
)

// Carries implements [engine.Carrier].
func (b change) Carries() []engine.Record { return b.Mail.Carries() }

// kind returns the command for the change. A change that deletes and adds neither objects nor mail
// uses kindDelete, which is accepted on a full disk.
func (b change) kind() *engine.Command {
	deletes := slices.ContainsFunc(b.Puts, func(p put) bool { return p.Size == 0 })
	adds := slices.ContainsFunc(b.Puts, func(p put) bool { return p.Expected == "" })
	if deletes && !adds && len(b.Mail.Messages) == 0 {
		return kindDelete
	}
	return kindChange
}

// Commit applies a change as one Raft command.
func (s *Store) Commit(ctx context.Context, c Change) (err error) {
	b, bytes := change{Guards: c.Guards, Settled: c.Settled, Adopted: c.Adopted}, 0
	for _, p := range c.Puts {
		if len(p.Data) > MaxObjectSize {
			return engine.Fail("save", engine.KindTooLarge,
				fmt.Sprintf("an event or card may have at most %d bytes", MaxObjectSize))
		}
		stored := put{p, ETag(p.Data), int64(len(p.Data))}
		stored.Data = compress(p.Data)
		b.Puts, bytes = append(b.Puts, stored), bytes+len(stored.Data)
	}
	if len(b.Puts) > maxPuts || bytes > maxChangeBytes {
		return engine.Fail("save", engine.KindTooLarge, "the change to the calendar or address book is too large; remove attachments or attendees")
	}
	if b.Mail, err = s.queue.Batch(ctx, c.Mail); err != nil {
		return err
	}
	return conflictIn(s.engine.Decide(ctx, b.kind(), b))
}

// conflictIn turns the refusal of a command that was computed from old data into [ErrConflict].
func conflictIn(err error) error {
	if refused, ok := errors.AsType[*engine.Error](err); ok && refused.Op == opConflict {
		return &engine.Error{Op: "save", Kind: engine.KindExists, Err: ErrConflict}
	}
	return err
}

func applyChange(t *engine.Tx, b change) (any, error) {
	if err := applyEach(t, b.Guards, checkGuard); err != nil {
		return nil, err
	}
	if err := applyEach(t, b.Settled, settleMail); err != nil {
		return nil, err
	}
	if err := applyEach(t, b.Adopted, adoptContact); err != nil {
		return nil, err
	}
	if err := applyEach(t, b.Puts, applyPut); err != nil {
		return nil, err
	}
	return nil, b.Mail.Apply(t)
}

func applyEach[T any](t *engine.Tx, all []T, apply func(*engine.Tx, T) error) error {
	for _, one := range all {
		if err := apply(t, one); err != nil {
			return err
		}
	}
	return nil
}

// expect runs a statement and returns a conflict error unless it yields a row.
func expect(t *engine.Tx, sql string, args ...any) error {
	found, err := t.DB.Row(sql, nil, args...)
	if err == nil && !found {
		return errConflict()
	}
	return err
}

func checkGuard(t *engine.Tx, g Guard) error {
	return expect(t, "SELECT 1 FROM collection WHERE id = ? AND modseq = ?", g.Collection, g.ModSeq)
}

func applyPut(t *engine.Tx, p put) error {
	var old Object
	_, err := t.DB.Row(selectObject+"AND name = ?",
		func(st *sqlite.Stmt) { old = scanObject(st, p.Collection) }, p.Collection, false, p.Name)
	if err != nil || old.ETag != p.Expected {
		return cmp.Or(err, errConflict())
	}
	// Objects are never empty, so size 0 means that there is none.
	modseq, err := charge(t, p.Collection, min(p.Size, 1)-min(old.Size, 1), p.Size-old.Size)
	if err != nil {
		return err
	}
	if old.ID != 0 {
		if err := retire(t, old.ID, !p.Minor && p.ETag != old.ETag); err != nil {
			return err
		}
	}
	if p.Size == 0 {
		_, err := t.DB.Exec("INSERT OR REPLACE INTO collection_tombstone VALUES (?, ?, ?)",
			p.Collection, modseq, p.Name)
		return cmp.Or(err, logReplacement(t, p.Collection, old.ID, 0))
	}
	return insert(t, p, old, modseq)
}

func insert(t *engine.Tx, p put, old Object, modseq int64) error {
	_, err := t.DB.Exec("DELETE FROM collection_tombstone WHERE collection_id = ? AND name = ?",
		p.Collection, p.Name)
	if err != nil {
		return err
	}
	replaced := old.ID
	if old.UID != p.Summary.UID { // IDs determine which copy of a UID is oldest
		old = Object{}
	}
	s, tag := p.Summary, p.ETag
	if p.Minor {
		tag = cmp.Or(old.ScheduleTag, tag)
	}
	if 0 < old.Alarm && old.Alarm <= t.At/1000 { // keep a due reminder that has not been sent
		s.Alarm = old.Alarm
	}
	id := cmp.Or(p.Moved, old.ID, t.NewID())
	n, err := t.DB.Exec(`INSERT OR IGNORE INTO collection_object
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		id, p.Collection, p.Name, p.ETag, tag, p.Size, modseq,
		t.At/1000, s.UID, s.First, s.Last, s.Alarm, s.Private, s.Title, s.Addresses, p.Data)
	if err != nil || n == 0 { // another object has the UID
		return cmp.Or(err, errConflict())
	}
	return logReplacement(t, p.Collection, replaced, id)
}

// charge updates a collection's counters, checks the quota and returns the new modification
// sequence.
func charge(t *engine.Tx, id, objects, bytes int64) (modseq int64, err error) {
	n, err := t.DB.Exec(`UPDATE collection SET modseq = modseq + 1, objects = objects + ?,
		size = size + ?, stamp = ? WHERE id = ?`, objects, bytes, t.Stamp(), id)
	if err != nil || n == 0 {
		return 0, cmp.Or(err, errConflict())
	}
	var owner, has int64
	_, err = t.DB.Row("SELECT modseq, account_id, objects FROM collection WHERE id = ?",
		func(st *sqlite.Stmt) {
			modseq, owner, has = st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2)
		}, id)
	t.Touch(id, owner)
	if err != nil || bytes <= 0 {
		return modseq, err
	}
	usage, err := readUsage(t.DB, owner)
	if err == nil && (usage.Available < 0 || has > MaxObjects) {
		return 0, engine.Fail("save", engine.KindOverQuota, "the account, calendar or address book is full; delete some mail, events or contacts")
	}
	return modseq, err
}

// Usage holds the bytes that an account's collections use and the bytes still available.
type Usage struct{ Used, Available int64 }

// Usage returns an account's usage.
func (s *Store) Usage(ctx context.Context, account int64) (u Usage, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		u, err = readUsage(c, account)
		return err
	})
	return u, engine.ReadError(opRead, err)
}

func readUsage(c *engine.Conn, account int64) (u Usage, err error) {
	_, err = c.Row(`SELECT (SELECT sum(size) FROM collection WHERE account_id = ?1),
		iif(quota_bytes = 0, ?2, min(?2, quota_bytes - used_bytes)) FROM account WHERE id = ?1`,
		func(st *sqlite.Stmt) {
			u = Usage{st.ColumnInt64(0), st.ColumnInt64(1) - st.ColumnInt64(0)}
		}, account, MaxBytes)
	return u, err
}
