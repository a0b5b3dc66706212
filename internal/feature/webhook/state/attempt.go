package state

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// MaxAttempts is the length of a hook's log.
const MaxAttempts = 200

// The outcomes of an attempt. All but Failed take the event out of the backlog.
const (
	Delivered = "delivered"
	Failed    = "failed"
	Skipped   = "skipped"  // by the owner
	Filtered  = "filtered" // it has no rows of the hook's tables, and is not logged
)

// Result is the result of an attempt.
type Result struct {
	Of           int64  `cbor:"1,keyasint" json:"-"` // the position of the event
	Outcome      string `cbor:"2,keyasint" json:"outcome"`
	Milliseconds int64  `cbor:"3,keyasint,omitempty" json:"milliseconds"`
	Status       int    `cbor:"4,keyasint,omitempty" json:"status,omitempty"` // of HTTP
	Detail       string `cbor:"5,keyasint,omitempty" json:"detail,omitempty"`
}

// Attempt is an entry of a log.
type Attempt struct {
	At time.Time `json:"at"`
	Event
	Result
}

// Log returns the last attempts of a hook, newest first.
func (s *Store) Log(ctx context.Context, k Key) ([]Attempt, error) {
	return engine.List(ctx, s.engine,
		"SELECT * FROM webhook_attempt"+ofHook+"ORDER BY id DESC",
		func(st *sqlite.Stmt) Attempt {
			return Attempt{time.UnixMilli(st.GetInt64("at")).UTC(), scanEvent(st),
				Result{Outcome: st.GetText("outcome"), Milliseconds: st.GetInt64("milliseconds"),
					Status: int(st.GetInt64("status")), Detail: st.GetText("detail")}}
		}, k.Account, k.ID)
}

// Progress records the work done for a hook.
type Progress struct {
	Key
	Results []Result `cbor:"3,keyasint,omitempty"`
	// Status is set unless the owner has changed the hook since Revision.
	Status   *Status `cbor:"4,keyasint,omitempty"`
	Revision int64   `cbor:"5,keyasint,omitempty"`
	Told     string  `cbor:"6,keyasint,omitempty"` // the notice that the owner has been sent
}

// Record stores p. It ignores results of events that no longer wait.
func (s *Store) Record(ctx context.Context, p Progress) error {
	return s.engine.Decide(ctx, kindRecord, p)
}

func applyRecord(t *engine.Tx, b Progress) (any, error) {
	finished := 0
	for _, r := range b.Results {
		n, err := recordResult(t, b.Key, r)
		if err != nil {
			return nil, err
		}
		finished += n
	}
	_, err := t.DB.Exec("DELETE FROM webhook_attempt"+ofHook+"AND id <= (SELECT id FROM webhook_attempt"+ofHook+
		"ORDER BY id DESC LIMIT 1 OFFSET ?3)", b.Account, b.ID, MaxAttempts)
	if err == nil {
		_, err = t.DB.Exec("UPDATE webhook SET pending = pending - ?, notice = iif(notice = ?, '', notice) WHERE id = ?",
			finished, b.Told, b.ID)
	}
	if s := b.Status; err == nil && s != nil {
		_, err = t.DB.Exec(`UPDATE webhook SET paused = ?, due = ?, failures = ?, problem = ?,
			notice = iif(?5 = '', notice, ?5) WHERE id = ? AND revision = ? AND NOT paused`,
			s.Paused, s.Due, s.Failures, s.Problem, s.Notice, b.ID, b.Revision)
	}
	return nil, err
}

// recordResult logs a result, and returns the number of events that it has finished.
func recordResult(t *engine.Tx, k Key, r Result) (finished int, err error) {
	if r.Outcome != Filtered {
		_, err = t.DB.Exec(`INSERT INTO webhook_attempt SELECT account_id, webhook_id, ?4, event, type, occurred,
			data, ref, ?5, ?6, ?7, ?8, ?9 FROM webhook_event`+ofHook+"AND position = ?3",
			k.Account, k.ID, r.Of, t.NewID(), t.At, r.Milliseconds, r.Outcome, r.Status, r.Detail)
	}
	if err != nil || r.Outcome == Failed {
		return 0, err
	}
	return t.DB.Exec("DELETE FROM webhook_event"+ofHook+"AND position = ?3", k.Account, k.ID, r.Of)
}
