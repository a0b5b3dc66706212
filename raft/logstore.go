package raft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
)

// The components of a node that can have a fault.
const (
	partApply   = "apply"
	partState   = "state"
	partHistory = "history"
	partDisk    = "disk"
	partAppend  = "append to the log"
	partRead    = "read the log"
	partStable  = "store term and vote"
)

// logStore is the Raft library's log and stable store. It wraps raft-wal with recovery from errors
// that neither library survives.
//
// After a failed write, neither raft-wal's memory nor the end of its files can be trusted. The WAL
// is closed, reopened, and truncated to what the library was told is stored. Nothing is appended
// until that succeeds. Lock order: appendMu before mu.
type logStore struct {
	dir       string
	segment   int
	format    entryFormat
	logger    *slog.Logger
	failpoint func(string) error
	writing   stopwatch
	times     appendTimes
	faults    *faults
	markers   *markerStore
	reserve   *reserve
	stop      context.Context // done once the node is closing
	running   atomic.Bool     // false during start-up, when errors are returned instead of retried
	isLeader  func() bool     // a leader has already checked the disk space for its entries

	appendMu sync.Mutex // one writer: append, truncate, stable store, repair
	// truncated is true from a tail truncation until the next successful append.
	truncated atomic.Bool
	broken    error // if not nil, the WAL must be reopened before the next write

	mu    sync.RWMutex  // shared to use wal; exclusive to truncate or replace it
	wal   writeAheadLog // nil while it cannot be opened
	list  *segmentList
	files *segments

	recent      entryCache
	last        atomic.Uint64 // the newest index the library was told is stored
	lastCommand atomic.Uint64 // the newest command appended by this process
	retained    atomic.Uint64 // the first entry that a snapshot must leave in the log, or 0
	grown       atomic.Int64  // bytes appended since the marker
	appended    broadcaster   // wakes goroutines that wait for an entry
	threshold   int64         // growth is signalled when grown reaches this
	growth      chan struct{}
}

// writeAheadLog is a [wal.WAL]. The interface keeps the generic code inside it from being compiled
// in each package that uses a [Node].
type writeAheadLog interface {
	hraft.LogStore
	hraft.StableStore
	Close() error
}

func openLog(cfg Config, m *markerStore, f *faults, stop context.Context) (*logStore, error) {
	s := &logStore{
		dir: cfg.Dir, segment: cfg.SegmentBytes, logger: cfg.Logger, failpoint: cfg.Failpoint, faults: f, markers: m,
		reserve: &reserve{dir: cfg.Dir, minimum: cfg.MinFreeBytes}, stop: stop, recent: newRecent(cfg),
		format:    entryFormat{cfg.Cipher},
		threshold: cfg.SnapshotBytes, growth: make(chan struct{}, 1), isLeader: func() bool { return true },
	}

	if err := s.open(); err != nil {
		return nil, err
	}

	last, err := s.wal.LastIndex()
	if err != nil {
		return nil, errors.Join(err, s.close())
	}

	s.last.Store(last)
	if mark := m.last(); last > mark.Index {
		s.grown.Store(s.tailBytes(last - mark.Index))
	}
	return s, nil
}

// open opens the WAL. The caller holds mu or has exclusive use of s.
func (s *logStore) open() error {
	if err := rewriteFile(filepath.Join(s.dir, metadb.FileName), s.failpoint); err != nil {
		return fmt.Errorf("open log in %s: %w", s.dir, err)
	}

	files := newSegments(s.dir, s.logger, s.reserve, s.failpoint)
	list := &segmentList{files: files}

	w, err := wal.Open(s.dir, wal.WithLogger(newLibraryLogger(s.logger)), wal.WithSegmentSize(s.segment),
		wal.WithMetaStore(list), wal.WithSegmentFiler(files))
	if err == nil {
		// raft-wal fsyncs the directory with a new segment's first batch, but not if the process
		// ended in between.
		err = syncDir(s.dir)
	}

	if err != nil {
		if w != nil {
			_ = w.Close()
		}
		_ = list.Close() // raft-wal leaves it open, with its lock
		files.abandon()
		return fmt.Errorf("open log in %s: %w", s.dir, err)
	}

	files.opened()
	s.wal = w
	s.list = list
	s.files = files
	return nil
}

// close closes the files.
func (s *logStore) close() error {
	s.appendMu.Lock()
	defer s.appendMu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broken = ErrClosed
	return s.closeWAL()
}

// closeWAL closes raft-wal's files. The caller holds mu.
func (s *logStore) closeWAL() error {
	if s.wal == nil {
		return nil
	}

	err := errors.Join(s.wal.Close(), s.list.Close()) // raft-wal leaves the list open and locked
	s.files.volume.wait()
	s.wal = nil
	return err
}

// withWAL calls fn with the WAL, which is not replaced meanwhile.
func (s *logStore) withWAL(fn func(writeAheadLog) error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.wal == nil {
		return errors.New("the log is not open")
	}
	return fn(s.wal)
}

// repair makes the WAL writable again if it is broken. The caller holds appendMu.
func (s *logStore) repair() error {
	if s.broken == nil {
		return nil
	}
	if errors.Is(s.broken, ErrClosed) {
		return ErrClosed
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if err := s.closeWAL(); err != nil {
		s.logger.Warn("closing the log before repair", "error", err)
	}

	if err := s.open(); err != nil {
		return err
	}

	found, err := s.wal.LastIndex()
	if err != nil {
		return err
	}

	last := s.last.Load()
	if found < last {
		return fmt.Errorf("%w: it ends at %d, entries up to %d were fsynced", ErrCorrupt, found, last)
	}

	if found > last {
		// A batch that reported an error was written after all. The library will reuse its indexes.
		if err := s.wal.DeleteRange(last+1, found); err != nil {
			return err
		}
	}

	s.broken = nil
	return nil
}

// IsMonotonic implements raft.MonotonicLogStore: indexes have no gaps.
func (s *logStore) IsMonotonic() bool { return true }

// FirstIndex implements raft.LogStore.
func (s *logStore) FirstIndex() (first uint64, err error) {
	err = s.withWAL(func(w writeAheadLog) error { first, err = w.FirstIndex(); return err })
	return first, err
}

// LastIndex implements raft.LogStore.
func (s *logStore) LastIndex() (uint64, error) { return s.last.Load(), nil }

// GetLog implements raft.LogStore. The library panics if it cannot read an entry that it must
// apply, so a failed read is a fault and is retried. If the node closes first, the calling
// goroutine exits, as it would with the process.
func (s *logStore) GetLog(index uint64, entry *hraft.Log) error {
	var wait backoff
	for failed := false; ; failed = true {
		err := s.read(index, entry)
		if failed && (err == nil || errors.Is(err, hraft.ErrLogNotFound)) {
			s.faults.clear(partRead)
		}

		if err == nil || errors.Is(err, hraft.ErrLogNotFound) || !s.running.Load() {
			return err
		}

		s.faults.set(partRead, fmt.Errorf("entry %d: %w", index, err))
		if !wait.wait(s.stop) {
			runtime.Goexit()
		}

		// A follower reads before it appends, so no writer would reopen a log that a failed write has closed.
		if s.appendMu.TryLock() {
			_ = s.repair() // the next read fails too
			s.appendMu.Unlock()
		}
	}
}

// read reads an entry from the cache or the disk. Unlike GetLog, it neither retries nor raises a
// fault.
func (s *logStore) read(index uint64, entry *hraft.Log) error {
	if s.recent.get(index, entry) {
		return nil
	}
	if err := s.withWAL(func(w writeAheadLog) error { return w.GetLog(index, entry) }); err != nil {
		return err
	}
	return s.format.decode(entry)
}

// StoreLog implements raft.LogStore.
func (s *logStore) StoreLog(entry *hraft.Log) error { return s.StoreLogs([]*hraft.Log{entry}) }

// StoreLogs implements raft.LogStore. It returns nil once the entries are fsynced, or an
// *appendError. After a tail truncation it retries until it succeeds: the library still has the old
// last index in memory, and would reject everything that the leader sends.
func (s *logStore) StoreLogs(entries []*hraft.Log) error {
	if len(entries) == 0 {
		return nil
	}

	var wait backoff
	err := s.store(entries)
	for err != nil && s.truncated.Load() && wait.wait(s.stop) {
		err = s.store(entries)
	}

	if err == nil {
		s.truncated.Store(false)
	}
	return err
}

// store is one attempt of StoreLogs. A failure raises a fault. After a failed write it reopens the log
// to remove the entries; if that fails too, the error says that they may have been kept.
func (s *logStore) store(entries []*hraft.Log) error {
	s.appendMu.Lock()
	defer s.appendMu.Unlock()

	if err := s.repair(); err != nil {
		s.faults.set(partAppend, err)
		return &appendError{cause: err}
	}
	if err := s.roomToAppend(entries); err != nil {
		s.faults.set(partAppend, err)
		return &appendError{cause: err}
	}

	began := time.Now()
	err := s.append(entries)
	if errors.Is(err, wal.ErrSealed) {
		// The segment was full and the next one could not be created. Reopening the log creates it.
		s.broken = err
		if err = s.repair(); err == nil {
			err = s.append(entries)
		}
	}

	if err != nil {
		s.broken = err
		s.faults.set(partAppend, err)
		return &appendError{cause: err, kept: s.repair() != nil}
	}

	s.faults.clear(partAppend)
	s.stored(entries, began)
	return nil
}

// append writes entries, between the failpoints.
func (s *logStore) append(entries []*hraft.Log) error {
	defer s.writing.begin()()

	if err := s.failpoint(siteAppendBefore); err != nil {
		return err
	}
	if err := s.withWAL(func(w writeAheadLog) error { return w.StoreLogs(s.format.encode(entries)) }); err != nil {
		return err
	}
	return s.failpoint(siteAppendAfter)
}

// entryOverhead counts the bytes that the log adds to an entry: frame, index, term, time, checksum.
const entryOverhead = 48

// stored records that entries, whose append began at that time, are durable.
func (s *logStore) stored(entries []*hraft.Log, began time.Time) {
	var size int64
	for _, e := range entries {
		size += int64(len(e.Data)) + entryOverhead
		s.recent.put(*e)
		if e.Type == hraft.LogCommand {
			s.lastCommand.Store(e.Index)
		}
	}

	s.times.note(began, time.Now(), size)
	s.markers.history.note(entries)
	s.last.Store(entries[len(entries)-1].Index)
	s.appended.wake()
	if s.grown.Add(size) >= s.threshold {
		select {
		case s.growth <- struct{}{}:
		default:
		}
	}
}

// awaitIndex waits up to timeout for the log to reach index, and reports whether it did.
func (s *logStore) awaitIndex(ctx context.Context, index uint64, timeout time.Duration) bool {
	if s.last.Load() >= index {
		return true
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	for {
		next := s.appended.next()
		if s.last.Load() >= index {
			return true
		}

		select {
		case <-next:
		case <-ctx.Done():
			return false
		}
	}
}

// appendError is a failed append. If kept is set, the entries may be in the log nevertheless.
type appendError struct {
	cause error
	kept  bool
}

func (e *appendError) Error() string { return "append to log: " + e.cause.Error() }
func (e *appendError) Unwrap() error { return e.cause }

// DeleteRange implements raft.LogStore. It deletes the oldest entries after a snapshot, or the
// newest ones if they conflict with a new leader's.
func (s *logStore) DeleteRange(from, to uint64) error {
	s.appendMu.Lock()
	defer s.appendMu.Unlock()

	if err := s.repair(); err != nil {
		return err
	}

	tail := to >= s.last.Load() && (from > s.markers.last().Index || s.superseded())
	if !tail && to > s.markers.last().Index {
		return fmt.Errorf("cannot truncate the log up to entry %d: the state is durable only up to %d", to, s.markers.last().Index)
	}

	if first := s.retained.Load(); first > 0 && to < s.last.Load() { // a received snapshot replaces the whole log
		to = min(to, first-1)
		if to < from {
			return nil
		}
	}

	if err := s.finishRotation(); err != nil {
		return err
	}
	if err := s.failpoint(siteTruncateBefore); err != nil {
		return err
	}

	s.recent.clear()
	if tail && s.running.Load() {
		return s.truncateTail(from, to)
	}

	s.mu.Lock() // a reader must not hold a segment that is being removed
	err := s.wal.DeleteRange(from, to)
	last, lastErr := s.wal.LastIndex() // 0 if nothing is left
	s.mu.Unlock()

	if err = errors.Join(err, lastErr); err != nil {
		s.broken = err
		return err
	}

	s.last.Store(last)
	if tail {
		s.lastCommand.Store(0) // the deleted commands no longer count for the read index
	}
	return s.failpoint(siteTruncateAfter)
}

// superseded reports whether the log conflicts with the marker, because a snapshot from another
// node was installed.
func (s *logStore) superseded() bool {
	mark := s.markers.last()
	var entry hraft.Log
	err := s.withWAL(func(w writeAheadLog) error { return w.GetLog(mark.Index, &entry) })
	return err == nil && entry.Term != mark.Term
}

// truncateTail deletes the newest entries, and retries until it succeeds: the library cannot continue
// after a partial deletion. The caller holds appendMu.
func (s *logStore) truncateTail(from, to uint64) error {
	first, err := s.FirstIndex()
	if err != nil {
		return err
	}

	s.last.Store(from - 1)
	if from <= first {
		s.last.Store(0) // nothing is left
	}

	s.lastCommand.Store(0) // the deleted commands no longer count for the read index
	s.truncated.Store(true)

	s.mu.Lock() // a reader must not hold a segment that is being removed
	err = s.wal.DeleteRange(from, to)
	s.mu.Unlock()

	var wait backoff
	for err == nil || wait.wait(s.stop) {
		if err == nil {
			err = s.failpoint(siteTruncateAfter)
		}
		if err == nil {
			s.faults.clear(partAppend)
			return nil
		}

		s.broken = err
		s.faults.set(partAppend, err)
		err = s.repair() // removes the rest
	}
	return err
}

// tailEntries returns how many of the newest entries add up to about want bytes.
func (s *logStore) tailEntries(want int64) uint64 {
	entries, _ := s.measureTail(math.MaxUint64, want)
	return entries
}

// pinned returns how many of the newest entries the receiver of a snapshot needs. It returns 0 if
// disk space is short.
func (s *logStore) pinned() uint64 {
	index, ok := s.markers.needed()
	free, err := s.reserve.available(time.Now())
	if !ok || err == nil && free < 2*s.reserve.minimum {
		return 0
	}

	last := s.last.Load()
	return last - min(index, last)
}

// tailBytes returns the approximate size of the newest entries.
func (s *logStore) tailBytes(entries uint64) int64 {
	_, bytes := s.measureTail(entries, math.MaxInt64)
	return bytes
}

// measureTail counts entries and bytes from the end of the log, until it reaches either limit.
func (s *logStore) measureTail(maxEntries uint64, maxBytes int64) (entries uint64, bytes int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.wal == nil {
		return 0, 0
	}
	return s.list.measureTail(maxEntries, maxBytes)
}
