package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"trivet/internal/node/startup"
	"trivet/internal/storage/tier/bucket"
	"trivet/node/cluster"
	"trivet/node/datadir"
	"trivet/storage"
)

// verifyTimeout is how long a stopped node may take to replay its log.
const verifyTimeout = 10 * time.Minute

// VerifyStopped checks the state of a node that is not running.
func VerifyStopped(ctx context.Context, dir datadir.Dir) (storage.Verification, error) {
	unlock, err := dir.Lock()
	if err != nil {
		return storage.Verification{}, err
	}
	defer unlock()

	s, err := startup.Load(dir.SettingsFile())
	if err != nil {
		return storage.Verification{}, err
	}
	if err := openKey(ctx, dir, s); err != nil {
		return storage.Verification{}, err
	}

	s.DiskReserve = 0 // no mail is accepted during the check
	peers, err := dir.Peers()
	if err != nil {
		return storage.Verification{}, err
	}
	if len(peers) > 0 {
		return verifyState(ctx, dir, string(s.Node))
	}

	n, err := openOffline(dir, s, slog.New(slog.DiscardHandler))
	if err != nil {
		return storage.Verification{}, err
	}

	limited, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()

	if err := n.WaitReady(limited); err != nil {
		return storage.Verification{}, errors.Join(err, n.Close())
	}

	found, err := n.Store.Verify(ctx, nil)
	return found, errors.Join(err, n.Close())
}

// verifyState checks the state files without replaying the log, because a cluster member cannot
// tell on its own which entries are committed.
func verifyState(ctx context.Context, dir datadir.Dir, node string) (storage.Verification, error) {
	if err := cluster.RefuseOldMembers(ctx, dir, node); err != nil {
		return storage.Verification{}, err
	}
	_ = cluster.NoteMigration(dir) // a full disk must not prevent the check, and the members are then asked again

	store, err := storage.Open(storage.Config{
		Dir:    string(dir),
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return storage.Verification{}, err
	}

	store.Tier.Connect(bucket.Connect)
	found, err := store.Verify(ctx, nil)
	return found, errors.Join(err, store.Close())
}
