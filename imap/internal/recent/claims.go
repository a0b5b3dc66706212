package recent

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"trivet/storage"
)

// Store is the part of the replicated state that this package uses.
type Store interface {
	ClaimRecent(ctx context.Context, mailbox int64, next uint32) (first uint32, err error)
}

const (
	// recentTime bounds how long SELECT waits to be the first that has seen new messages: what
	// cannot be found out counts as recent.
	recentTime = 500 * time.Millisecond
	// claimDelay is how long what arrived stays unclaimed from other nodes.
	claimDelay = time.Second
)

// Claims holds the messages that sessions of this node were told of and that are not claimed yet.
type Claims struct {
	store   Store
	log     *slog.Logger
	ctx     context.Context // ends when claims must stop
	closing <-chan struct{} // closed when the server begins to shut down
	running *sync.WaitGroup // counts the delayed claims

	mu   sync.Mutex
	next map[int64]uint32 // by mailbox: those below this UID
}

// New returns the claims of a server. Delayed claims run in running, and stop waiting when
// closing is closed.
func New(
	ctx context.Context, store Store, log *slog.Logger, closing <-chan struct{},
	running *sync.WaitGroup,
) *Claims {
	return &Claims{
		store: store, log: log, ctx: ctx, closing: closing, running: running,
		next: map[int64]uint32{},
	}
}

// First is the lowest UID of a mailbox that no session was told of, if the state says so of those
// from uid on.
func (a *Claims) First(mailbox int64, uid uint32) uint32 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return max(uid, a.next[mailbox])
}

// Take is like First, and gives the session all messages below next. fresh reports that no claim
// is scheduled for the mailbox yet.
func (a *Claims) Take(mailbox int64, uid, next uint32) (first uint32, fresh bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	first = max(uid, a.next[mailbox])
	if first < next {
		fresh = a.next[mailbox] == 0
		a.next[mailbox] = next
	}
	return first, fresh
}

// claimed forgets what the state knows by now, and reports whether more has arrived.
func (a *Claims) claimed(mailbox int64, next uint32) (more bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if more = a.next[mailbox] > next; !more {
		delete(a.next, mailbox)
	}
	return more
}

// Claim makes the messages of a mailbox below next recent nowhere else, and returns the first that
// were so nowhere before.
func (a *Claims) Claim(mailbox int64, next uint32) (uint32, error) {
	ctx, cancel := context.WithTimeout(a.ctx, recentTime)
	defer cancel()
	return a.store.ClaimRecent(ctx, mailbox, next)
}

// ClaimSoon claims what arrived in a mailbox a moment later, or when the server ends. Only running
// sessions may call it.
func (a *Claims) ClaimSoon(mailbox int64) {
	a.running.Go(func() {
		for done := false; !done; {
			select {
			case <-time.After(claimDelay):
				done = a.ClaimArrivals(mailbox)
			case <-a.closing:
				done = true
				a.ClaimArrivals(mailbox)
			}
		}
	})
}

// ClaimArrivals claims what arrived in a mailbox, and reports whether nothing is left to claim.
func (a *Claims) ClaimArrivals(mailbox int64) (done bool) {
	for more := true; more; {
		next := a.First(mailbox, 0)
		if next == 0 {
			return true
		}
		_, err := a.Claim(mailbox, next)
		if err != nil && storage.KindOf(err) != storage.KindNotFound {
			a.log.Debug("imap claim recent", "error", err)
			return false
		}
		more = a.claimed(mailbox, next)
	}
	return true
}
