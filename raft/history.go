package raft

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sync"

	hraft "github.com/hashicorp/raft"
)

// maxSpans is how many terms a history remembers.
const maxSpans = 256

// span is a run of entries of one term.
type span struct {
	Term, First, Last uint64
	Began             int64 // the timestamp of the leader's first entry; 0 if that is not among them
}

// spanOf returns the span of a single entry.
func spanOf(e *hraft.Log) span {
	s := span{Term: e.Term, First: e.Index, Last: e.Index}
	if e.Type == hraft.LogNoop && !e.AppendedAt.IsZero() {
		s.Began = e.AppendedAt.UnixNano()
	}
	return s
}

// history says which leaders wrote a node's entries, including those that its log no longer has.
type history struct {
	committed uint64 // the node knows the entries up to here to be committed
	spans     []span // in the order of their indexes, perhaps with gaps
}

// end returns the last index, or 0 if the history is empty.
func (h history) end() uint64 {
	if len(h.spans) == 0 {
		return 0
	}
	return h.spans[len(h.spans)-1].Last
}

// cut drops the entries after index.
func (h *history) cut(index uint64) {
	for h.end() > index {
		if last := &h.spans[len(h.spans)-1]; last.First <= index {
			last.Last = index
		} else {
			h.spans = h.spans[:len(h.spans)-1]
		}
	}
}

// add appends a span in place of the entries from its first index on.
func (h *history) add(s span) {
	h.cut(s.First - 1)
	if n := len(h.spans); n > 0 && h.spans[n-1].Term == s.Term && h.end()+1 == s.First {
		h.spans[n-1].Last = s.Last
		return
	}

	h.spans = append(h.spans, s)
	h.spans = h.spans[max(len(h.spans)-maxSpans, 0):]
}

// conflict returns an entry of h that proves other to be a different history, or 0. other must have all
// entries up to required.
func (h history) conflict(other history, required uint64) (index uint64) {
	for _, ours := range h.spans {
		for _, theirs := range other.spans {
			twoLeaders := ours.Term == theirs.Term && ours.Began != 0 && theirs.Began != 0 && ours.Began != theirs.Began
			if twoLeaders {
				return ours.First
			}

			shared := max(ours.First, theirs.First)
			if ours.Term != theirs.Term && shared <= min(ours.Last, theirs.Last, required) {
				return shared
			}
		}
	}

	if end := max(other.end(), other.committed); len(other.spans) > 0 && end < required {
		return end + 1
	}
	return 0
}

// encode returns the committed index, the spans and a CRC-32C, all big-endian.
func (h history) encode() []byte {
	raw := binary.BigEndian.AppendUint64(nil, h.committed)
	raw, _ = binary.Append(raw, binary.BigEndian, h.spans) // numbers always encode
	return binary.BigEndian.AppendUint32(raw, crc32.Checksum(raw, castagnoli))
}

// decodeHistory reverses encode. For any other input it returns the empty history, which conflicts with none.
func decodeHistory(raw []byte) history {
	const header = 8
	size := len(raw) - checksumBytes
	if size < header || binary.BigEndian.Uint32(raw[size:]) != crc32.Checksum(raw[:size], castagnoli) {
		return history{}
	}

	h := history{binary.BigEndian.Uint64(raw), make([]span, (size-header)/binary.Size(span{}))}
	_, _ = binary.Decode(raw[header:size], binary.BigEndian, h.spans) // the length fits
	return h
}

// historyStore holds this node's history. It is safe for concurrent use.
type historyStore struct {
	mu      sync.Mutex
	current history
}

// through returns a copy of the history up to index.
func (s *historyStore) through(index uint64) history {
	s.mu.Lock()
	defer s.mu.Unlock()

	h := history{spans: slices.Clone(s.current.spans)}
	h.cut(index)
	return h
}

func (s *historyStore) set(h history) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = h
}

// note records entries that were appended to the log.
func (s *historyStore) note(entries []*hraft.Log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		s.current.add(spanOf(e))
	}
}

// loadHistory reads the history from the marker and from the log after it.
func (s *logStore) loadHistory() error {
	first, err := s.FirstIndex()
	if err != nil {
		return err
	}

	mark := s.markers.last()
	h := decodeHistory(mark.History)
	if h.end() < mark.Index { // the marker of an earlier release, or of a leap
		h.add(span{Term: mark.Term, First: mark.Index, Last: mark.Index})
	}

	for next := max(first, h.end()+1); next <= s.last.Load(); next = h.end() + 1 {
		found, err := s.spanFrom(next)
		if err != nil {
			return err
		}
		h.add(found)
	}

	s.markers.history.set(h)
	return nil
}

// spanFrom returns the span that begins at first. It finds the end by bisection.
func (s *logStore) spanFrom(first uint64) (span, error) {
	var entry hraft.Log
	if err := s.read(first, &entry); err != nil {
		return span{}, err
	}

	found := spanOf(&entry)
	for beyond := s.last.Load() + 1; found.Last+1 < beyond; {
		middle := found.Last + (beyond-found.Last)/2
		if err := s.read(middle, &entry); err != nil {
			return span{}, err
		}

		if entry.Term == found.Term {
			found.Last = middle
		} else {
			beyond = middle
		}
	}
	return found, nil
}
