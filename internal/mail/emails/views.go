package emails

import (
	"context"
	"sync"

	"trivet/internal/mail/find"
	"trivet/internal/mail/mailindex"
)

// The views of a node hold up to maxWeight emails, at about 300 bytes each. The view that was used
// last stays whatever its size.
const (
	maxWeight  = 1_000_000
	viewWeight = 20 // of a view itself
)

// Views keeps the latest view of the accounts that were used recently. It is safe for concurrent use.
type Views struct {
	index    *mailindex.Index
	store    find.Store
	rankings rankings

	mu            sync.Mutex
	slots         map[viewKey]*slot
	byUse         sortedMap[uint64, *slot]
	clock         uint64
	weight, limit int
}

type viewKey struct{ user, account int64 }

// slot holds the latest view of one user on one account.
type slot struct {
	key    viewKey
	used   uint64 // guarded by Views.mu, like weight
	weight int

	mu   sync.Mutex
	view *View
}

// NewViews returns an empty cache.
func NewViews(index *mailindex.Index, store find.Store) *Views {
	return &Views{index: index, store: store, slots: map[viewKey]*slot{}, limit: maxWeight,
		byUse: newSortedMap[uint64, *slot]()}
}

// View returns what a user may read of an account now, or [ErrNoAccount] if that is nothing.
func (vs *Views) View(ctx context.Context, user, account int64) (*View, error) {
	return vs.current(ctx, viewKey{user, account}, true)
}

// State is like [View.State], but does not load the account's emails.
func (vs *Views) State(ctx context.Context, user, account int64, of Topic) (string, error) {
	v, err := vs.current(ctx, viewKey{user, account}, false)
	if err != nil {
		return "", err
	}
	return v.State(of), nil
}

func (vs *Views) current(ctx context.Context, key viewKey, withEmails bool) (*View, error) {
	s := vs.use(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	v, err := s.view.advance(ctx, withEmails)
	for err == nil && v.span.Newest == 0 {
		if err = vs.index.StartLog(ctx, key.account); err == nil {
			v, err = s.view.advance(ctx, withEmails)
		}
	}
	if err == nil {
		s.view = v
	}
	vs.weigh(s)
	return v, err
}

func (vs *Views) use(key viewKey) *slot {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	s := vs.slots[key]
	if s == nil {
		s = &slot{key: key, view: &View{views: vs, viewKey: key}}
		vs.slots[key] = s
	}
	vs.byUse.Delete(s.used)
	vs.clock++
	s.used = vs.clock
	vs.byUse.Set(s.used, s)
	return s
}

// weigh records the size of a slot's view, and evicts the least recently used ones.
func (vs *Views) weigh(s *slot) {
	weight := viewWeight + len(s.view.Mailboxes)
	if s.view.catalog != nil {
		weight += s.view.emails.Len()
	}
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if vs.slots[s.key] == s {
		vs.weight, s.weight = vs.weight-s.weight+weight, weight
	}
	for vs.weight > vs.limit && len(vs.slots) > 1 {
		_, oldest, _ := vs.byUse.PopMin()
		delete(vs.slots, oldest.key)
		vs.weight -= oldest.weight
	}
}
