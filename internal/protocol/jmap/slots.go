package jmap

import "sync"

// Slots limits concurrent work for each account. The zero value is ready for use.
type Slots struct {
	mu    sync.Mutex
	taken map[int64]int
}

// Take returns the function that frees the slot, or nil if the account has reached the limit.
func (s *Slots) Take(account int64, limit int) (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken[account] >= limit {
		return nil
	}
	if s.taken == nil {
		s.taken = map[int64]int{}
	}
	s.taken[account]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.taken[account]--; s.taken[account] == 0 {
			delete(s.taken, account)
		}
	}
}
