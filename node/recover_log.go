package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/replica"
	"trivet/raft"
)

// LogLoss describes what a node may have lost with its damaged log.
type LogLoss struct {
	After   time.Time `json:"after"`          // the time of the last change that the state has
	Entries uint64    `json:"entries"`        // later entries that are known to have existed
	Until   time.Time `json:"until,omitzero"` // the time of the last of those, if it is readable
	OpenEnd bool      `json:"open_end"`       // there may have been more
	Skipped uint64    `json:"skipped"`        // earlier entries whose bodies or rows a power cut may have lost
	Kept    string    `json:"kept,omitempty"` // where the damaged log is now
}

// None reports whether the state has everything that the log had.
func (l LogLoss) None() bool { return l.Entries == 0 && l.Skipped == 0 && !l.OpenEnd }

// RecoverLog gives a stopped node a new log that continues from its state, and from the readable
// entries after that. It refuses a node that has peers, unless othersLost is set.
func RecoverLog(ctx context.Context, dir datadir.Dir, othersLost bool) (r Recovered, err error) {
	s, unlock, err := lockStopped(ctx, dir)
	if err != nil {
		return r, err
	}
	defer unlock()

	peers, err := dir.Peers()
	if err != nil {
		return r, err
	}
	if len(peers) > 0 && !othersLost {
		return r, fmt.Errorf("%w: the other nodes have the log; remove this node and join it again with an "+
			"empty directory, or add --yes-the-other-nodes-are-lost", errNotAlone)
	}

	loss, applied, err := salvageLog(ctx, dir, s)
	if err != nil {
		return r, err
	}
	if err := errors.Join(markCopy(dir), beginRecovery(dir)); err != nil {
		return r, err
	}
	if loss.Kept, err = setLogAside(dir); err != nil {
		return r, err
	}

	log := slog.New(slog.DiscardHandler)
	if err := raft.BootstrapWith(replica.RaftConfig(dir, s, log, nil), applied); err != nil {
		return r, err
	}

	r, err = endRecovery(ctx, dir, s, log)
	if err == nil && loss.None() { // no erasure would reach the mail in it
		err = os.RemoveAll(loss.Kept)
		loss.Kept = ""
	}

	r.Loss = &loss
	return r, err
}

// salvageLog advances the state as far as the log allows, and makes it durable up to applied.
func salvageLog(ctx context.Context, dir datadir.Dir, s config.Settings) (loss LogLoss, applied uint64, err error) {
	r, err := replica.Open(replica.Config{Dir: dir, Settings: s, Log: slog.New(slog.DiscardHandler)}, nil)
	if err != nil {
		return loss, 0, err
	}
	defer func() { err = errors.Join(err, r.Store.Close()) }()

	found, err := r.SalvageLog(ctx)
	if err != nil {
		return loss, 0, err
	}

	loss = LogLoss{Entries: found.Last - found.Through, OpenEnd: found.OpenEnd, Skipped: found.Skipped}
	if loss.Entries > 0 {
		loss.Until = found.Until
	}

	if loss.After, err = r.Store.Gate.LastChange(ctx); err != nil {
		return loss, 0, err
	}

	applied, err = r.Store.Machine().Persist(ctx)
	return loss, applied, err
}

// setLogAside renames the log's directory and returns the new path, or "" if there is no log.
func setLogAside(dir datadir.Dir) (string, error) {
	aside := dir.Raft() + time.Now().UTC().Format(".damaged-20060102-150405.000")
	err := os.Rename(dir.Raft(), aside)
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	return aside, err
}

// adviseOnLog adds the next step to an error that a damaged or missing log may have caused.
func adviseOnLog(dir datadir.Dir, err error) error {
	failure, ok := errors.AsType[*raft.Error](err)
	if !ok || errors.Is(err, raft.ErrInUse) || errors.Is(err, raft.ErrDiskFull) || errors.Is(err, os.ErrPermission) {
		return err
	}

	if failure.Kind == raft.ErrNotBootstrapped && !dir.Joining() {
		failure.Hint = "the log in " + dir.Raft() + " is missing"
	}

	return fmt.Errorf("%w; if the log is damaged or lost, continue from the state with "+
		"'trivet cluster recover --damaged-log%s'", err, dir.Flag())
}
