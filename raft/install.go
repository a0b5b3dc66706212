package raft

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	// installName is the file with the marker that takes effect once a received snapshot has
	// replaced the state.
	installName = "snapshot.install"
	// stallTimeout is how long a snapshot transfer may make no progress before it is aborted and
	// restarted.
	stallTimeout = 10 * time.Second
	// keepLog is how long the log is kept after sending a snapshot, for the receiver to catch up.
	keepLog = time.Minute

	streamMagic  = "trivet1\n"
	streamHeader = len(streamMagic) + 8 // the magic, then the index of the state's last entry
)

var errInterrupted = errors.New("the snapshot transfer was interrupted")

// outgoingSnapshot is a snapshot for a follower. The state is opened only when its bytes are about to be
// sent, because Provider.Prepare on the follower can take long.
type outgoingSnapshot struct {
	store *markerStore
	index uint64 // the marker's index when the library opened the snapshot
	size  int64
	from  *io.PipeReader // nil before begin
}

// errNewerSnapshot means that the log was truncated since the snapshot was opened, so the follower would
// miss entries. The library retries with the newer snapshot.
var errNewerSnapshot = errors.New("there is a newer snapshot")

// begin opens the current state and returns its size. It is idempotent.
func (o *outgoingSnapshot) begin() (size int64, err error) {
	if o.from != nil {
		return o.size, nil
	}

	o.store.pin()
	if o.store.last().Index != o.index {
		o.store.unpin()
		return 0, errNewerSnapshot
	}

	if o.size, o.from, err = o.store.send(); err != nil {
		o.store.unpin()
	}
	return o.size, err
}

// Read implements io.Reader.
func (o *outgoingSnapshot) Read(p []byte) (int, error) {
	if _, err := o.begin(); err != nil {
		return 0, err
	}
	return o.from.Read(p)
}

// Close implements io.Closer.
func (o *outgoingSnapshot) Close() error {
	if o.from == nil {
		return nil
	}
	o.store.unpin()
	return o.from.Close()
}

// send opens the state as a stream, preceded by a header with its last index.
func (s *markerStore) send() (size int64, from *io.PipeReader, err error) {
	s.replacing.RLock()
	defer s.replacing.RUnlock()

	state, err := s.machine.Stream(s.stop)
	if err != nil {
		return 0, nil, err
	}

	r, w := io.Pipe()
	go func() {
		header := binary.BigEndian.AppendUint64([]byte(streamMagic), state.Index())
		_, err := w.Write(header)
		if err == nil {
			var n int64
			if n, err = state.WriteTo(w); err == nil && n != state.Size() {
				err = fmt.Errorf("the snapshot announced %d bytes but wrote %d", state.Size(), n)
			}
		}

		w.CloseWithError(errors.Join(err, state.Close()))
	}()

	return int64(streamHeader) + state.Size(), r, nil
}

// checkCompatible returns an error if the node's release could not open this node's snapshot. It asks
// the node, and also fails if that does not answer or this node is not the leader.
func (st *stateTransfer) checkCompatible(id hraft.ServerID) error {
	if !st.node.isLeader() {
		return &Error{Op: "send state", Kind: ErrNotLeader}
	}

	began := time.Now()
	ctx, cancel := context.WithTimeout(st.node.stop, reportTimeout)
	defer cancel()

	st.node.members.pollOne(ctx, string(id))
	latest, ok := st.node.members.reports.get(string(id))
	if !ok || latest.at.Before(began) {
		return &Error{Op: "send state", Kind: ErrUnavailable, Cause: fmt.Errorf("node %q did not report its release", id)}
	}
	if latest.Level < st.node.cfg.Level {
		return &Error{Op: "send state", Kind: ErrUnavailable, Hint: "upgrade that node",
			Cause: fmt.Errorf("%q runs %s, of feature level %d, and the state here is of level %d", id, latest.Version, latest.Level, st.node.cfg.Level)}
	}
	return nil
}

// pin keeps the log after the marker from being truncated, because the receiver of a snapshot needs
// it next.
func (s *markerStore) pin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sending == 0 && time.Since(s.lastSent) > keepLog {
		s.pinned = s.current.Index
	}
	s.sending++
}

// unpin reverses pin. The log is kept for keepLog more.
func (s *markerStore) unpin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sending--
	s.lastSent = time.Now()
}

// needed returns the index after which a current or recent receiver of a snapshot needs the log.
func (s *markerStore) needed() (index uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pinned, s.sending > 0 || time.Since(s.lastSent) < keepLog
}

// incomingSnapshot is a snapshot being received. The state machine reads it as it arrives, so it is not
// stored twice.
// The library's main goroutine writes to it. mu protects busy and since, which watch reads.
type incomingSnapshot struct {
	store  *markerStore
	to     *io.PipeWriter
	result chan error // receives the result of the restore, once
	end    context.CancelFunc

	mu    sync.Mutex
	busy  bool // the state machine is processing received bytes
	since time.Time
}

// receive starts a restore from the bytes that are written to the result.
func (s *markerStore) receive(next marker) *incomingSnapshot {
	r, w := io.Pipe()
	in := &incomingSnapshot{store: s, to: w, result: make(chan error, 1), since: time.Now()}
	ctx, end := context.WithCancel(s.stop)
	in.end = end

	go func() {
		err := s.replace(r, next)
		r.CloseWithError(errors.Join(errInterrupted, err))
		in.result <- err
	}()

	go in.watch(ctx)
	return in
}

// Write hands bytes to the state machine.
func (in *incomingSnapshot) Write(p []byte) (int, error) {
	in.mark(true)
	defer in.mark(false)
	return in.to.Write(p)
}

// mark restarts the timer for a stall. While busy is set, the transfer waits for the state machine and
// not for the sender, so it cannot count as stalled.
func (in *incomingSnapshot) mark(busy bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.busy = busy
	in.since = time.Now()
}

// watch closes the connections if the transfer stalls. The library would block its main goroutine
// for ever.
func (in *incomingSnapshot) watch(ctx context.Context) {
	ticker := time.NewTicker(stallTimeout / 10)
	defer ticker.Stop()

	for {
		select {
		case <-ctx.Done():
			in.to.CloseWithError(errInterrupted)
			return
		case <-ticker.C:
		}

		in.mu.Lock()
		stalled := !in.busy && time.Since(in.since) > stallTimeout
		in.mu.Unlock()

		if stalled && in.store.stalled != nil {
			in.store.stalled()
			in.mark(false)
		}
	}
}

// finish waits for the restore to end, after the last byte or after the error cut.
func (in *incomingSnapshot) finish(cut error) error {
	in.mark(true)
	in.to.CloseWithError(cut)
	err := <-in.result
	in.end()
	return err
}

// replace restores the state from r, and then advances the marker. After a crash in between,
// resolve finds out which state the node has.
func (s *markerStore) replace(r io.Reader, next marker) error {
	state, err := readHeader(r)
	if err != nil {
		return err
	}

	next.State = state
	s.replacing.Lock() // nothing is applied meanwhile
	defer s.replacing.Unlock()

	if err := s.put(installName, next); err != nil {
		return err
	}
	if err := s.machine.Restore(r); err != nil {
		return err
	}
	if applied := s.machine.Applied(); applied < next.State {
		return fmt.Errorf("%w: the snapshot should end at entry %d but ends at %d", ErrCorrupt, next.State, applied)
	}

	s.history.set(decodeHistory(next.History))
	if err := s.write(next); err != nil {
		return err
	}

	s.mu.Lock()
	s.received = snapshotID(next.Index)
	s.mu.Unlock()
	return os.Remove(s.file(installName))
}

// readHeader reads the header of a snapshot and returns the index of its last entry.
func readHeader(r io.Reader) (index uint64, err error) {
	header := make([]byte, streamHeader)
	if _, err := io.ReadFull(r, header); err != nil {
		return 0, err
	}
	if !bytes.HasPrefix(header, []byte(streamMagic)) {
		return 0, fmt.Errorf("%w: invalid snapshot header", ErrCorrupt)
	}

	return binary.BigEndian.Uint64(header[len(streamMagic):]), nil
}

func (s *markerStore) file(name string) string { return filepath.Join(filepath.Dir(s.path), name) }

// resolve completes an interrupted snapshot installation at start-up. The pending marker takes
// effect if the state has reached its index, whether that state is the old or the new one.
func (s *markerStore) resolve(ctx context.Context) error {
	next, err := readMarker(s.file(installName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	if last := s.last(); s.machine.Applied() >= next.State && next.Index >= last.Index && next.State >= last.State {
		if durable, err := s.machine.Persist(ctx); err != nil || durable < next.State {
			return errors.Join(fmt.Errorf("the state is durable only up to entry %d of %d", durable, next.State), err)
		}
		if err := s.write(next); err != nil {
			return err
		}
	}
	return os.Remove(s.file(installName))
}

// dropStale deletes the whole log if it does not continue from the marker. That happens when the
// process ends after installing a snapshot, before the library has deleted the old log.
func (s *logStore) dropStale() error {
	mark := s.markers.last()
	last := s.last.Load()
	first, err := s.FirstIndex()
	if err != nil || last == 0 || mark.Index == 0 || first > mark.Index {
		return err
	}

	if last >= mark.Index {
		var entry hraft.Log
		if err := s.GetLog(mark.Index, &entry); err != nil || entry.Term == mark.Term {
			return err
		}
	}

	s.logger.Warn("deleting a log that is older than the snapshot", "last", last, "state", mark.Index)
	return s.DeleteRange(first, last)
}
