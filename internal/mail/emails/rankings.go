package emails

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// The limits of a node's rankings. The one that was used last stays whatever its size.
const (
	maxRankings     = 1000
	maxRankingBytes = 64 << 20
)

// rankings keeps the rankings of whole mailboxes that were used recently.
type rankings struct {
	mu    sync.Mutex
	slots []*rankingSlot // least recently used first
}

type rankingKey struct {
	viewKey
	tag     string
	mailbox int64
	orders  string
}

// rankingSlot holds the latest ranking with a key.
type rankingSlot struct {
	key   rankingKey
	bytes atomic.Int64

	mu      sync.Mutex
	ranking *ranking // nil at first
	entry   int64    // of the change log
}

// rank returns the emails of a mailbox in an order. It ranks only the threads that have changed since
// the same order was last asked for.
func (v *View) rank(ctx context.Context, mailbox int64, orders []Order) (*ranking, error) {
	key := rankingKey{viewKey: v.viewKey, tag: v.tag, mailbox: mailbox}
	topic := Threads
	for _, o := range orders {
		key.orders += fmt.Sprintf("%q%t", o.name, o.Descending)
		if o.depends >= onKeywords {
			topic = Emails
		}
	}
	s := v.views.rankings.use(key)
	defer v.views.rankings.evict()
	s.mu.Lock()
	defer s.mu.Unlock()
	k, missing, err := s.unchanged(ctx, v, topic)
	if errors.Is(err, ErrCannotCalculate) {
		k, missing = newRanking(orders), v.list(mailbox).emails.Items()
	} else if err != nil {
		return nil, err
	}
	if err := k.add(ctx, v, missing, orders); err != nil {
		return nil, err
	}
	s.ranking = k
	s.entry = v.entry(topic)
	s.bytes.Store(k.bytes)
	return k, nil
}

// unchanged returns the part of the slot's ranking that holds for a view, and the emails that it lacks.
func (s *rankingSlot) unchanged(ctx context.Context, v *View, of Topic) (_ *ranking, missing []*Email, _ error) {
	if s.ranking == nil || s.entry > v.entry(of) {
		return nil, nil, ErrCannotCalculate
	}
	changes, err := v.history(ctx, of, s.entry)
	if err != nil {
		return nil, nil, err
	}
	threads := map[string]bool{}
	for _, c := range changes {
		threads[c.Thread] = true
	}
	for id := range threads {
		for _, e := range v.Thread(id) {
			if s.key.mailbox == everywhere || e.in(s.key.mailbox) {
				missing = append(missing, e)
			}
		}
	}
	return s.ranking.without(slices.Collect(maps.Keys(threads))), missing, nil
}

func (c *rankings) use(key rankingKey) *rankingSlot {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &rankingSlot{key: key}
	if i := slices.IndexFunc(c.slots, func(s *rankingSlot) bool { return s.key == key }); i >= 0 {
		s = c.slots[i]
		c.slots = slices.Delete(c.slots, i, i+1)
	}
	c.slots = append(c.slots, s)
	return s
}

func (c *rankings) evict() {
	c.mu.Lock()
	defer c.mu.Unlock()
	var total int64
	for i, s := range slices.Backward(c.slots) {
		total += s.bytes.Load()
		if count := len(c.slots) - i; count > maxRankings || count > 1 && total > maxRankingBytes {
			c.slots = slices.Delete(c.slots, 0, i+1)
			return
		}
	}
}
