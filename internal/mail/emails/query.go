package emails

import (
	"cmp"
	"context"
	"slices"
	"sort"

	"trivet/internal/mail/filter"
)

// Query selects and sorts emails. Those that Orders does not tell apart are newest first.
type Query struct {
	Condition Condition
	Orders    []Order
	Collapse  bool // keep only the first email of each thread
}

// sequence is a list of emails in the order of a query.
type sequence interface {
	size() int
	at(position int) *Email
	find(*Email) (position int, found bool)
}

// byDate is a sequence that a catalog maintains.
type byDate struct {
	tree       sortedSet[*Email]
	descending bool
}

func (s byDate) size() int { return s.tree.Len() }

func (s byDate) at(position int) *Email {
	if s.descending {
		position = s.size() - 1 - position
	}
	e, _ := s.tree.GetAt(position)
	return e
}

func (s byDate) find(e *Email) (int, bool) {
	return sort.Find(s.size(), func(i int) int {
		if s.descending {
			return oldestFirst(s.at(i), e)
		}
		return oldestFirst(e, s.at(i))
	})
}

// Results are the results of a query, which are computed only as far as they are asked for. They
// serve one goroutine.
type Results struct {
	*matcher
	query      Query
	depends    dependence
	candidates sequence
	exact      sequence // the results, if they need no scan

	scanned int   // candidates
	found   []int // the positions of the results among them
	threads map[string]bool
}

// Query starts a query.
func (v *View) Query(ctx context.Context, q Query) (_ *Results, err error) {
	r := &Results{query: q, depends: q.Condition.depends, threads: map[string]bool{}}
	if r.matcher, err = v.newMatcher(ctx, q.Condition); err != nil {
		return nil, err
	}
	l := v.list(q.Condition.mailbox)
	if slices.ContainsFunc(q.Orders, func(o Order) bool { return !o.byDate() }) {
		return r, r.sortCandidates(ctx, l)
	}
	descending := len(q.Orders) == 0 || q.Orders[0].Descending
	r.candidates = byDate{l.emails, descending}
	switch {
	case q.Condition.partial:
	case !q.Collapse:
		r.exact = r.candidates
	case descending:
		r.exact = byDate{l.heads, true}
	}
	return r, nil
}

func (r *Results) sortCandidates(ctx context.Context, l *list) error {
	for _, o := range r.query.Orders {
		r.depends = max(r.depends, o.depends)
	}
	k, err := r.rank(ctx, l)
	if err != nil {
		return err
	}
	r.candidates = ranked{k, k.all, r.view}
	switch {
	case r.query.Condition.partial:
	case r.query.Collapse:
		r.exact = ranked{k, k.heads, r.view}
	default:
		r.exact = r.candidates
	}
	return nil
}

// fewHits is the number of candidates up to which a search sorts them instead of its whole mailbox.
const fewHits = 1000

func (r *Results) rank(ctx context.Context, l *list) (*ranking, error) {
	orders := append(slices.Clip(r.query.Orders), Order{Descending: true})
	if len(r.narrowed) == 0 {
		return r.view.rank(ctx, r.query.Condition.mailbox, orders)
	}
	var hits []*Email
	for e := range l.emails.Scan {
		if ctx.Err() == nil && r.decide(e) != filter.No {
			hits = append(hits, e)
		}
		if len(hits) > fewHits {
			return r.view.rank(ctx, r.query.Condition.mailbox, orders)
		}
	}
	k := newRanking(orders)
	return k, cmp.Or(ctx.Err(), k.add(ctx, r.view, hits, orders))
}

// scan tests further candidates while more returns true.
func (r *Results) scan(ctx context.Context, more func() bool) error {
	for ; r.scanned < r.candidates.size() && more(); r.scanned++ {
		e := r.candidates.at(r.scanned)
		if r.threads[e.Thread] {
			continue
		}
		matches, err := r.matches(ctx, e)
		if err != nil {
			return err
		}
		if matches {
			r.found = append(r.found, r.scanned)
		}
		if matches && r.query.Collapse {
			r.threads[e.Thread] = true
		}
	}
	return nil
}

// Total returns the number of results.
func (r *Results) Total(ctx context.Context) (int, error) {
	switch c := r.query.Condition; {
	case c.partial:
		err := r.scan(ctx, func() bool { return true })
		return len(r.found), err
	case r.query.Collapse:
		return r.view.Counts(c.mailbox).Threads, nil
	}
	return r.candidates.size(), nil
}

// Window returns up to limit results from an index on.
func (r *Results) Window(ctx context.Context, index, limit int) (emails []*Email, _ error) {
	if r.exact != nil {
		for i := index; i < min(index+limit, r.exact.size()); i++ {
			emails = append(emails, r.exact.at(i))
		}
		return emails, nil
	}
	err := r.scan(ctx, func() bool { return len(r.found) < index+limit })
	for i := index; i < min(index+limit, len(r.found)); i++ {
		emails = append(emails, r.candidates.at(r.found[i]))
	}
	return emails, err
}

// Index returns the index of an email among the results, if it is one.
func (r *Results) Index(ctx context.Context, id int64) (index int, found bool, err error) {
	e := r.view.Email(id)
	switch {
	case e == nil || r.decide(e) == filter.No:
	case r.exact != nil:
		index, found = r.exact.find(e)
	default:
		position, _ := r.candidates.find(e)
		err = r.scan(ctx, func() bool { return r.scanned <= position })
		index, found = slices.BinarySearch(r.found, position)
	}
	return index, found, err
}
