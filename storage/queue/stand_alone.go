package queue

import (
	"math"

	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// holdAll holds all unsent mail when a node is made to stand alone, because the lost part of the
// log may have recorded that the mail was sent.
func holdAll(t *engine.Tx, e *engine.StandingAlone) error {
	if err := noteInherited(t, math.MaxInt64); err != nil {
		return err
	}

	held, err := t.DB.Exec(
		"UPDATE queue_recipient SET state = ?, lease = 0, doubtful = 1 WHERE state IN (?, ?)",
		StateHeld, StateDue, StateLeased)
	if err != nil {
		return err
	}
	e.Held += held

	if err := t.Clear("queue_destination", "queue_lease"); err != nil {
		return err
	}
	_, err = t.DB.Exec("UPDATE outbox SET claimed = 0, problem = ? WHERE problem = ''", e.Problem)
	return err
}

// renumberOutbox follows a renumbering of UIDs, for scheduled drafts and the messages that they answer
// or forward.
func renumberOutbox(t *engine.Tx, r mailbox.Renumbering) error {
	if err := r.Update(t, "outbox", "mailbox_id", "uid"); err != nil {
		return err
	}
	return r.Update(t, "outbox", "source_mailbox", "source_uid")
}
