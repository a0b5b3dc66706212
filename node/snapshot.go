package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"trivet/node/config"
	"trivet/node/datadir"
)

// RecoverSnapshot makes a single node safe whose directory was put back to an earlier state: no
// number that clients have seen since is used again.
func RecoverSnapshot(ctx context.Context, dir datadir.Dir) (Recovered, error) {
	s, unlock, err := lockStopped(dir)
	if err != nil {
		return Recovered{}, err
	}
	defer unlock()
	return recoverAlone(ctx, dir, s)
}

// adviceForMembers says what to do about a node of a cluster that was put back.
const adviceForMembers = "if a majority runs, remove this node and join it again with an empty " +
	"directory; if all were put back, run 'trivet cluster recover --yes-the-other-nodes-are-lost' " +
	"on one, and join the others again"

// recoverAlone is a recovery that changes nothing of a node which is not the only one.
func recoverAlone(ctx context.Context, d datadir.Dir, s config.Settings) (r Recovered, err error) {
	notAlone := fmt.Errorf("%w: %s", errNotAlone, adviceForMembers)
	if peers, err := d.Peers(); err != nil || len(peers) > 0 {
		return r, errors.Join(err, notAlone)
	}
	if !d.Has(recoveringFile) {
		if err := beginRecovery(d); err != nil {
			return r, err
		}
	}
	r, err = endRecovery(ctx, d, s, slog.New(slog.DiscardHandler))
	if errors.Is(err, errNotAlone) {
		err = errors.Join(notAlone, forgetRecovery(d))
	}
	return r, err
}

// recoverCopy treats a directory that was copied as one that was put back: the original may have
// gone on.
func recoverCopy(ctx context.Context, d datadir.Dir, s config.Settings, log *slog.Logger) error {
	if !d.IsCopy() {
		return nil
	}
	r, err := recoverAlone(ctx, d, s)
	switch {
	case errors.Is(err, errNotAlone):
		log.Warn("the data directory is a copy, which is safe only if the original did not run since",
			"hint", adviceForMembers)
	case err != nil:
		return fmt.Errorf("the data directory is a copy, and cannot be made safe: %w", err)
	default:
		log.Warn("the data directory is a copy: UIDs and sync tokens were advanced, and queued mail "+
			"is held", "held", r.Held, "hint", "see 'trivet queue list --state held'")
	}
	return nil
}

// stamp lets the next start tell the directory from the copies that were made until now.
func stamp(d datadir.Dir, log *slog.Logger) {
	if err := d.Stamp(); err != nil {
		log.Warn("a copy of the data directory that is put back may go unnoticed", "error", err)
	}
}
