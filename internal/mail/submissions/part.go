// Package submissions is the part of the replicated state that records the messages which JMAP
// clients send (RFC 8621 section 7), with the status of each recipient.
//
// One command both records a submission and stores its deliveries, so no failure can send a message
// twice or without its record. A message for later waits in a hold, which keeps its content and
// envelope even if the user deletes the message or the record.
package submissions

import (
	"context"
	"time"

	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/queue"
)

// Retention is how long a record is kept after it was sent, and how long its deletion is remembered.
const Retention = 30 * 24 * time.Hour

// Store reads and changes submissions. Its callers check that the user may act for the account.
type Store struct {
	engine *engine.Engine
	queue  *queue.Store
}

// New registers this part of the state.
func New(e *engine.Engine, q *queue.Store) *Store {
	s := &Store{e, q}
	e.Register(engine.Part{Schema: schema, Tables: tables, Commands: commands, Housekeep: s.expire,
		Triggers: []engine.Trigger{engine.On(recordResult), engine.On(stopAfterRestore), engine.On(beginEpoch),
			engine.On(stopOverdue), engine.On(eraseRecipient), engine.On(recordReceipt)}})
	return s
}

// Times are Unix milliseconds. created and changed are positions in the account's log. A destroyed
// record has no status, and send_at is the time of its deletion.
var schema = []engine.Step{{Version: 44, Piece: 634, SQL: []string{
	`CREATE TABLE sent_log (account_id INTEGER PRIMARY KEY, epoch INTEGER NOT NULL,
	floor INTEGER NOT NULL, head INTEGER NOT NULL) STRICT`,
	`CREATE TABLE sent_record (trace TEXT PRIMARY KEY, account_id INTEGER NOT NULL,
	identity TEXT NOT NULL, email INTEGER NOT NULL, thread TEXT NOT NULL, send_at INTEGER NOT NULL,
	status TEXT NOT NULL, created INTEGER NOT NULL, changed INTEGER NOT NULL, envelope TEXT NOT NULL) STRICT`,
	`CREATE INDEX sent_record_changed ON sent_record (account_id, changed)`,
	`CREATE INDEX sent_record_email ON sent_record (account_id, email)`,
	`CREATE INDEX sent_record_time ON sent_record (send_at)`,
	`CREATE TABLE sent_recipient (trace TEXT NOT NULL, address TEXT NOT NULL,
	path TEXT NOT NULL COLLATE NOCASE, account_id INTEGER NOT NULL, delivered TEXT NOT NULL,
	reply TEXT NOT NULL, report INTEGER NOT NULL, PRIMARY KEY (trace, address)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE sent_hold (trace TEXT PRIMARY KEY, account_id INTEGER NOT NULL,
	message_id INTEGER NOT NULL, identity TEXT NOT NULL, due INTEGER NOT NULL, attempts INTEGER NOT NULL,
	problem TEXT NOT NULL, envelope TEXT NOT NULL) STRICT`,
	`CREATE INDEX sent_hold_due ON sent_hold (due)`,
	`CREATE INDEX sent_hold_account ON sent_hold (account_id)`,
}}, {Version: 46, Piece: 800, SQL: []string{
	`CREATE TABLE sent_origin (trace TEXT PRIMARY KEY, account_id INTEGER NOT NULL, creation TEXT NOT NULL,
	email_creation TEXT NOT NULL, header_id TEXT NOT NULL) STRICT`,
	`CREATE INDEX sent_origin_creation ON sent_origin (account_id, creation)`,
	`CREATE INDEX sent_origin_email ON sent_origin (account_id, email_creation)`,
	`CREATE INDEX sent_origin_header ON sent_origin (account_id, header_id)`,
	`CREATE TABLE sent_receipt (trace TEXT NOT NULL, address TEXT NOT NULL, account_id INTEGER NOT NULL,
	report INTEGER NOT NULL, displayed INTEGER NOT NULL, PRIMARY KEY (trace, address)) STRICT, WITHOUT ROWID`,
}}, {Version: 57, Piece: 32, SQL: []string{
	`ALTER TABLE sent_log ADD COLUMN stamp INTEGER NOT NULL DEFAULT 0`,
}}}

var tables = []engine.Table{
	{Rank: 634, Name: "sent_log", Key: "account_id", OfAccount: true},
	{Rank: 635, Name: "sent_record", Key: "trace", OfAccount: true},
	{Rank: 636, Name: "sent_recipient", Key: "trace, address", OfAccount: true},
	{Rank: 637, Name: "sent_hold", Key: "trace", OfAccount: true, HoldsMessages: true,
		Files: "SELECT 'scheduled/' || trace || '.eml', message_id FROM sent_hold WHERE account_id = ?"},
	{Rank: 800, Name: "sent_origin", Key: "trace", OfAccount: true},
	{Rank: 801, Name: "sent_receipt", Key: "trace, address", OfAccount: true},
}

var (
	commands     engine.Commands
	kindCreate   = engine.Declare(&commands, 634, applyCreate).Since(10, 12)
	kindRelease  = engine.Declare(&commands, 635, applyRelease).Since(10)
	kindPostpone = engine.Declare(&commands, 636, applyPostpone).Since(10)
	kindCancel   = engine.Declare(&commands, 637, applyCancel).Since(10).Freeing()
	kindDestroy  = engine.Declare(&commands, 638, applyDestroy).Since(10).Freeing()
	kindStop     = engine.Declare(&commands, 639, applyStop).Since(10).Freeing()
	kindExpire   = engine.Declare(&commands, 640, applyExpire).Since(10).Freeing()
)

type expire struct {
	Before int64 `cbor:"1,keyasint"`
}

const selectExpired = `SELECT trace FROM sent_record WHERE send_at < ? AND status <> 'pending'
	ORDER BY send_at, trace LIMIT 1000`

func (s *Store) expire(ctx context.Context, clockTrusted bool) error {
	if !clockTrusted {
		return nil
	}
	b := expire{s.engine.Now().Add(-Retention).UnixMilli()}
	for {
		if found, err := engine.List(ctx, s.engine, selectExpired, engine.FirstText, b.Before); len(found) == 0 {
			return err
		}
		if err := s.engine.Decide(ctx, kindExpire, b); err != nil {
			return err
		}
	}
}

// applyExpire destroys old records, and forgets those that were destroyed long ago.
func applyExpire(t *engine.Tx, b expire) (any, error) {
	traces, err := t.DB.Texts(selectExpired, b.Before)
	for i := 0; i < len(traces) && err == nil; i++ {
		err = t.ExecAll([]string{
			`UPDATE sent_log SET floor = max(floor, r.changed) FROM sent_record r
			WHERE r.trace = ? AND r.status = '' AND r.account_id = sent_log.account_id`,
			"DELETE FROM sent_record WHERE trace = ? AND status = ''"}, traces[i])
		if err == nil {
			err = destroy(t, traces[i])
		}
	}
	return nil, err
}

// eraseRecipient destroys the records that name an erased person, unless they can still be canceled.
func eraseRecipient(t *engine.Tx, e directory.Erased) error {
	traces, err := t.DB.Texts(`SELECT trace FROM sent_record WHERE status <> 'pending' AND (identity = ?1
		OR trace IN (SELECT trace FROM sent_recipient WHERE path = ?1)) ORDER BY trace`, e.Address)
	for i := 0; i < len(traces) && err == nil; i++ {
		err = destroy(t, traces[i])
	}
	return err
}
