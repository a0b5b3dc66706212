package raft

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// segments gives raft-wal access to its files. It tracks the open files and the size of the newest
// one.
// raft-wal also calls it from its rotation goroutine. mu protects the fields below it.
type segments struct {
	*segment.Filer
	dir    string
	volume *volume

	mu     sync.Mutex
	open   []io.Closer // files to close if wal.Open fails; not tracked after it succeeds
	isOpen bool
	newest *segment.Writer // the segment made or recovered last, or nil
}

func newSegments(dir string, logger *slog.Logger, r *reserve, failpoint func(string) error) *segments {
	v := &volume{FS: fs.New(), dir: dir, logger: logger, reserve: r, failpoint: failpoint}
	return &segments{Filer: segment.NewFiler(dir, v), dir: dir, volume: v}
}

func (s *segments) path(info types.SegmentInfo) string {
	return filepath.Join(s.dir, segment.FileName(info))
}

// Create implements types.SegmentFiler.
func (s *segments) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	writer, err := s.Filer.Create(info)
	if errors.Is(err, syscall.ENOSPC) {
		// Preallocation failed and left an empty file. Use that file: it grows once there is space,
		// whereas after an error raft-wal could neither append nor start.
		return s.RecoverTail(info)
	}
	return s.tail(writer, err)
}

// RecoverTail implements types.SegmentFiler. The file was scanned and settled when the segment list was loaded.
func (s *segments) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	writer, err := s.Filer.RecoverTail(info)
	return s.tail(writer, err)
}

// tail records a writer as that of the newest segment, and returns it. It passes an error through.
func (s *segments) tail(writer types.SegmentWriter, err error) (types.SegmentWriter, error) {
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.newest, _ = writer.(*segment.Writer)
	s.keep(writer)
	return writer, nil
}

// Open implements types.SegmentFiler.
func (s *segments) Open(info types.SegmentInfo) (types.SegmentReader, error) {
	reader, err := s.Filer.Open(info)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.keep(reader)
	return reader, nil
}

// keep tracks a file for abandon. The caller holds mu.
func (s *segments) keep(file io.Closer) {
	if !s.isOpen {
		s.open = append(s.open, file)
	}
}

// opened stops tracking files: the WAL is open and closes them itself.
func (s *segments) opened() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = nil
	s.isOpen = true
}

// abandon closes what a failed wal.Open left open.
func (s *segments) abandon() {
	s.volume.wait()
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, file := range s.open {
		_ = file.Close()
	}
	s.open = nil
}

// tailSize returns the bytes of the newest segment up to its last entry, and that entry's index; zeros if it is empty.
func (s *segments) tailSize() (bytes int64, last uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.newest == nil {
		return 0, 0
	}

	last = s.newest.LastIndex()
	offset, err := s.newest.OffsetForFrame(last)
	if err != nil {
		return 0, 0
	}
	return int64(offset), last
}

// raft-wal opens its bbolt file with the default options, which wait for the file's lock for ever.
func init() { bbolt.DefaultOptions.Timeout = 5 * time.Second }

// segmentList is raft-wal's list of segments and its stable store, a bbolt file. It repairs the list when it is loaded or committed.
// mu protects state, a copy of the committed list that any goroutine may read. It is locked before
// segments.mu.
type segmentList struct {
	metadb.BoltMetaDB
	files *segments

	mu    sync.Mutex
	state types.PersistentState
}

// Load implements types.MetaStore. raft-wal seals a segment with the batch that fills it, and
// updates the list a moment later. After a crash in between, it would reopen the sealed segment as
// its tail and refuse every append. So Load first brings the list up to date with the file.
func (l *segmentList) Load(dir string) (types.PersistentState, error) {
	state, err := l.BoltMetaDB.Load(dir)
	if errors.Is(err, bolterrors.ErrTimeout) {
		return state, fmt.Errorf("%w: %s has been locked for %v; stop the process that has it open",
			ErrInUse, filepath.Join(dir, metadb.FileName), bbolt.DefaultOptions.Timeout)
	}
	if err != nil {
		return state, err
	}

	if n := len(state.Segments); n > 0 && state.Segments[n-1].SealTime.IsZero() {
		if err := l.recoverTail(&state); err != nil {
			return state, err
		}
	}

	l.remember(state)
	if !slices.ContainsFunc(state.Segments, lacksIndex) {
		return state, nil
	}

	// The log was truncated by a program without withIndexes.
	if state, err = l.withIndexes(state); err != nil {
		return state, err
	}
	return state, l.CommitState(state)
}

// recoverTail verifies the newest segment and erases a torn write at its end. If the file turns out to
// be sealed, it marks it so in state, adds the next segment, and commits the list.
func (l *segmentList) recoverTail(state *types.PersistentState) error {
	tail := &state.Segments[len(state.Segments)-1]
	file, err := os.OpenFile(l.files.path(*tail), os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil // listed, but the process ended before it was made; raft-wal makes it
	}
	if err != nil {
		return err
	}
	defer file.Close()

	scan, err := scanTail(file)
	if err != nil {
		return err
	}
	if err := settleTail(file, scan, l.files.volume.failpoint); err != nil || scan.indexStart == 0 {
		return err
	}

	next := *tail
	tail.SealTime = time.Now()
	tail.MaxIndex = tail.BaseIndex + uint64(scan.entries) - 1
	tail.IndexStart = scan.indexStart

	next.ID = state.NextSegmentID
	next.BaseIndex = tail.MaxIndex + 1
	next.MinIndex = tail.MaxIndex + 1
	next.CreateTime = time.Now()

	state.NextSegmentID++
	state.Segments = append(state.Segments, next)
	return l.BoltMetaDB.CommitState(*state)
}

// CommitState implements types.MetaStore.
func (l *segmentList) CommitState(state types.PersistentState) error {
	state, err := l.withIndexes(state)
	if err != nil {
		return err
	}
	if err := l.files.volume.failpoint(siteListBefore); err != nil {
		return err
	}
	if err := l.BoltMetaDB.CommitState(state); err != nil {
		return err
	}

	l.remember(state)
	return l.files.volume.failpoint(siteListAfter)
}

func (l *segmentList) remember(state types.PersistentState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state = state
}

// measureTail counts entries and bytes from the end of the log, until it reaches either limit. It assumes
// equal sizes within a segment, so it reads no entries.
func (l *segmentList) measureTail(maxEntries uint64, maxBytes int64) (entries uint64, bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for i := len(l.state.Segments) - 1; i >= 0 && entries < maxEntries && bytes < maxBytes; i-- {
		seg := l.state.Segments[i]
		size := int64(seg.IndexStart)
		top := seg.MaxIndex
		if seg.SealTime.IsZero() {
			size, top = l.files.tailSize()
		}

		if top < seg.MinIndex {
			continue // empty
		}

		each := max(size/int64(top-seg.BaseIndex+1), 1)
		take := min(top-seg.MinIndex+1, maxEntries-entries)
		if room := maxBytes - bytes; int64(take) > room/each {
			take = min(take, uint64(room/each)+1)
		}

		entries += take
		bytes += int64(take) * each
	}
	return entries, bytes
}
