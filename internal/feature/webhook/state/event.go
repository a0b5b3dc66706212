package state

import (
	"cmp"
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/database"
	"trivet/storage/engine"
	"trivet/storage/queue"
	"trivet/storage/sql"
)

// MaxBacklog limits the events that wait for one hook. Further ones are only counted.
const MaxBacklog = 10_000

// The types of events. A hook gets the last two without subscribing.
const (
	MailReceived   = "mail.received"
	MailDelivered  = "mail.delivered"
	MailBounced    = "mail.bounced"
	MailComplained = "mail.complained"
	RowsChanged    = "rows.changed"
	Overflow       = "webhook.overflow"
	Test           = "webhook.test"
)

// Event is an entry of a backlog.
type Event struct {
	Position int64     `json:"-"`
	Number   int64     `json:"event"` // its first position, which it keeps when it is sent again
	Type     string    `json:"type"`
	Occurred time.Time `json:"occurred"`
	Data     string    `json:"-"` // a JSON object
	// Ref is the ID of the received message, the version of the database or the number of dropped
	// events. Messages and rows are read for each attempt, so that a backlog stays small.
	Ref int64 `json:"-"`
}

func scanEvent(st *sqlite.Stmt) Event {
	return Event{st.GetInt64("position"), st.GetInt64("event"), st.GetText("type"),
		time.UnixMilli(st.GetInt64("occurred")).UTC(), st.GetText("data"), st.GetInt64("ref")}
}

// Backlog returns the first waiting events of a hook. A running hook passes over its held events.
func (s *Store) Backlog(ctx context.Context, k Key, limit int) (list []Event, _ error) {
	const query = "SELECT * FROM webhook_event" + ofHook +
		"AND position > (SELECT iif(paused, 0, ifnull(inherited, 0)) FROM webhook WHERE id = ?2) ORDER BY position LIMIT ?3"

	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(query, func(st *sqlite.Stmt) bool {
			list = append(list, scanEvent(st))
			return true
		}, k.Account, k.ID, limit)
	})
	return list, engine.ReadError("read the backlog of a webhook", err)
}

// ChangedRows returns the rows of a version as JSON, or nil if the change feed does not have them.
func (s *Store) ChangedRows(ctx context.Context, source, version int64) ([]byte, error) {
	var packed []byte
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row("SELECT data FROM database_change WHERE database_id = ? AND version = ?",
			func(st *sqlite.Stmt) { packed = engine.ColumnBytes(st, 0) }, source, version)
		return err
	})
	if err != nil || len(packed) == 0 {
		return nil, engine.ReadError("read the change feed", err)
	}
	return database.UnpackChanges(packed)
}

const receivedData = "json_object('trace', ?4, 'sender', ?5, 'from', ?6, 'subject', ?7, 'authentication', ?8)"

func onReceived(t *engine.Tx, e queue.Received) error {
	if e.Junk {
		return withhold(t, e)
	}
	return publish(t, MailReceived, "SELECT account_id, id, ?3 + 0, "+receivedData+" FROM webhook WHERE account_id = ?2",
		e.Account, e.Message, e.Trace, e.Sender, e.Author, e.Subject, e.Verdict)
}

func onResult(t *engine.Tx, e queue.Result) error {
	return publish(t, "mail."+string(e.Kind), `SELECT account_id, id, 0, json_object('trace', ?3, 'sender', ?4,
		'recipient', ?5, 'remote', ?6, 'reply', ?7, 'late', json(iif(?8, 'true', 'false')),
		'unproven', json(iif(?9, 'true', 'false'))) FROM webhook WHERE account_id = ?2`,
		e.Account, e.Trace, e.Sender, e.Recipient, e.Remote, e.Reply, e.Late, e.Unproven)
}

func onCommit(t *engine.Tx, e sql.Committed) error {
	return publish(t, RowsChanged, `SELECT account_id, id, (SELECT version FROM database WHERE id = source), '{}'
		FROM webhook WHERE source = ?2`, e.ID)
}

// publish adds an event for the hooks that a query selects and that subscribe to its type. The query
// returns a [Key], Ref and Data, and its parameters start at ?2.
func publish(t *engine.Tx, kind, query string, args ...any) error {
	var hooks []Key
	e := Event{Type: kind, Occurred: time.UnixMilli(t.At)}
	err := t.DB.Rows(query+" AND instr(events, ?1)", func(st *sqlite.Stmt) bool {
		hooks = append(hooks, Key{st.ColumnInt64(0), st.ColumnInt64(1)})
		e.Ref, e.Data = st.ColumnInt64(2), st.ColumnText(3)
		return true
	}, append([]any{kind}, args...)...)
	for i := 0; err == nil && i < len(hooks); i++ {
		var added bool
		if added, err = enqueue(t, hooks[i], e, MaxBacklog); err == nil && !added {
			err = countDropped(t, hooks[i])
		}
	}
	return err
}

// enqueue appends an event to a backlog that has fewer than limit.
func enqueue(t *engine.Tx, k Key, e Event, limit int) (added bool, err error) {
	added, err = t.DB.Row(`UPDATE webhook SET pending = pending + 1, events_added = events_added + 1
		WHERE account_id = ? AND id = ? AND pending < ? RETURNING events_added`,
		func(st *sqlite.Stmt) { e.Position = st.ColumnInt64(0) }, k.Account, k.ID, limit)
	if err != nil || !added {
		return false, err
	}
	t.Changes(changed)
	_, err = t.DB.Exec("INSERT INTO webhook_event VALUES (?, ?, ?, ?, ?, ?, ?, ?)", k.Account, k.ID,
		e.Position, cmp.Or(e.Number, e.Position), e.Type, e.Occurred.UnixMilli(), e.Data, e.Ref)
	return true, err
}

// countDropped counts an event in the [Overflow] that ends a full backlog.
func countDropped(t *engine.Tx, k Key) error {
	counted, err := t.DB.Exec("UPDATE webhook_event SET ref = ref + 1"+ofHook+`AND type = ?3 AND event = position
		AND position = (SELECT events_added FROM webhook WHERE id = ?2)`, k.Account, k.ID, Overflow)
	if err == nil && counted == 0 {
		_, err = enqueue(t, k, Event{Type: Overflow, Occurred: time.UnixMilli(t.At), Data: "{}", Ref: 1}, MaxBacklog+1)
	}
	if err == nil {
		_, err = t.DB.Exec("UPDATE webhook SET notice = iif(dropped, notice, ?), dropped = dropped + 1 WHERE id = ?",
			ProblemOverflow, k.ID)
	}
	return err
}

type send struct {
	Key
	Event int64 `cbor:"3,keyasint,omitempty"`
}

// Send makes a hook due, and queues an event of its log again unless that still waits. The number 0
// stands for a new [Test].
func (s *Store) Send(ctx context.Context, k Key, event int64) error {
	return s.engine.Decide(ctx, kindSend, send{k, event})
}

func applySend(t *engine.Tx, b send) (any, error) {
	const op = "send the event"
	if _, err := applyChange(t, Change{Key: b.Key}); err != nil {
		return nil, err
	}
	waits, err := t.DB.Row("SELECT 1 FROM webhook_event"+ofHook+"AND event = ?3", nil, b.Account, b.ID, b.Event)
	if err != nil || waits {
		return nil, err
	}
	e := Event{Type: Test, Occurred: time.UnixMilli(t.At), Data: "{}"}
	logged, err := t.DB.Row("SELECT * FROM webhook_attempt"+ofHook+"AND event = ?3 LIMIT 1",
		func(st *sqlite.Stmt) { e = scanEvent(st) }, b.Account, b.ID, b.Event)
	if err != nil {
		return nil, err
	} else if !logged && b.Event != 0 {
		return nil, engine.Fail(op, engine.KindNotFound, "see 'trivet webhook log'")
	}
	if added, err := enqueue(t, b.Key, e, MaxBacklog); err != nil || added {
		return nil, err
	}
	return nil, engine.Fail(op, engine.KindTooLarge, "the backlog is full; wait until it shrinks")
}
