package raft

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	markerName    = "snapshot"
	markerVersion = 1
	// maxMarkerBytes limits the file. A configuration of a hundred nodes takes about 10 KB.
	maxMarkerBytes = 1 << 20
)

// marker records that the state machine's files are durable up to an index. It is all that is
// stored of a snapshot.
type marker struct {
	Version            int
	Index              uint64 // the log may be truncated up to here
	Term               uint64 // of the entry at Index
	State              uint64 // StateMachine.Applied is at least this: the last command at or below Index
	ConfigurationIndex uint64
	Configuration      []byte // as the Raft library encodes it
	Sum                uint32 // CRC-32C of this object with Sum 0 and no History
	// History reaches up to Index. It has its own checksum, because earlier releases drop it.
	History []byte `json:",omitempty"`
}

func (m marker) sum() uint32 {
	m.Sum, m.History = 0, nil
	raw, err := json.Marshal(m)
	if err != nil {
		return 0 // numbers and bytes always encode
	}
	return crc32.Checksum(raw, castagnoli)
}

// markerStore is the Raft library's SnapshotStore: one small file.
// The library's goroutines and the node's share it. mu protects the fields below it, except floor,
// floorTerm and replayAll, which are set before the library starts. Lock order: replacing before mu.
type markerStore struct {
	path      string
	failpoint func(string) error
	machine   StateMachine

	stop    context.Context // done once the node is closing
	stalled func()          // called when an incoming snapshot stalls; may be nil
	// replacing is held exclusively during a restore, and shared by all other users of the machine.
	replacing sync.RWMutex

	history historyStore
	offered historyStore // that of the latest snapshot from another node

	mu       sync.Mutex
	current  marker    // Index 0: none
	sending  int       // snapshots being sent to followers
	lastSent time.Time // when the last of them ended
	pinned   uint64    // the marker's index when the first of them began
	received string    // ID of a snapshot that the machine has restored but the library has yet to open
	// floor and floorTerm, if set, are reported to the library at start-up in place of the marker's
	// index and term. They identify the state's last entry when the state is older than the marker
	// and the log still has the entries in between.
	floor, floorTerm uint64
	replayAll        bool // like floor, for an empty state
}

func openMarkers(cfg Config, machine StateMachine, stop context.Context) (*markerStore, error) {
	m := &markerStore{path: filepath.Join(cfg.Dir, markerName), failpoint: cfg.Failpoint, machine: machine, stop: stop}
	var err error
	if m.current, err = readMarker(m.path); errors.Is(err, os.ErrNotExist) {
		return m, nil
	}
	return m, err
}

func readMarker(path string) (m marker, err error) {
	file, err := os.Open(path)
	if err != nil {
		return m, err
	}
	defer file.Close()

	raw, err := io.ReadAll(io.LimitReader(file, maxMarkerBytes))
	if err != nil {
		return m, err
	}
	if err := json.Unmarshal(raw, &m); err != nil {
		return m, fmt.Errorf("%w: %s: %v", ErrCorrupt, path, err)
	}
	if m.Version != markerVersion || m.Sum != m.sum() {
		return m, fmt.Errorf("%w: %s: wrong version or checksum", ErrCorrupt, path)
	}
	return m, nil
}

// last returns the newest marker; its Index is 0 if there is none.
func (s *markerStore) last() marker {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

// Create implements raft.SnapshotStore.
func (s *markerStore) Create(_ hraft.SnapshotVersion, index, term uint64, configuration hraft.Configuration,
	configurationIndex uint64, _ hraft.Transport) (hraft.SnapshotSink, error) {
	return &markerSink{store: s, marker: marker{
		Version: markerVersion, Index: index, Term: term,
		ConfigurationIndex: configurationIndex, Configuration: hraft.EncodeConfiguration(configuration),
	}}, nil
}

// List implements raft.SnapshotStore.
func (s *markerStore) List() ([]*hraft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.current.Index == 0 || s.replayAll {
		return nil, nil
	}

	meta := s.meta()
	if s.floor > 0 {
		meta.Index, meta.Term = s.floor, s.floorTerm
	}
	return []*hraft.SnapshotMeta{meta}, nil
}

// meta describes the current marker to the library. The caller holds mu.
func (s *markerStore) meta() *hraft.SnapshotMeta {
	return &hraft.SnapshotMeta{
		Version: 1, ID: snapshotID(s.current.Index), Index: s.current.Index, Term: s.current.Term,
		Configuration:      hraft.DecodeConfiguration(s.current.Configuration),
		ConfigurationIndex: s.current.ConfigurationIndex,
	}
}

func snapshotID(index uint64) string { return fmt.Sprintf("%020d", index) }

// Open implements raft.SnapshotStore. A snapshot's content is the current state, which is at or
// after the marker. A snapshot that was just received is empty, because the state machine has
// already restored it.
func (s *markerStore) Open(id string) (*hraft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	meta := s.meta()

	received := s.received == id
	if received {
		s.received = ""
	}
	s.mu.Unlock()

	if id != meta.ID {
		return nil, nil, fmt.Errorf("snapshot %s is gone", id)
	}
	if received {
		return meta, io.NopCloser(bytes.NewReader(nil)), nil
	}
	return meta, &outgoingSnapshot{store: s, index: meta.Index}, nil
}

// write replaces the marker, durably and atomically. It refuses to lower the index.
func (s *markerStore) write(next marker) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if next.Index < s.current.Index {
		return fmt.Errorf("marker would go back from %d to %d", s.current.Index, next.Index)
	}
	if err := s.failpoint(siteMarkerBefore); err != nil {
		return err
	}
	if err := s.put(markerName, next); err != nil {
		return err
	}

	s.current = next
	return s.failpoint(siteMarkerAfter)
}

// put writes a marker to a file.
func (s *markerStore) put(name string, m marker) error {
	m.Sum = m.sum()
	raw, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return replaceFile(s.file(name), raw, s.failpoint)
}

// replaceFile writes content to path so that a crash leaves the old content or the new.
func replaceFile(path string, content []byte, failpoint func(string) error) error {
	next := path + ".next"
	file, err := os.OpenFile(next, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}

	_, err = file.Write(content)
	if err == nil {
		err = fsync(file, failpoint)
	}

	closeErr := file.Close()
	if err == nil {
		err = closeErr
	}
	if err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

// removeFile durably removes a file in dir, if it exists.
func removeFile(dir, name string) error {
	return errors.Join(os.RemoveAll(filepath.Join(dir, name)), syncDir(dir))
}

// markerSink writes the marker when it is closed. If a snapshot from another node was written to
// it, it restores that first.
type markerSink struct {
	store  *markerStore
	marker marker
	state  *incomingSnapshot // nil while nothing was written
}

// ID implements raft.SnapshotSink.
func (s *markerSink) ID() string { return snapshotID(s.marker.Index) }

// Write implements raft.SnapshotSink. p is part of a snapshot from another node.
func (s *markerSink) Write(p []byte) (int, error) {
	if s.state == nil {
		s.marker.History = s.store.offered.through(s.marker.Index).encode()
		s.state = s.store.receive(s.marker)
	}
	return s.state.Write(p)
}

// Close implements raft.SnapshotSink.
func (s *markerSink) Close() error {
	if s.state != nil {
		return s.state.finish(nil)
	}

	s.marker.History = s.store.history.through(s.marker.Index).encode()
	return s.store.write(s.marker)
}

// Cancel implements raft.SnapshotSink.
func (s *markerSink) Cancel() error {
	if s.state != nil {
		_ = s.state.finish(errInterrupted) // the caller already has this error
	}
	return nil
}
