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
	// recentTime bounds how long SELECT waits to be the first that has seen new messages: after
	// that, only the sessions of this node are asked.
	recentTime = 500 * time.Millisecond
	// claimDelay bounds how long new messages wait before this node claims them in the cluster.
	claimDelay = time.Second
)

// Claims tracks the messages that this node's sessions have shown as \Recent, but that are not yet
// claimed in the replicated state.
//
// The state has one UID for each mailbox (recent_uid). Messages that arrive after SELECT are claimed in a
// batch, because a command for each would double the cost of APPEND. So sessions on two nodes may both
// show a message that arrived within claimDelay.
type Claims struct {
	store   Store
	log     *slog.Logger
	ctx     context.Context // ends when claims must stop
	closing <-chan struct{} // closed when the server begins to shut down
	running *sync.WaitGroup // counts the delayed claims

	mu    sync.Mutex
	next  map[int64]uint32 // by mailbox ID: messages below this UID are already claimed
	turns map[int64]*turn
}

// turn is held by the one session that is deciding which messages of a mailbox are recent for it.
// Reading the state and changing Claims.next must be one step, or two would get the same messages.
type turn struct {
	sync.Mutex
	users int // sessions that hold or await the lock; guarded by Claims.mu
}

// New returns the claims of a server. Delayed claims run in running, and stop waiting when
// closing is closed.
func New(
	ctx context.Context, store Store, log *slog.Logger, closing <-chan struct{},
	running *sync.WaitGroup,
) *Claims {
	return &Claims{
		store: store, log: log, ctx: ctx, closing: closing, running: running,
		next: map[int64]uint32{}, turns: map[int64]*turn{},
	}
}

// First returns a mailbox's lowest unclaimed UID, given uid, the lowest in the replicated state.
func (a *Claims) First(mailbox int64, uid uint32) uint32 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return max(uid, a.next[mailbox])
}

// lock waits for the turn at a mailbox.
func (a *Claims) lock(mailbox int64) (unlock func()) {
	a.mu.Lock()
	t := a.turns[mailbox]
	if t == nil {
		t = &turn{}
		a.turns[mailbox] = t
	}
	t.users++
	a.mu.Unlock()
	t.Lock()
	return func() {
		t.Unlock()
		a.mu.Lock()
		defer a.mu.Unlock()
		if t.users--; t.users == 0 {
			delete(a.turns, mailbox)
		}
	}
}

// Select claims, for a session that selects a mailbox, the UIDs below next that no session in the
// cluster has seen, and returns the first of them. If the Raft log does not answer in time, it acts
// as [Claims.Take].
func (a *Claims) Select(mailbox int64, next uint32, unclaimed func() uint32) (first uint32) {
	defer a.lock(mailbox)()
	if first = a.First(mailbox, unclaimed()); first >= next {
		return first
	}
	claimed, err := a.claim(mailbox, next)
	if err != nil {
		a.take(mailbox, next)
	}
	return max(first, claimed)
}

// Take assigns to a session the UIDs below next that no session of this node has seen, and returns
// the first of them. unclaimed reads the first UID that is not claimed in the state. Only running
// sessions may call Take and Select.
func (a *Claims) Take(mailbox int64, next uint32, unclaimed func() uint32) (first uint32) {
	defer a.lock(mailbox)()
	if first = a.First(mailbox, unclaimed()); first < next {
		a.take(mailbox, next)
	}
	return first
}

// take notes that the messages below next are given away, and schedules their claim.
func (a *Claims) take(mailbox int64, next uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.next[mailbox] == 0 {
		a.claimSoon(mailbox)
	}
	a.next[mailbox] = next
}

// claimed drops the local record of a stored claim, unless more messages have arrived since.
func (a *Claims) claimed(mailbox int64, next uint32) (more bool) {
	defer a.lock(mailbox)()
	a.mu.Lock()
	defer a.mu.Unlock()
	if more = a.next[mailbox] > next; !more {
		delete(a.next, mailbox)
	}
	return more
}

// claim claims a mailbox's messages below next for the whole cluster and returns the first UID that
// was still unclaimed.
func (a *Claims) claim(mailbox int64, next uint32) (uint32, error) {
	ctx, cancel := context.WithTimeout(a.ctx, recentTime)
	defer cancel()
	return a.store.ClaimRecent(ctx, mailbox, next)
}

// claimSoon claims what arrived in a mailbox a moment later, or when the server ends.
func (a *Claims) claimSoon(mailbox int64) {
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
		_, err := a.claim(mailbox, next)
		if err != nil && storage.KindOf(err) != storage.KindNotFound {
			a.log.Debug("imap claim recent", "error", err)
			return false
		}
		more = a.claimed(mailbox, next)
	}
	return true
}
