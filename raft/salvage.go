package raft

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	hraft "github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// Salvaged describes a state after [Salvage].
type Salvaged struct {
	Through uint64    // the state has every entry up to this one
	Skipped uint64    // unreadable entries up to Through, which some of the state's files may lack
	Last    uint64    // the newest entry that is known to have existed; at least Through
	Until   time.Time // when Last was appended; zero if that is unreadable
	OpenEnd bool      // the end of the log is lost, so there may have been entries after Last
}

// Salvage applies the entries that follow the state from the damaged log in cfg.Dir, up to the first
// that is unreadable. It needs only the segments, and changes no file there. The node must be stopped.
//
// After a crash, the state's main file may be ahead of sm.Applied. ahead is its last entry, and
// unreadable entries up to there are skipped.
func Salvage(cfg Config, sm StateMachine, ahead uint64) (Salvaged, error) {
	s := salvager{format: entryFormat{cfg.Cipher}, machine: sm, ahead: ahead, Salvaged: Salvaged{Through: sm.Applied(), OpenEnd: true}}
	mark, err := readMarker(filepath.Join(cfg.Dir, markerName))
	if err != nil {
		mark = marker{} // lost with the log
	}
	if mark.State <= s.Through { // there are no commands between State and Index
		s.Through = max(s.Through, mark.Index)
	}

	if err := s.readAll(cfg.Dir); err != nil {
		return s.Salvaged, &Error{Op: "salvage", Kind: kindOf(err), Cause: err}
	}
	if sm.Applied() < mark.State || max(sm.Applied(), ahead) == 0 {
		return s.Salvaged, &Error{Op: "salvage", Kind: ErrMismatch, Hint: "restore a backup",
			Cause: errors.New("the state is missing or outdated too")}
	}

	s.skipTo(ahead)
	if s.Last < s.Through {
		s.Salvaged = Salvaged{Through: s.Through, Skipped: s.Skipped, Last: s.Through, OpenEnd: true}
	}
	return s.Salvaged, nil
}

// foundSegment is a segment, as far as the names of the files describe it.
type foundSegment struct {
	path     string
	id, base uint64
	limit    uint64 // newer segments replace its entries from here on
}

// findSegments returns the segments in the order of their creation.
func findSegments(dir string) (files []foundSegment, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}

	for _, e := range entries {
		f := foundSegment{path: filepath.Join(dir, e.Name()), limit: math.MaxUint64}
		if _, err := fmt.Sscanf(e.Name(), "%d-%x.wal\n", &f.base, &f.id); err == nil && f.base > 0 {
			files = append(files, f)
		}
	}

	slices.SortFunc(files, func(a, b foundSegment) int { return cmp.Compare(a.id, b.id) })
	for i := len(files) - 1; i > 0; i-- {
		files[i-1].limit = min(files[i].base, files[i].limit)
	}
	return files, nil
}

type salvager struct {
	Salvaged
	format  entryFormat
	machine StateMachine
	ahead   uint64
}

// skipTo passes over the entries up to index, as far as the state's main file has them.
func (s *salvager) skipTo(index uint64) {
	if to := min(index, s.ahead); to > s.Through {
		s.Skipped += to - s.Through
		s.Through = to
	}
}

// readAll applies what it can of the segments in dir.
func (s *salvager) readAll(dir string) error {
	files, err := findSegments(dir)
	if err != nil {
		return err
	}

	for _, f := range files {
		if err := s.read(f); err != nil {
			return err
		}
	}
	return nil
}

// read applies what it can of one segment.
func (s *salvager) read(f foundSegment) error {
	data, err := os.ReadFile(f.path)
	if errors.Is(err, os.ErrPermission) {
		return err
	}

	s.saw(min(f.base, f.limit)-1, time.Time{})
	frames := salvageScanner{format: s.format, rest: data[min(len(data), segmentHeaderBytes):], index: f.base - 1}
	for frames.next() && frames.index < f.limit {
		s.saw(frames.index, frames.entry.AppendedAt)
		if !frames.intact || frames.derailed {
			continue
		}

		s.skipTo(frames.index - 1)
		if frames.index != s.Through+1 {
			continue
		}

		if e := frames.entry; e.Type == hraft.LogCommand {
			if _, err := s.machine.Apply([]Entry{{Index: e.Index, Term: e.Term, Data: e.Data}}); err != nil {
				return err
			}
		}
		s.Through++
	}

	s.OpenEnd = frames.openEnd || err != nil || len(data) < segmentHeaderBytes
	return nil
}

// saw records that the log had an entry at index, readable or not, if it is the newest so far.
func (s *salvager) saw(index uint64, at time.Time) {
	if index > s.Last {
		s.Last = index
		s.Until = at
	}
}

// salvageScanner finds the entries of a damaged segment.
type salvageScanner struct {
	format entryFormat
	rest   []byte
	index  uint64 // of the current entry
	entry  hraft.Log
	intact bool
	// derailed is set after bytes that are no frame. Later frames may be text in a hostile message,
	// so they are counted but never applied.
	derailed bool
	openEnd  bool // the current entry is damaged, or is followed by garbage or by another segment
}

// next moves to the next entry, and reports whether there is one.
func (s *salvageScanner) next() bool {
	for len(s.rest) >= frameHeaderBytes {
		kind := binary.LittleEndian.Uint32(s.rest)
		length := binary.LittleEndian.Uint32(s.rest[4:])
		s.rest = s.rest[frameHeaderBytes:]
		fits := padded(length) <= int64(len(s.rest))

		switch {
		case kind == frameCommit:
		case kind == frameEntry && fits:
			if s.takeEntry(length) {
				return true
			}
		case kind == frameIndex && fits:
			s.rest = s.rest[padded(length):]
			s.openEnd = true
		default:
			s.derailed = true
			s.openEnd = s.openEnd || kind != 0 || length != 0
		}
	}
	return false
}

// takeEntry consumes the body of an entry frame, and reports whether its index is known.
func (s *salvageScanner) takeEntry(length uint32) bool {
	s.entry, s.intact = s.decodeEntry(s.rest[:length])
	s.rest = s.rest[padded(length):]
	s.openEnd = !s.intact

	switch {
	case s.intact:
		s.derailed = s.derailed || s.entry.Index != s.index+1
		s.index = s.entry.Index
	case s.derailed:
		return false
	default:
		s.index++
	}
	return true
}

// decodeEntry returns the entry in a frame if its checksum is right.
func (s *salvageScanner) decodeEntry(frame []byte) (_ hraft.Log, intact bool) {
	defer func() { _ = recover() }() // raft-wal's decoder panics on a number that overflows
	var e hraft.Log
	if new(wal.BinaryCodec).Decode(frame, &e) != nil || s.format.decode(&e) != nil {
		return hraft.Log{}, false
	}
	return e, true
}
