package node

import (
	"context"
	"io"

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
