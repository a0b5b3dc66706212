package raft

import (
	"encoding/binary"
	"time"
)

// The stable store holds the term and the vote. The library panics if it cannot store a term, so a
// failed write is a fault and is retried.

var keyCurrentTerm = "CurrentTerm" // the library's name for it

// Set implements raft.StableStore.
func (s *logStore) Set(key, value []byte) error {
	var wait backoff
	for {
		err := s.set(key, value)
		if err == nil {
			s.faults.clear(partStable)
			return nil
		}
		if !s.running.Load() {
			return err
		}

		s.faults.set(partStable, err)
		if wait.wait(s.stop) {
			continue
		}

		if string(key) == keyCurrentTerm {
			// Returning an error would cause a panic. Losing a term is safe if the node neither
			// votes nor stores an entry in it.
			s.abandon()
			return nil
		}
		return ErrClosed
	}
}

// abandon makes every later write fail.
func (s *logStore) abandon() {
	s.appendMu.Lock()
	defer s.appendMu.Unlock()
	s.broken = ErrClosed
}

// set is one attempt of Set.
func (s *logStore) set(key, value []byte) error {
	s.appendMu.Lock()
	defer s.appendMu.Unlock()

	if err := s.repair(); err != nil {
		return err
	}

	// A node with a full disk should not start an election: it could not append the first entry of
	// its term.
	if s.faults.has(partAppend) {
		if err := s.reserve.checkFor(time.Now(), s.reserve.minimum/appendShare); err != nil {
			return err
		}
	}
	defer s.writing.begin()()

	if err := s.failpoint(siteStableBefore); err != nil {
		return err
	}

	err := s.withWAL(func(w writeAheadLog) error { return w.Set(key, value) })
	if err != nil {
		s.broken = err
		return err
	}
	return s.failpoint(siteStableAfter)
}

// SetUint64 implements raft.StableStore. It skips unchanged values: the library stores the term at
// every start, and a node must be able to start on a full disk.
func (s *logStore) SetUint64(key []byte, value uint64) error {
	have, err := s.GetUint64(key)
	if err == nil && have == value {
		return nil
	}
	return s.Set(key, binary.LittleEndian.AppendUint64(nil, value))
}

// Get implements raft.StableStore.
func (s *logStore) Get(key []byte) (value []byte, err error) {
	err = s.withWAL(func(w writeAheadLog) error { value, err = w.Get(key); return err })
	return value, err
}

// GetUint64 implements raft.StableStore; it is 0 for a key that was never set.
func (s *logStore) GetUint64(key []byte) (value uint64, err error) {
	err = s.withWAL(func(w writeAheadLog) error { value, err = w.GetUint64(key); return err })
	return value, err
}
