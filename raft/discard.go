package raft

import "context"

// Discard deletes the log up to an applied index, regardless of Config.LogBytes, and reports
// whether all of those entries are gone from the disk. A segment is deleted only when it is full
// and the log has grown beyond it. Discard waits for the entries that Config.Retain asks for.
func (n *Node) Discard(ctx context.Context, through uint64) (gone bool, err error) {
	oldest, next := n.log.segmentsAround(through)
	if oldest > through || next == 0 {
		return oldest > through, nil
	}
	if err := n.cfg.awaitRelease(ctx, next-1); err != nil {
		return false, err
	}

	n.discarded.Store(next - 1)
	err = n.Snapshot(ctx)
	oldest, _ = n.log.segmentsAround(through)
	return oldest > through, err
}

// segmentsAround returns the first index of the oldest segment, and that of the first segment after
// index. Each is 0 if there is no such segment.
func (s *logStore) segmentsAround(index uint64) (oldest, next uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()

	if s.wal == nil {
		return 0, 0
	}

	s.list.mu.Lock()
	defer s.list.mu.Unlock()

	for i, segment := range s.list.state.Segments {
		if i == 0 {
			oldest = segment.BaseIndex
		}
		if segment.BaseIndex > index {
			return oldest, segment.BaseIndex
		}
	}
	return oldest, 0
}
