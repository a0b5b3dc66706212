package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"time"

	hraft "github.com/hashicorp/raft"
)

// repairPause is the delay after a failed attempt to restore the state from the leader.
const repairPause = time.Second

// damaged returns the reason why the machine's state is unusable, or nil.
func (st *stateTransfer) damaged() error {
	if st.mendable != nil {
		return st.mendable.Damaged()
	}
	return nil
}

// abandon marks the state as damaged if other nodes can replace it, and reports whether it did.
func (st *stateTransfer) abandon(cause error) bool {
	if st.mendable == nil || st.node.cfg.Listener == nil || !st.hasOthers() {
		return false
	}
	st.mendable.Abandon(cause)
	return true
}

// hasOthers reports whether the cluster has other nodes, as far as is known before the library
// starts.
func (st *stateTransfer) hasOthers() bool {
	mark := st.node.log.markers.last()
	return len(st.node.cfg.Peers) > 0 || mark.Index > 0 && len(hraft.DecodeConfiguration(mark.Configuration).Servers) > 1
}

// checkState raises a fault while the state is damaged, so that this node serves nothing, and
// starts a repair if another node is the leader.
func (st *stateTransfer) checkState() {
	err := st.damaged()
	if err == nil {
		st.node.faults.clear(partState)
		return
	}

	st.node.faults.set(partState, err)
	leader, tenure := st.node.remoteLeader()
	if leader == "" || st.node.Diverged() != nil || !st.repairing.CompareAndSwap(false, true) {
		return
	}

	st.node.background.Go(func() {
		defer st.repairing.Store(false)

		ctx, cancel := context.WithCancel(st.node.stop)
		defer cancel()
		defer context.AfterFunc(tenure, cancel)()

		if err := st.repair(ctx, leader); err != nil && st.node.stop.Err() == nil {
			st.node.cfg.Logger.Warn("restoring the state from the leader failed; retrying", "from", leader, "error", err)
			pause := backoff{next: repairPause}
			pause.wait(st.node.stop)
		}
	})
}

// repair replaces the state by the leader's and keeps the log. Entries after the marker are then
// applied as they commit; the new state skips those that it already has.
func (st *stateTransfer) repair(ctx context.Context, leader string) error {
	if st.provider != nil {
		err := st.provider.Prepare(ctx, func(ctx context.Context, query string) (io.ReadCloser, error) {
			return st.askProvider(ctx, leader, query)
		})
		if err != nil {
			return err
		}
	}

	response, err := st.getState(ctx, leader)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if err := st.node.log.markers.repair(io.LimitReader(response.Body, response.ContentLength), st.node.applier.applied.Load); err != nil {
		return err
	}

	st.node.applier.advance(st.node.applier.machine.Applied())
	st.node.cfg.Logger.Info("state restored from the leader", "from", leader, "bytes", response.ContentLength, "applied", st.node.applier.machine.Applied())
	return nil
}

func (st *stateTransfer) getState(ctx context.Context, leader string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, nodeURL(leader, pathState)+"?level="+strconv.Itoa(st.node.cfg.Level), nil)
	if err != nil {
		return nil, err
	}

	response, err := st.node.rpc.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK || response.ContentLength < 0 {
		raw, _ := readBody(response.Body, response.ContentLength, maxControlBody)
		return nil, errors.Join(decodeError(response.StatusCode, raw), response.Body.Close())
	}
	return response, nil
}

// serveState sends the state to a node that repairs its own. It first confirms leadership and
// applies everything committed, so the copy is never older than the lost state.
func (st *stateTransfer) serveState(w http.ResponseWriter, r *http.Request) {
	index, err := st.node.confirmedIndex(r.Context())
	if err == nil {
		err = st.node.WaitApplied(r.Context(), index)
	}
	if level, _ := strconv.Atoi(r.URL.Query().Get("level")); err == nil && level < st.node.cfg.Level {
		err = &Error{Op: "send state", Kind: ErrUnavailable, Cause: fmt.Errorf("the state is of feature level %d, not %d", st.node.cfg.Level, level), Hint: "upgrade the node"}
	}

	var size int64
	var from io.ReadCloser
	if err == nil {
		size, from, err = st.node.log.markers.send()
	}
	if err != nil {
		encodeError(w, err)
		return
	}
	defer from.Close()

	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	_, _ = io.Copy(w, from) // the client detects a short body
}

// repair is like replace, for a damaged state. It keeps the marker's index, because this node's log
// continues from there.
func (s *markerStore) repair(r io.Reader, applied func() uint64) error {
	state, err := readHeader(r)
	if err != nil {
		return err
	}

	s.replacing.Lock() // nothing is applied meanwhile
	defer s.replacing.Unlock()

	next := s.last()
	if least := max(next.State, applied()); state < least {
		return fmt.Errorf("the leader's state ends at entry %d, but this node had applied %d", state, least)
	}

	next.Version = markerVersion
	next.State = state
	if err := s.put(installName, next); err != nil {
		return err
	}
	if err := s.machine.Restore(r); err != nil {
		return err
	}
	if applied := s.machine.Applied(); applied < state {
		return fmt.Errorf("%w: the snapshot should end at entry %d but ends at %d", ErrCorrupt, state, applied)
	}

	if err := s.write(next); err != nil {
		return err
	}
	return os.Remove(s.file(installName))
}
