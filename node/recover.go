package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"

	"trivet/internal/feature/gate"
	"trivet/internal/node/startup"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

// recoveringFile exists from the start of 'cluster recover' until the node may serve again. It
// contains the applied index at the start.
const recoveringFile = "recovering"

// heldShown is the maximum number of held recipients that a recovery lists.
const heldShown = 20

// Recovered is the JSON output of `trivet cluster recover`.
type Recovered struct {
	Node         string `json:"node"`
	AppliedIndex uint64 `json:"applied_index"`
	Held         int    `json:"held"` // recipients whose messages the lost nodes may have sent

	Waiting []gate.Waiting `json:"waiting,omitempty"`
	Loss    *LogLoss       `json:"loss,omitempty"`  // set by [RecoverLog]
	Notes   []string       `json:"notes,omitempty"` // what became of the lost nodes' duties

	First []storage.QueueEntry `json:"-"` // the first of the held recipients
}

// Recover turns a stopped node into a single-node cluster, for when the other nodes are permanently
// lost.
func Recover(ctx context.Context, dir datadir.Dir) (r Recovered, err error) {
	s, unlock, err := lockStopped(ctx, dir)
	if err != nil {
		return r, err
	}
	defer unlock()

	resuming := dir.Has(recoveringFile) // an earlier recovery was interrupted
	if !resuming {
		if err := beginRecovery(dir); err != nil {
			return r, err
		}
	}

	log := slog.New(slog.DiscardHandler)
	if err := raft.Recover(replica.RaftConfig(dir, s, log, nil)); err != nil {
		if !resuming && !errors.Is(err, raft.ErrUnknown) { // nothing has changed
			err = errors.Join(err, forgetRecovery(dir))
		}
		return r, adviseOnLog(dir, err)
	}
	return endRecovery(ctx, dir, s, log)
}

// lockStopped locks the data directory of a stopped node, and reads its settings and its key.
func lockStopped(ctx context.Context, dir datadir.Dir) (s config.Settings, unlock func(), err error) {
	if err := dir.CheckSetUp(); err != nil {
		return s, nil, err
	}
	if unlock, err = dir.Lock(); err != nil {
		return s, nil, err
	}

	if s, err = startup.Load(dir.SettingsFile()); err != nil {
		unlock()
		return s, nil, err
	}
	if err := openKey(ctx, dir, s); err != nil {
		unlock()
		return s, nil, err
	}
	return s, unlock, nil
}

// beginRecovery creates recoveringFile, which keeps the node from serving until endRecovery
// completes.
func beginRecovery(d datadir.Dir) error {
	store, err := storage.Open(storage.Config{Dir: string(d),
		Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}

	applied := store.Machine().Applied()
	return errors.Join(store.Close(),
		datadir.WriteFile(d.Path(recoveringFile), fmt.Appendln(nil, applied)))
}

// errNotAlone reports that the cluster still has other members.
var errNotAlone = errors.New("the node is not alone")

// endRecovery performs the recovery steps that must precede serving, and removes recoveringFile. It
// is safe to repeat.
func endRecovery(
	ctx context.Context, d datadir.Dir, s config.Settings, log *slog.Logger,
) (r Recovered, err error) {
	text, err := os.ReadFile(d.Path(recoveringFile))
	if err != nil {
		return r, err
	}

	before, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return r, fmt.Errorf("read %s: %w", d.Path(recoveringFile), err)
	}

	n, err := openOffline(d, s, log)
	if err != nil {
		return r, err
	}

	r, durable, err := n.recover(ctx, before)
	if err = errors.Join(err, n.Close()); err != nil {
		return r, err
	}
	if err := raft.Leap(replica.RaftConfig(d, s, log, nil), durable); err != nil {
		return r, err
	}
	if err := d.Stamp(); err != nil { // a copied directory is now safe to use
		return r, err
	}
	return r, forgetRecovery(d)
}

// forgetRecovery durably removes recoveringFile, so that the next start resumes no recovery.
func forgetRecovery(d datadir.Dir) error {
	return errors.Join(os.Remove(d.Path(recoveringFile)), datadir.SyncDir(string(d)))
}

// recover replaces the cluster's certificate authority, advances the identifiers that clients may
// have seen from the lost nodes, and holds queued mail. durable is the last index persisted in the
// state.
func (n *Node) recover(
	ctx context.Context, before uint64,
) (r Recovered, durable uint64, err error) {
	if members, err := n.Raft.Members(ctx); err != nil || len(members) != 1 {
		return r, 0, errors.Join(errNotAlone, err)
	}

	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()

	if err := n.WaitReady(ctx); err != nil {
		return r, 0, err
	}
	if err := n.cluster.RaiseLevel(ctx); err != nil {
		return r, 0, err
	}
	if err := n.backups.BeginLineage(ctx); err != nil {
		return r, 0, err
	}

	r = Recovered{Node: n.ID()}
	if r.Held, err = n.Store.Recover(ctx, before); err != nil {
		return r, 0, err
	}
	if r.Waiting, err = n.recordPausedWork(ctx); err != nil {
		return r, 0, err
	}

	if r.Notes, err = n.backups.RecoverDrills(ctx); err != nil {
		return r, 0, err
	}

	state := storage.StateHeld
	if r.First, err = n.Store.ListQueue(ctx,
		storage.QueueFilter{State: &state, Limit: heldShown}); err != nil {
		return r, 0, err
	}

	r.AppliedIndex = n.Raft.Status().Applied
	durable, err = n.Store.Machine().Persist(ctx)
	return r, durable, err
}

// recordPausedWork records the work that a restore or a recovery has paused, and lists it.
func (n *Node) recordPausedWork(ctx context.Context) ([]gate.Waiting, error) {
	if err := n.Gate.Inherit(ctx); err != nil {
		return nil, err
	}

	waiting, _ := n.Gate.Waiting(ctx) // an unreadable outbox must not stop a recovery; doctor reports it
	return waiting, nil
}

// finishRecovery completes an interrupted 'cluster recover', if there is one.
func finishRecovery(ctx context.Context, d datadir.Dir, s config.Settings, log *slog.Logger) error {
	if !d.Has(recoveringFile) {
		return nil
	}

	r, err := endRecovery(ctx, d, s, log)
	switch {
	case errors.Is(err, errNotAlone): // the membership was never changed
		return forgetRecovery(d)
	case err != nil:
		return fmt.Errorf("finish 'trivet cluster recover': %w", err)
	}

	log.Warn("completed an interrupted 'trivet cluster recover': this node is a cluster of its own now",
		"held", r.Held, "hint",
		"the lost nodes may have sent the mail that is on hold: see 'trivet waiting'")
	return nil
}
