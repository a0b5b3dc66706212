package raft

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// The upgrade tests copy this file into earlier releases (test/earlier/checkout), so it may use
// only what package raft had in 8e84b96.

// withIndexes returns state with an index for every sealed segment, and writes those that are
// missing. When raft-wal truncates the tail it lists the segment as sealed without writing its
// index, and cannot read that segment after the next open.
//
// An index is durable before the list names it. A crash in between leaves a sealed file that the
// list calls the tail: Load then completes the rotation, and the truncation has not happened.
func (l *segmentList) withIndexes(state types.PersistentState) (types.PersistentState, error) {
	state.Segments = slices.Clone(state.Segments)
	for i, info := range state.Segments {
		if !lacksIndex(info) {
			continue
		}

		// raft-wal does not learn of an index written here, and omits it from every later list.
		start := l.listedIndex(info.ID)
		if start == 0 {
			var err error
			if start, err = l.files.seal(info); err != nil {
				return state, fmt.Errorf("seal %s: %w", l.files.path(info), err)
			}
		}

		state.Segments[i].IndexStart = start
	}
	return state, nil
}

func lacksIndex(info types.SegmentInfo) bool {
	return !info.SealTime.IsZero() && info.IndexStart == 0
}

// listedIndex returns the offset of a segment's index in the committed list, or 0.
func (l *segmentList) listedIndex(id uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, info := range l.state.Segments {
		if info.ID == id {
			return info.IndexStart
		}
	}
	return 0
}

// seal appends the index to a segment's file unless it has one, and returns the index's offset.
// The index covers the truncated entries too, which remain in the file.
func (s *segments) seal(info types.SegmentInfo) (indexStart uint64, err error) {
	file, err := os.Open(s.path(info))
	if err != nil {
		return 0, err
	}
	defer file.Close()

	scan, err := scanTail(file)
	if err != nil {
		return 0, err
	}
	if last := info.BaseIndex + uint64(scan.entries) - 1; last < info.MaxIndex {
		return 0, fmt.Errorf("%w: it ends at entry %d, not %d", ErrCorrupt, last, info.MaxIndex)
	}
	if scan.indexStart != 0 {
		return scan.indexStart, nil
	}

	offsets, err := entryOffsets(file, scan.end)
	if err != nil {
		return 0, err
	}
	return uint64(scan.end) + frameHeaderBytes, s.writeBatch(info, indexBatch(offsets), scan.end)
}

// writeBatch writes a batch into a segment's file and fsyncs it.
func (s *segments) writeBatch(info types.SegmentInfo, batch []byte, offset int64) error {
	file, err := s.volume.OpenWriter(s.dir, segment.FileName(info))
	if err != nil {
		return err
	}

	if _, err = file.WriteAt(batch, offset); err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}

// entryOffsets returns the offsets of the entry frames in the first size bytes of a segment.
func entryOffsets(file io.ReaderAt, size int64) ([]uint32, error) {
	in := bufio.NewReaderSize(io.NewSectionReader(file, 0, size), 256<<10)
	frames := frameScanner{in: in, crc: crc32.New(castagnoli), size: size}
	var offsets []uint32
	for ok := frames.take(segmentHeaderBytes); ok; {
		start := frames.offset
		if start == size {
			return offsets, nil
		}
		var kind byte
		if kind, _, ok = frames.frame(); kind == frameEntry {
			offsets = append(offsets, uint32(start))
		}
	}

	return nil, errors.Join(fmt.Errorf("no frame at offset %d", frames.offset), frames.err)
}

// indexBatch returns an index frame and its commit frame, as raft-wal writes them to a full segment.
func indexBatch(offsets []uint32) []byte {
	size := uint32(4 * len(offsets))
	batch := binary.LittleEndian.AppendUint32([]byte{frameIndex, 0, 0, 0}, size)
	for _, offset := range offsets {
		batch = binary.LittleEndian.AppendUint32(batch, offset)
	}

	batch = append(batch, make([]byte, padded(size)-int64(size))...)
	sum := crc32.Checksum(batch, castagnoli)
	return binary.LittleEndian.AppendUint32(append(batch, frameCommit, 0, 0, 0), sum)
}

// finishRotation reopens the log if its newest segment is full, which completes the rotation.
// raft-wal rotates in the background and does not make a truncation wait for that: the late
// rotation would seal the new, empty tail and start the log again at index 1.
// The caller holds appendMu.
func (s *logStore) finishRotation() error {
	if !s.files.tailSealed() {
		return nil
	}
	s.broken = types.ErrSealed
	return s.repair()
}

// tailSealed reports whether the newest segment is full and has no successor yet.
func (s *segments) tailSealed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	sealed, _, _ := s.newest.Sealed() // never fails
	return sealed
}
