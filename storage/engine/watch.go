package engine

import "sync"

// Watch signals changes of a mailbox. C receives a value after each applied change. Signals
// coalesce, so the receiver must read everything that is new.
type Watch struct {
	C    <-chan struct{}
	feed *feed
	wake chan struct{}
	key  watchKey
}

// watchKey identifies one mailbox or, if mailbox is 0, all mailboxes of an account.
type watchKey struct{ account, mailbox int64 }

// feed holds this node's watches. It is safe for concurrent use: mu protects watchers.
type feed struct {
	mu       sync.Mutex
	watchers map[watchKey]map[*Watch]struct{}
}

func newFeed() *feed { return &feed{watchers: map[watchKey]map[*Watch]struct{}{}} }

// Watch starts watching a mailbox. If mailbox is 0 it watches all of the account's mailboxes,
// including their creation, renaming and deletion. The caller must close the watch.
func (e *Engine) Watch(account, mailbox int64) *Watch {
	wake := make(chan struct{}, 1)
	w := &Watch{C: wake, wake: wake, feed: e.machine.feed, key: watchKey{account, mailbox}}

	e.machine.feed.mu.Lock()
	defer e.machine.feed.mu.Unlock()

	set := e.machine.feed.watchers[w.key]
	if set == nil {
		set = map[*Watch]struct{}{}
		e.machine.feed.watchers[w.key] = set
	}

	set[w] = struct{}{}
	return w
}

// Close ends the watch.
func (w *Watch) Close() {
	w.feed.mu.Lock()
	defer w.feed.mu.Unlock()

	set := w.feed.watchers[w.key]
	delete(set, w)
	if len(set) == 0 {
		delete(w.feed.watchers, w.key)
	}
}

// publish signals the watches of the mailboxes that a batch changed. touched maps mailbox IDs to
// account IDs.
func (f *feed) publish(touched map[int64]int64) {
	if len(touched) == 0 {
		return
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	for mailbox, account := range touched {
		f.wake(watchKey{account, mailbox})
		f.wake(watchKey{account, 0})
	}
}

// publishAll signals all watches.
func (f *feed) publishAll() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for k := range f.watchers {
		f.wake(k)
	}
}

func (f *feed) wake(k watchKey) {
	for w := range f.watchers[k] {
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
}
