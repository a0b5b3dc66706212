package node

import (
	"context"
	"io"

	gatestate "trivet/internal/feature/gate/state"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/storage"
)

// Restore creates a single-node cluster with a new certificate authority from a state snapshot. It
// returns the number of queued recipients that it put on hold.
//
// Deprecated: Use [RestoreWith].
func Restore(
	ctx context.Context, dir datadir.Dir, s config.Settings, state io.Reader,
) (held int, err error) {
	return RestoreWith(ctx, dir, s, state, func(*storage.Store) error { return nil })
}

// RestoreTrial is like [RestoreWith], but the cluster contacts nobody and lets nothing expire until
// it is activated.
//
// Deprecated: Use [RestoreAs].
func RestoreTrial(
	ctx context.Context, dir datadir.Dir, s config.Settings, state io.Reader, step func(*storage.Store) error,
) (held int, err error) {
	r, err := RestoreAs(ctx, gatestate.Trial, dir, s, state, step)
	return r.Held, err
}
