package gate

import (
	"context"
	"errors"
	"fmt"

	"trivet/internal/feature/gate/state"
)

// Reason says why work waits.
type Reason string

// The reasons.
const (
	Inactive  Reason = "inactive"  // until the server is activated
	Inherited Reason = "inherited" // the original may have done it
	Manual    Reason = "manual"    // no activation ends the wait
)

// Waiting describes work that does not run.
type Waiting struct {
	What   string `json:"what"`
	Reason Reason `json:"reason"`
	Why    string `json:"why"`
	Fix    string `json:"fix"`
}

// UntilActivated describes work that 'trivet activate' starts.
func UntilActivated(format string, args ...any) Waiting {
	return Waiting{fmt.Sprintf(format, args...), Inactive, "the original may still run", "trivet activate"}
}

// UntilReleased describes inherited work.
func UntilReleased(format string, args ...any) Waiting {
	return Waiting{fmt.Sprintf(format, args...), Inherited, "the original may have sent this", "trivet activate --release"}
}

// Paused describes work that a person, a lock-out or its own failures have paused.
func Paused(what, fix string) Waiting { return Waiting{what, Manual, "it is paused", fix} }

// Hold declares work of a feature that can wait. Only List is required.
type Hold struct {
	List func(context.Context) ([]Waiting, error)
	// Inherit is called after a restore, a recovery or a copy has paused the work. It records which
	// items the original knew, unless the state does that itself.
	Inherit func(context.Context) error
	// Activate lets new work run, and applies a decision to the inherited. It can be repeated.
	Activate func(context.Context, state.Decision) error
}

// Waiting lists all work that waits. With an error, the list is incomplete.
func (g *Gate) Waiting(ctx context.Context) (all []Waiting, failed error) {
	for _, h := range g.Declared {
		some, err := h.List(ctx)
		all = append(all, some...)
		failed = errors.Join(failed, err)
	}
	return all, failed
}

// Inherit calls each [Hold.Inherit].
func (g *Gate) Inherit(ctx context.Context) (err error) {
	for _, h := range g.Declared {
		if h.Inherit != nil {
			err = errors.Join(err, h.Inherit(ctx))
		}
	}
	return err
}

// Activate ends the pauses of a restore or a copy. A feature that fails holds up no other.
func (g *Gate) Activate(ctx context.Context, inherited state.Decision) error {
	err := g.State.NoteActivation(ctx, inherited)
	for _, h := range g.Declared {
		if h.Activate != nil {
			err = errors.Join(err, h.Activate(ctx, inherited))
		}
	}
	return err
}
