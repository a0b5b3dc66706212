package state

import (
	gatestate "trivet/internal/feature/gate/state"
	"trivet/storage/engine"
)

// inheritedEvents selects the waiting events of a hook h that the original server may have sent.
const inheritedEvents = `FROM webhook_event e
	WHERE e.account_id = h.account_id AND e.webhook_id = h.id AND e.position <= h.inherited`

// awaitsActivation selects the hooks that only a restore or a copy has paused. It omits those of an
// earlier release, which kept the problem when a lock-out paused the hook too.
const awaitsActivation = "problem = '" + ProblemRestored + "' AND inherited IS NOT NULL"

// pauseAll keeps a restored copy, which may be a trial, from calling the original's receivers.
func pauseAll[Event any](t *engine.Tx, _ Event) error {
	var statements []string
	if t.Level >= gatestate.InheritLevel {
		statements = []string{"UPDATE webhook SET inherited = events_added WHERE NOT paused OR " + awaitsActivation}
	}

	return t.ExecAll(append(statements,
		"UPDATE webhook SET problem = iif(paused, problem, '"+ProblemRestored+"'), paused = 1, notice = '', revision = revision + 1"))
}

// resumeAll undoes [pauseAll] for new events.
func resumeAll(t *engine.Tx, e gatestate.Activated) error {
	t.Changes(changed)

	_, err := t.DB.Exec(
		"UPDATE webhook SET paused = 0, problem = '', failures = 0, due = 0, revision = revision + 1 WHERE " + awaitsActivation)
	if err != nil || e.Inherited == gatestate.Keep {
		return err
	}

	var statements []string
	if e.Inherited == gatestate.Discard {
		statements = []string{
			"UPDATE webhook AS h SET pending = pending - (SELECT count(*) " + inheritedEvents + ") WHERE NOT paused",
			"DELETE FROM webhook_event WHERE position <= (SELECT inherited FROM webhook WHERE id = webhook_id AND NOT paused)",
		}
	}
	return t.ExecAll(append(statements, "UPDATE webhook SET inherited = NULL WHERE NOT paused"))
}
