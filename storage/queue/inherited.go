package queue

import (
	"context"

	gatestate "trivet/internal/feature/gate/state"
	"trivet/storage/engine"
)

// inheritedPart records the recipients that are held only because the original of a restored or
// copied server may have sent to them. Any decision about a held recipient ends that record.
var inheritedPart = engine.Part{
	Schema: []engine.Step{{Version: 49, Piece: 980, SQL: []string{
		"CREATE TABLE queue_inherited (id INTEGER PRIMARY KEY) STRICT",
	}}},
	Tables: []engine.Table{{Rank: 980, Name: "queue_inherited", Key: "id"}},
	Triggers: []engine.Trigger{
		engine.On(func(t *engine.Tx, e gatestate.Copied) error { return noteInherited(t, e.Started) }),
	},
}

// noteInherited records the recipients that were queued before a time, and are about to be held.
func noteInherited(t *engine.Tx, before int64) error {
	if t.Level < gatestate.InheritLevel {
		return nil
	}

	_, err := t.DB.Exec(`INSERT OR IGNORE INTO queue_inherited SELECT r.id FROM queue_recipient r
		JOIN queue_message m ON m.id = r.queue_id WHERE r.state IN (?, ?) AND m.created < ?`,
		StateDue, StateLeased, before)
	return err
}

// HoldInherited holds due recipients because this cluster is a copy, and counts them. Unlike [QueueHold]
// it is no decision about those that are held already, so several nodes may do it at once.
func (s *Store) HoldInherited(ctx context.Context, recipients []int64) (int, error) {
	return s.ChangeQueue(ctx, queueHoldInherited, recipients)
}

// forgetInherited removes the record that a recipient is held only because of a restore or a copy.
func forgetInherited(t *engine.Tx, id int64) error {
	_, err := t.DB.Exec("DELETE FROM queue_inherited WHERE id = ?", id)
	return err
}

// InheritedRecipients returns the recipients that are held only because of a restore or a copy.
func (s *Store) InheritedRecipients(ctx context.Context) ([]int64, error) {
	return engine.List(ctx, s.engine,
		"SELECT id FROM queue_inherited CROSS JOIN queue_recipient USING (id) WHERE state = ?", engine.FirstInteger, StateHeld)
}
