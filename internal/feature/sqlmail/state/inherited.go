package state

import (
	"context"

	gatestate "trivet/internal/feature/gate/state"
	"trivet/storage/engine"
)

// The values of sqlmail_grant.paused other than 0.
const (
	untilGranted   = 1 // by a lock-out, or by a restore with an earlier release
	untilActivated = 2
)

// pauseAll stops sending after a restore or a copy, because the original may have sent what is pending.
func pauseAll[Event any](t *engine.Tx, _ Event) error {
	pause := untilGranted
	if t.Level >= gatestate.InheritLevel {
		pause = untilActivated
	}

	if _, err := t.DB.Exec("UPDATE sqlmail_grant SET paused = ? WHERE role = 'send' AND NOT paused", pause); err != nil {
		return err
	}
	return t.ExecAll([]string{"UPDATE sqlmail_link SET revision = revision + 1", "UPDATE sqlmail_scheduled SET due = NULL"})
}

// AwaitsActivation reports whether only a restore or a copy has paused the outbox.
func (l Link) AwaitsActivation() bool { return l.Paused && !l.Locked }

type resume struct {
	Database int64 `cbor:"1,keyasint"`
}

// Resume ends the pause that a restore or a copy has put on an outbox.
func (s *Store) Resume(ctx context.Context, database int64) error {
	return s.engine.Decide(ctx, kindResume, resume{database})
}

func applyResume(t *engine.Tx, b resume) (any, error) {
	t.Note(Wake{b.Database, Configured})
	return t.DB.Exec("UPDATE sqlmail_grant SET paused = 0 WHERE database_id = ? AND paused = ?", b.Database, untilActivated)
}
