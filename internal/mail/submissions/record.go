package submissions

import (
	"context"
	"encoding/json"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/queue"
)

// The values of [Record.Status].
const (
	Pending  = "pending"
	Final    = "final"
	Canceled = "canceled"
)

// Record is a submission.
type Record struct {
	Trace     string `cbor:"1,keyasint"` // its id, and that of the delivery trace
	Submitter int64  `cbor:"2,keyasint"`
	Identity  string `cbor:"3,keyasint"` // an address
	Email     int64  `cbor:"4,keyasint"` // a content
	Thread    string `cbor:"5,keyasint"`
	SendAt    int64  `cbor:"6,keyasint"` // Unix milliseconds
	Status    string `cbor:"7,keyasint"`

	// [Store.List] leaves these out.
	Envelope   string      `cbor:"8,keyasint"` // JSON
	Recipients []Recipient `cbor:"9,keyasint"`

	Origin *Origin `cbor:"10,keyasint,omitempty"` // only for [Store.Create] and [Store.Earlier]
}

// Recipient is the status of a submission for one address of its envelope.
type Recipient struct {
	Address   string `cbor:"1,keyasint"`
	Path      string `cbor:"2,keyasint"` // the address as the queue writes it
	Delivered string `cbor:"-"`          // "queued", "yes", "no", or "unknown" once another server has it
	Reply     string `cbor:"-"`          // the latest SMTP reply or other explanation; may be empty
	Report    int64  `cbor:"-"`          // the content of a bounce that came by mail, or 0
	Receipt   int64  `cbor:"-"`          // the content of a read receipt, or 0
	Displayed bool   `cbor:"-"`          // according to that receipt
}

const recordColumns = "trace, account_id, identity, email, thread, send_at, status"

func scanRecord(st *sqlite.Stmt) Record {
	return Record{st.ColumnText(0), st.ColumnInt64(1), st.ColumnText(2), st.ColumnInt64(3),
		st.ColumnText(4), st.ColumnInt64(5), st.ColumnText(6), st.ColumnText(7), nil, nil}
}

// List returns an account's records, oldest first.
func (s *Store) List(ctx context.Context, account int64) ([]Record, error) {
	return engine.List(ctx, s.engine, "SELECT "+recordColumns+`, '' FROM sent_record
		WHERE account_id = ? AND status <> '' ORDER BY created`, scanRecord, account)
}

// Get returns those of an account's records that have one of the ids.
func (s *Store) Get(ctx context.Context, account int64, traces ...string) (found []Record, _ error) {
	list, _ := json.Marshal(traces) // strings
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		err := c.Rows("SELECT "+recordColumns+`, envelope FROM json_each(?) CROSS JOIN sent_record
			ON trace = value WHERE account_id = ? AND status <> ''`, func(st *sqlite.Stmt) bool {
			found = append(found, scanRecord(st))
			return true
		}, string(list), account)
		for i := 0; i < len(found) && err == nil; i++ {
			err = found[i].readRecipients(c)
		}
		return err
	})
	return found, engine.ReadError("read submissions", err)
}

func (r *Record) readRecipients(c *engine.Conn) (err error) {
	r.Recipients, err = engine.ScanAll(c, `SELECT address, path, delivered, reply, r.report, m.report, displayed
		FROM sent_recipient r LEFT JOIN sent_receipt m USING (trace, address) WHERE r.trace = ? ORDER BY r.report`,
		func(st *sqlite.Stmt) Recipient {
			return Recipient{st.ColumnText(0), st.ColumnText(1), st.ColumnText(2), st.ColumnText(3),
				st.ColumnInt64(4), st.ColumnInt64(5), st.ColumnBool(6)}
		}, r.Trace)
	return err
}

// Guard holds the conditions of [Store.Create].
type Guard struct {
	// IfInState is the state that the account must be in, or empty.
	IfInState string `cbor:"1,keyasint,omitempty"`
	// NoRetry creates a record even if one with the same content and envelope exists.
	NoRetry bool `cbor:"2,keyasint,omitempty"`
}

type create struct {
	Record Record      `cbor:"1,keyasint"`
	Guard  Guard       `cbor:"2,keyasint"`
	Batch  queue.Batch `cbor:"3,keyasint"`
}

// Layout implements [engine.Layered]. Layout 2 adds the origin.
func (b create) Layout() uint8 {
	if b.Record.Origin != nil {
		return 2
	}
	return 1
}

// Carries implements [engine.Carrier].
func (b create) Carries() []engine.Record { return b.Batch.Carries() }

// Create stores a final record with its deliveries, or a pending one with a hold, and returns its id.
// If the record repeats an [Store.Earlier] one, Create only returns the id of that one. It fails with
// [ErrStateMismatch] if the guard's state has passed, and with KindExists if another record has taken
// the place that [Origin.Replaces] names.
func (s *Store) Create(ctx context.Context, r Record, g Guard, all []queue.Delivery) (trace string, _ error) {
	batch, err := s.queue.Batch(ctx, all)
	if err == nil {
		_, err = s.engine.Propose(ctx, kindCreate, nil, create{r, g, batch}, &trace)
	}
	if err == nil && trace == "" {
		err = ErrStateMismatch
	}
	if err == nil && trace != r.Trace {
		err = s.NoteRepeat(ctx, trace)
	}
	return trace, err
}

func applyCreate(t *engine.Tx, b create) (any, error) {
	r := b.Record
	l, err := readLog(t.DB, r.Submitter)
	if err != nil || b.Guard.IfInState != "" && b.Guard.IfInState != l.stateAt(l.head) {
		return "", err
	}
	earlier, err := findEarlier(t.DB, r, b.Guard, t.At)
	if earlier != "" || err != nil {
		return earlier, err
	}
	if err := refuseSecondReplacement(t, r); err != nil {
		return nil, err
	}
	err = addOrigin(t, r)
	for i := 0; i < len(r.Recipients) && err == nil; i++ {
		_, err = t.DB.Exec("INSERT INTO sent_recipient VALUES (?, ?, ?, ?, 'queued', '', 0)",
			r.Trace, r.Recipients[i].Address, r.Recipients[i].Path, r.Submitter)
	}
	switch {
	case err != nil:
	case r.Status == Pending:
		err = addHold(t, r)
	default:
		err = b.Batch.Apply(t) // before the record exists, so that local results are no further changes
	}
	if err == nil {
		err = t.ExecOr(engine.Fail("send", engine.KindNotFound, "the account no longer exists"),
			"INSERT INTO sent_record SELECT ?, id, ?, ?, ?, ?, ?, ?, 0, ? FROM account WHERE id = ?",
			r.Trace, r.Identity, r.Email, r.Thread, r.SendAt, r.Status, l.head+1, r.Envelope, r.Submitter)
	}
	if err != nil {
		return nil, err
	}
	return r.Trace, logChange(t, r.Trace)
}

// recordResult updates the status of a recipient, unless that is final.
func recordResult(t *engine.Tx, r queue.Result) error {
	delivered := "queued"
	switch {
	case r.Kind == queue.ResultComplained:
		return nil
	case r.Kind == queue.ResultBounced && !r.Unproven:
		delivered = "no"
	case r.Kind == queue.ResultDelivered && r.Remote == "":
		delivered = "yes"
	case r.Kind != queue.ResultDeferred:
		delivered = "unknown"
	}
	n, err := t.DB.Exec(`UPDATE sent_recipient SET delivered = ?1, reply = ?2, report = max(report, ?3)
		WHERE trace = ?4 AND path = ?5 AND delivered IN ('queued', 'unknown')
		AND (delivered, reply) <> (?1, ?2)`, delivered, r.Reply, r.Report, r.Trace, r.Recipient)
	if n == 0 || err != nil {
		return err
	}
	return logChange(t, r.Trace)
}

// recordReceipt adds a read receipt to the newest submission that has its Message-ID and its
// recipient. With a single recipient, the receipt may name another address, as after a forward.
func recordReceipt(t *engine.Tx, e queue.Received) error {
	if e.Receipt == nil {
		return nil
	}
	traces, err := t.DB.Texts(`INSERT INTO sent_receipt SELECT trace, address, ?1, ?4, ?5
		FROM sent_origin o CROSS JOIN sent_record USING (trace) CROSS JOIN sent_recipient USING (trace)
		WHERE o.account_id = ?1 AND header_id = ?2 AND status = 'final'
		AND (path = ?3 OR (SELECT count(*) FROM sent_recipient WHERE trace = o.trace) = 1)
		ORDER BY created DESC, address LIMIT 1
		ON CONFLICT DO UPDATE SET report = ?4, displayed = 1 WHERE ?5 AND NOT displayed RETURNING trace`,
		e.Account, e.Receipt.MessageID, e.Receipt.Recipient, e.Message, e.Receipt.Displayed)
	if len(traces) == 0 || err != nil {
		return err
	}
	return logChange(t, traces[0])
}

// owned names a record of an account.
type owned struct {
	Account int64  `cbor:"1,keyasint"`
	Trace   string `cbor:"2,keyasint"`
}

// Destroy deletes a record, which does not affect the delivery of its message.
func (s *Store) Destroy(ctx context.Context, account int64, trace string) error {
	return s.engine.Decide(ctx, kindDestroy, owned{account, trace})
}

func applyDestroy(t *engine.Tx, b owned) (any, error) {
	if err := t.RefuseIf(engine.Fail("delete a submission", engine.KindNotFound, ""), `SELECT 1 WHERE NOT EXISTS
		(SELECT 1 FROM sent_record WHERE account_id = ? AND trace = ? AND status <> '')`,
		b.Account, b.Trace); err != nil {
		return nil, err
	}
	return nil, destroy(t, b.Trace)
}

func destroy(t *engine.Tx, trace string) error {
	if err := logChange(t, trace); err != nil {
		return err
	}
	return t.ExecAll([]string{"DELETE FROM sent_recipient WHERE trace = ?",
		"DELETE FROM sent_origin WHERE trace = ?", "DELETE FROM sent_receipt WHERE trace = ?",
		`UPDATE sent_record SET status = '', identity = '', email = 0, thread = '', envelope = '', send_at = ?2
		WHERE trace = ?1`}, trace, t.At)
}
