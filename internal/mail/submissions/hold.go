package submissions

import (
	"context"
	"fmt"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/removal"
	"trivet/storage/engine"
	"trivet/storage/queue"
)

// maxHeldBytes limits an account's holds, whose messages may no longer count against its quota.
const maxHeldBytes = 512 << 20

// Hold is a message that waits for its time.
type Hold struct {
	Trace              string
	Account, Content   int64
	Identity, Envelope string
	Attempts           int
	Problem            string // why the message must not be sent, or empty
	Due                time.Time
}

func addHold(t *engine.Tx, r Record) error {
	const op = "schedule a message"
	err := t.RefuseIf(engine.Fail(op, engine.KindOverQuota,
		fmt.Sprintf("at most %d messages or %d MiB can wait; cancel some", queue.MaxOutbox, maxHeldBytes>>20)),
		`SELECT count(*) FROM sent_hold h JOIN message m ON m.id = h.message_id WHERE h.account_id = ?
		HAVING count(*) >= ? OR sum(m.size) >= ?`, r.Submitter, queue.MaxOutbox, maxHeldBytes)
	if err == nil {
		err = t.ExecOr(engine.Fail(op, engine.KindNotFound, "it has been deleted"),
			"UPDATE message SET refs = refs + 1 WHERE id = ?", r.Email)
	}
	if err == nil {
		_, err = t.DB.Exec("INSERT INTO sent_hold VALUES (?, ?, ?, ?, ?, 0, '', ?)",
			r.Trace, r.Submitter, r.Email, r.Identity, r.SendAt, r.Envelope)
	}
	return err
}

// Due returns the holds whose time has come, earliest first.
func (s *Store) Due(ctx context.Context, now time.Time, limit int) ([]Hold, error) {
	return s.holds(ctx, "due <= ? ORDER BY due LIMIT ?", now.UnixMilli(), limit)
}

// Waiting returns the holds of an account that have not been stopped.
func (s *Store) Waiting(ctx context.Context, account int64) ([]Hold, error) {
	return s.holds(ctx, "account_id = ? AND problem = ''", account)
}

func (s *Store) holds(ctx context.Context, condition string, args ...any) ([]Hold, error) {
	return engine.List(ctx, s.engine, `SELECT trace, account_id, message_id, identity, envelope, attempts, problem, due
		FROM sent_hold WHERE `+condition, func(st *sqlite.Stmt) Hold {
		return Hold{st.ColumnText(0), st.ColumnInt64(1), st.ColumnInt64(2), st.ColumnText(3),
			st.ColumnText(4), st.ColumnInt(5), st.ColumnText(6), engine.Millis(st.ColumnInt64(7))}
	}, args...)
}

type release struct {
	Hold    string      `cbor:"1,keyasint"`
	Failure string      `cbor:"2,keyasint,omitempty"`
	Batch   queue.Batch `cbor:"3,keyasint"`
}

// Carries implements [engine.Carrier].
func (b release) Carries() []engine.Record { return b.Batch.Carries() }

// Release ends a hold and stores deliveries: those of its message or, if failure is an SMTP reply, a
// notice to its author. It fails with KindExists if the hold has ended, or was stopped meanwhile.
func (s *Store) Release(ctx context.Context, trace, failure string, all []queue.Delivery) error {
	batch, err := s.queue.Batch(ctx, all)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindRelease, release{trace, failure, batch})
}

func applyRelease(t *engine.Tx, b release) (any, error) {
	err := needHold(t, b.Hold, "(problem = '' OR ?)", b.Failure != "")
	if err == nil {
		err = endHold(t, b.Hold, Final, b.Failure)
	}
	if err != nil {
		return nil, err
	}
	return nil, b.Batch.Apply(t)
}

// Cancel ends a hold without sending its message. It fails with KindExists if it is too late.
func (s *Store) Cancel(ctx context.Context, account int64, trace string) error {
	return s.engine.Decide(ctx, kindCancel, owned{account, trace})
}

func applyCancel(t *engine.Tx, b owned) (any, error) {
	if err := needHold(t, b.Trace, "account_id = ? AND problem = ''", b.Account); err != nil {
		return nil, err
	}
	return nil, endHold(t, b.Trace, Canceled, "554 5.0.0 Canceled by the sender")
}

func needHold(t *engine.Tx, trace, condition string, arg any) error {
	return t.RefuseIf(engine.Fail("end a hold", engine.KindExists, "the scheduled message is no longer waiting"),
		"SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM sent_hold WHERE trace = ? AND "+condition+")", trace, arg)
}

func endHold(t *engine.Tx, trace, status, failure string) error {
	_, err := t.DeleteSpan(engine.Span{Table: "sent_hold", Column: "trace", First: trace}, 0)
	if err == nil {
		err = t.ExecAll([]string{"UPDATE sent_record SET status = ?2 WHERE trace = ?1 AND status <> ''",
			"UPDATE sent_recipient SET delivered = 'no', reply = ?3 WHERE trace = ?1 AND ?3 <> ''",
		}, trace, status, failure)
	}
	if err != nil {
		return err
	}
	return logChange(t, trace)
}

type postpone struct {
	Trace string `cbor:"1,keyasint"`
	Until int64  `cbor:"2,keyasint"`
}

// Postpone counts a failed attempt, and sets the time of the next.
func (s *Store) Postpone(ctx context.Context, trace string, until time.Time) error {
	return s.engine.Decide(ctx, kindPostpone, postpone{trace, until.UnixMilli()})
}

func applyPostpone(t *engine.Tx, b postpone) (any, error) {
	_, err := t.DB.Exec("UPDATE sent_hold SET due = ?, attempts = attempts + 1 WHERE trace = ?", b.Until, b.Trace)
	return nil, err
}

type stop struct {
	Account int64  `cbor:"1,keyasint"`
	Problem string `cbor:"2,keyasint"`
}

// stopHolds makes holds due with a problem, so that the leader returns them to their authors.
const stopHolds = "UPDATE sent_hold SET problem = ?, due = 0 WHERE problem = ''"

// Stop keeps an account's waiting messages from being sent, and returns their number.
func (s *Store) Stop(ctx context.Context, account int64, problem string) (n int, err error) {
	_, err = s.engine.Propose(ctx, kindStop, nil, stop{account, problem}, &n)
	return n, err
}

func applyStop(t *engine.Tx, b stop) (any, error) {
	return t.DB.Exec(stopHolds+" AND account_id = ?", b.Problem, b.Account)
}

// stopAfterRestore stops all holds, which the lost history may have released or canceled.
func stopAfterRestore(t *engine.Tx, e *engine.StandingAlone) error {
	_, err := t.DB.Exec(stopHolds, e.Problem)
	return err
}

func stopOverdue(t *engine.Tx, r removal.Restored) error {
	_, err := t.DB.Exec(stopHolds+" AND account_id = ? AND due <= ?",
		"the account was removed when this was due", r.ID, t.At)
	return err
}
