package replica

import (
	"context"
	"errors"
	"time"

	"trivet/internal/feature/gate"
)

// loadGate gives the gate what the state and the data directory know.
func (r *Replica) loadGate() error {
	r.Gate.State = r.Store.Gate
	r.Gate.Copied.Store(r.Dir.MarkedAsCopy())
	_, modeErr := r.Store.Gate.Mode()
	last, err := r.Store.Gate.LastChange(context.Background())
	if err = errors.Join(modeErr, err); err != nil && r.Store.Damaged() == nil {
		return err
	}
	r.Gate.Clock.Trust(r.trustedTime(last))
	return nil
}

// trustedTime returns the latest time that is known to have passed. The time of the last change
// does not suffice, because a start with a wrong clock makes changes too.
func (r *Replica) trustedTime(lastChange time.Time) time.Time {
	recorded, err := r.Dir.TrustedTime()
	switch {
	case err == nil && lastChange.After(recorded) && lastChange.Sub(recorded) < gate.RecordEvery:
		return lastChange
	case err == nil:
		return recorded
	case lastChange.IsZero(): // a new node
		return r.Now()
	}
	if err := r.Dir.SetTrustedTime(lastChange); err != nil { // a node must start on a full disk
		r.Log.Warn("cannot record the trusted time; will retry", "error", err)
	}
	return lastChange
}
