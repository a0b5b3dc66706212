// Package memory shares a budget of memory among the requests of a node, fairly between accounts.
//
// A server admits each request with [Budget.Admit]. Code that is about to need much memory calls
// [Reserve] with an estimate, which waits until the amount is free:
//
//   - An account gets at most a quarter of the budget.
//   - The last quarter of the budget is kept for accounts that use little.
//   - Accounts that wait take turns.
//   - One request at a time may overdraw the budget. So a request that needs more than a quarter
//     still runs, and requests that hold memory and need more cannot deadlock.
//   - A slow client cannot keep that place from other accounts; see [Sending].
//
// Requests therefore use at most the budget plus what the largest of them needs.
package memory

import (
	"slices"
	"sync"
)

// Budget holds the memory that requests may use together. A nil Budget has no limit.
type Budget struct {
	size int64

	mu        sync.Mutex
	used      int64
	overdrawn bool
	accounts  map[int64]*account // those that have requests
	turns     []*account         // those that wait, the next one first
}

// account holds the requests of one account.
type account struct {
	requests int
	used     int64
	waiting  []*demand // oldest first
}

// demand is a request's wish for more memory.
type demand struct {
	request     *request
	bytes       int64
	mayOverdraw bool
	granted     chan struct{}
}

// New returns a budget of size bytes, or nil for 0.
func New(size int64) *Budget {
	if size == 0 {
		return nil
	}
	return &Budget{size: size, accounts: map[int64]*account{}}
}

// Usage returns the bytes that requests hold, without an overdraft, and the number of those that wait.
func (b *Budget) Usage() (bytes int64, waiting int) {
	if b == nil {
		return 0, 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, a := range b.turns {
		waiting += len(a.waiting)
	}
	return b.used, waiting
}

// share returns the most that one account gets.
func (b *Budget) share() int64 { return b.size / 4 }

// little returns the most that an account may use to be served from the last quarter.
func (b *Budget) little() int64 { return b.size / 32 }

// dispatch grants all demands that can be met.
func (b *Budget) dispatch() {
	for d := b.grantNext(); d != nil; d = b.grantNext() {
		a := d.request.account
		if d == a.waiting[0] { // a small demand that passes an older one does not cost that its turn
			b.endTurn(a)
		}
		b.dequeue(d)
		close(d.granted)
	}
}

// grantNext grants and returns the first demand that can be met, or returns nil.
func (b *Budget) grantNext() *demand {
	free := b.size - b.used
	crowded := false // an earlier demand waits for other accounts, and only small ones may pass it
	for _, a := range b.turns {
		for _, d := range a.waiting {
			withinShare := a.used+d.bytes <= b.share()
			switch {
			case a.used+d.bytes <= b.little() && d.bytes <= free,
				withinShare && !crowded && d.bytes <= free-b.share():
				d.request.add(d.bytes)
				return d
			case d.mayOverdraw && !b.overdrawn:
				b.overdrawn = true
				d.request.overdraws = true
				return d
			case withinShare:
				crowded = true
			}
		}
	}
	return nil
}

func (b *Budget) enqueue(d *demand) {
	a := d.request.account
	if len(a.waiting) == 0 {
		b.turns = append(b.turns, a)
	}
	a.waiting = append(a.waiting, d)
}

func (b *Budget) dequeue(d *demand) {
	a := d.request.account
	a.waiting = slices.DeleteFunc(a.waiting, func(other *demand) bool { return other == d })
	if len(a.waiting) == 0 {
		b.endTurn(a)
	}
}

// endTurn moves an account behind the others that wait, or removes it if it has no demand.
func (b *Budget) endTurn(a *account) {
	b.turns = slices.DeleteFunc(b.turns, func(other *account) bool { return other == a })
	if len(a.waiting) > 0 {
		b.turns = append(b.turns, a)
	}
}
