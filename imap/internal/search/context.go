package search

import (
	"cmp"
	"slices"
	"strings"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/storage"
)

// Bounds of the searches that one session keeps up to date.
const (
	maxContexts     = 16
	maxContextBytes = 16 << 20 // memory limit for the results of a session's search contexts
)

// searchContext is a search whose results are kept up to date (RFC 5267 section 4.3). Only changed
// messages are re-evaluated.
type searchContext struct {
	tag   string
	uid   bool
	query *searching
	found []hit // in the requested order
}

// hit is a matching message. Its position is stable because sort keys are immutable.
type hit struct {
	uid uint32
	key string // sort key; empty for SEARCH, whose results are in mailbox order
}

// hitBytes is the size of a hit without its key.
const hitBytes = 24

func compareHits(a, b hit) int {
	return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.uid, b.uid))
}

// placed is a run of messages added or removed at a 1-based position in the results.
type placed struct {
	at   int
	uids []uint32
}

// keepsContext reports whether the search with a tag is kept up to date.
func (s *Searcher) keepsContext(tag string) bool {
	return slices.ContainsFunc(s.contexts, func(x *searchContext) bool { return x.tag == tag })
}

// keepContext starts updating a search, or tells the client that it cannot.
func (s *Searcher) keepContext(c *command.Call, q *searching, found result) {
	v := s.View
	x := &searchContext{tag: c.Tag, uid: c.UID, query: q, found: make([]hit, len(found.numbers))}
	for i, n := range found.numbers {
		x.found[i].uid = v.UIDs[n-1]
		if len(q.order) > 0 {
			x.found[i].key = found.keys[i]
		}
	}
	size := x.size()
	for _, other := range s.contexts {
		size += other.size()
	}
	if len(s.contexts) >= maxContexts || size > maxContextBytes {
		s.noUpdate(x, "Too many search updates are active; end some with CANCELUPDATE")
		return
	}
	s.contexts = append(s.contexts, x)
}

// size returns the approximate memory used by the results.
func (x *searchContext) size() int {
	n := len(x.found) * hitBytes
	for i := range x.found {
		n += len(x.found[i].key)
	}
	return n
}

func (s *Searcher) noUpdate(x *searchContext, why string) {
	s.W.Raw("* NO [NOUPDATE ")
	s.W.String(x.tag)
	s.W.Raw("] " + why + "\r\n")
}

// CancelUpdate answers CANCELUPDATE (RFC 5267 section 4.3.5).
func (s *Searcher) CancelUpdate(c *command.Call) error {
	var tags []string
	for c.SP() {
		tags = append(tags, c.String())
		if c.AtEnd() {
			break
		}
	}
	if err := c.End(); err != nil {
		return err
	}
	s.contexts = slices.DeleteFunc(s.contexts, func(x *searchContext) bool { return slices.Contains(tags, x.tag) })
	return nil
}

// addition holds new matches, to be reported once the client knows the messages.
type addition struct {
	context *searchContext
	added   []hit
}

// HasContexts reports whether any search is kept up to date.
func (s *Searcher) HasContexts() bool { return len(s.contexts) > 0 }

// UpdateContexts reports messages that no longer match an updating search. It runs before the
// EXPUNGE responses, while the client's sequence numbers are valid, and saves new matches for
// [Searcher.AnnounceAdditions]. A search that cannot be updated is ended, and the client is told.
func (s *Searcher) UpdateContexts(changed, gone []uint32) {
	s.contexts = slices.DeleteFunc(s.contexts, func(x *searchContext) bool {
		added, removed, err := s.reconsider(x, changed)
		if err != nil {
			s.Log.Warn("imap search context", "error", err)
			s.noUpdate(x, "The search cannot be kept up to date any more")
			return true
		}
		if removed = append(removed, gone...); len(removed) > 0 {
			s.contextUpdate(x, "REMOVEFROM", x.remove(removed))
		}
		if len(added) > 0 {
			s.additions = append(s.additions, addition{x, added})
		}
		return false
	})
}

// AnnounceAdditions reports new matches, after the EXISTS response for their messages.
func (s *Searcher) AnnounceAdditions() {
	for _, a := range s.additions {
		s.contextUpdate(a.context, "ADDTO", a.context.add(a.added))
	}
	s.additions = nil
}

// DropContexts ends the searches that are kept up to date, when their mailbox is deselected.
func (s *Searcher) DropContexts() { s.contexts = nil }

// reconsider re-evaluates a search on changed messages.
func (s *Searcher) reconsider(x *searchContext, changed []uint32) (
	added []hit, removed []uint32, err error,
) {
	v := s.View
	var numbers []uint32
	for _, uid := range changed {
		if n := v.Sequence(uid); n != 0 {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	ranges := wire.Compact(slices.Compact(numbers))
	fields := x.query.program.fields | sortFields(x.query.order)
	err = s.EachOf(v, ranges, fields, func(n uint32, it *storage.Item) error {
		matches, err := x.query.program.matches(s.Ctx, v, it)
		h := hit{it.UID, sortKeyOf(it, x.query.order)}
		_, in := slices.BinarySearchFunc(x.found, h, compareHits)
		switch {
		case err != nil || matches == in:
		case matches:
			added = append(added, h)
		default:
			removed = append(removed, it.UID)
		}
		return err
	})
	return added, removed, err
}

// remove deletes messages from the results and returns their former positions.
func (x *searchContext) remove(uids []uint32) (from []placed) {
	slices.Sort(uids)
	kept := x.found[:0]
	for _, h := range x.found {
		if _, goes := slices.BinarySearch(uids, h.uid); goes {
			at := len(kept) + 1
			if n := len(from); n == 0 || from[n-1].at != at {
				from = append(from, placed{at: at})
			}
			from[len(from)-1].uids = append(from[len(from)-1].uids, h.uid)
			continue
		}
		kept = append(kept, h)
	}
	x.found = kept
	return from
}

// add inserts hits into the results and returns their positions.
func (x *searchContext) add(hits []hit) (to []placed) {
	slices.SortFunc(hits, compareHits)
	merged := make([]hit, 0, len(x.found)+len(hits))
	for _, h := range hits {
		i, _ := slices.BinarySearchFunc(x.found, h, compareHits)
		merged, x.found = append(merged, x.found[:i]...), x.found[i:]
		merged = append(merged, h)
		at := len(merged)
		if n := len(to); n == 0 || to[n-1].at+len(to[n-1].uids) != at {
			to = append(to, placed{at: at})
		}
		to[len(to)-1].uids = append(to[len(to)-1].uids, h.uid)
	}
	x.found = append(merged, x.found...)
	return to
}

// contextUpdate writes ADDTO or REMOVEFROM. Results in the order of the mailbox have position 0
// (RFC 5267 section 4.3.3).
func (s *Searcher) contextUpdate(x *searchContext, what string, changes []placed) {
	if len(changes) == 0 {
		return
	}
	s.W.Raw("* ESEARCH (TAG ")
	s.W.String(x.tag)
	s.W.Byte(')')
	if x.uid {
		s.W.Raw(" UID")
	}
	s.W.Raw(" " + what + " (")
	if len(x.query.order) == 0 {
		all := placed{}
		for _, c := range changes {
			all.uids = append(all.uids, c.uids...)
		}
		changes = []placed{all}
	}
	for i, c := range changes {
		if i > 0 {
			s.W.SP()
		}
		s.W.Number(int64(c.at))
		s.W.SP()
		if !x.uid {
			for j, uid := range c.uids {
				c.uids[j] = s.View.Sequence(uid)
			}
		}
		s.W.Ranges(wire.Compact(c.uids))
	}
	s.W.Raw(")\r\n")
}
