package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	gatestate "trivet/internal/feature/gate/state"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

// restoreTimeout is how long the first change to a large state may take.
const restoreTimeout = time.Hour

// Restore creates a single-node cluster with a new certificate authority from a state snapshot, and returns the
// work that waits. It calls step on the restored state before that becomes a cluster. In the mode Trial, the cluster
// contacts nobody and lets nothing expire until it is activated.
func Restore(
	ctx context.Context, mode gatestate.Mode, dir datadir.Dir, s config.Settings, state io.Reader,
	step func(*storage.Store) error,
) (r Recovered, err error) {
	log := slog.New(slog.DiscardHandler)
	store, err := storage.Open(storage.Config{Dir: string(dir), Logger: log})
	if err != nil {
		return r, err
	}

	applied, err := restoreState(ctx, store, state, step)
	if err = errors.Join(err, store.Close()); err != nil {
		return r, err
	}
	if err := raft.BootstrapWith(replica.RaftConfig(dir, s, log, nil), applied); err != nil {
		return r, err
	}

	n, err := openOffline(dir, s, log)
	if err != nil {
		return r, err
	}

	limited, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()

	r, err = n.finishRestore(limited, mode)
	return r, errors.Join(err, n.Close())
}

// restoreState loads a snapshot into store, calls step, and makes the result durable up to applied.
func restoreState(
	ctx context.Context, store *storage.Store, state io.Reader, step func(*storage.Store) error,
) (applied uint64, err error) {
	if err := store.Machine().Restore(state); err != nil {
		return 0, err
	}
	if err := step(store); err != nil {
		return 0, err
	}
	return store.Machine().Persist(ctx)
}

// finishRestore separates a restored state from the cluster that it came from.
func (n *Node) finishRestore(ctx context.Context, mode gatestate.Mode) (r Recovered, err error) {
	if err := n.WaitReady(ctx); err != nil {
		return r, err
	}

	if level := n.Store.Level(); level < storage.Level { // `upgrade --check` needs it
		if err := n.Dir.SetRestoredLevel(level); err != nil {
			return r, err
		}
	}
	if err := n.cluster.RaiseLevel(ctx); err != nil {
		return r, err
	}

	if err := n.Store.Gate.SetMode(ctx, mode); err != nil {
		return r, err
	}
	if err := n.backups.BeginLineage(ctx); err != nil {
		return r, err
	}
	if r.Held, err = n.Store.StandAlone(ctx); err != nil {
		return r, err
	}
	if err := n.cluster.EnsureShared(ctx); err != nil {
		return r, err
	}

	// The original cluster may still use the backup destination.
	if err := n.backups.Unschedule(ctx); err != nil {
		return r, err
	}
	if r.Waiting, err = n.recordPausedWork(ctx); err != nil {
		return r, err
	}

	// The first start must find the mode before it replays the log.
	_, err = n.Store.Machine().Persist(ctx)
	return r, err
}
