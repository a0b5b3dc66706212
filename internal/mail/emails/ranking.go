package emails

import (
	"context"
	"slices"
	"sort"

	"trivet/internal/base/memory"
)

// ranking holds emails in an order other than by date, in copy-on-write B-trees.
type ranking struct {
	compare func(a, b *row) int
	all     sortedSet[*row]
	heads   sortedSet[*row]           // the first of each thread
	threads sortedMap[string, []*row] // each in order
	bytes   int64
}

func newRanking(orders []Order) *ranking {
	compare := rowOrder(orders)
	less := func(a, b *row) bool { return compare(a, b) < 0 }
	return &ranking{compare: compare, all: newSortedSet(less), heads: newSortedSet(less),
		threads: newSortedMap[string, []*row]()}
}

// without returns a copy that lacks some threads. It must not run twice at a time on one ranking.
func (k *ranking) without(threads []string) *ranking {
	k = &ranking{k.compare, copySet(k.all), copySet(k.heads), copyMap(k.threads), k.bytes}
	for _, id := range threads {
		rows, _ := k.threads.Delete(id)
		for _, r := range rows {
			k.all.Delete(r)
			k.heads.Delete(r)
			k.bytes -= r.size()
		}
	}
	return k
}

// add adds emails of threads that the ranking does not have.
func (k *ranking) add(ctx context.Context, v *View, emails []*Email, orders []Order) error {
	if err := memory.Reserve(ctx, int64(len(emails)*(rowBytes+2*keyBytes*len(orders)))); err != nil {
		return err
	}
	rows, err := v.rows(ctx, emails, orders)
	if err != nil {
		return err
	}
	slices.SortFunc(rows, k.compare)
	for _, r := range rows {
		thread := v.Email(r.id).Thread
		earlier, _ := k.threads.Get(thread)
		if earlier == nil {
			k.heads.Load(r)
		}
		k.all.Load(r)
		k.threads.Set(thread, append(earlier, r))
		k.bytes += r.size()
	}
	return nil
}

// ranked is the sequence of one of a ranking's trees.
type ranked struct {
	*ranking
	tree sortedSet[*row]
	view *View
}

func (s ranked) size() int { return s.tree.Len() }

func (s ranked) at(position int) *Email {
	r, _ := s.tree.GetAt(position)
	return s.view.Email(r.id)
}

func (s ranked) find(e *Email) (int, bool) {
	rows, _ := s.threads.Get(e.Thread)
	n := slices.IndexFunc(rows, func(r *row) bool { return r.id == e.ID })
	if n < 0 {
		return 0, false
	}
	return sort.Find(s.size(), func(i int) int {
		r, _ := s.tree.GetAt(i)
		return s.compare(rows[n], r)
	})
}
