package imap

import (
	"cmp"
	"slices"
	"strings"

	"trivet/imap/wire"
	"trivet/storage"
)

// Bounds of the searches that one session keeps up to date.
const (
	maxContexts      = 16
	maxContextOctets = 16 << 20 // of memory for what all of them have found
)

// searchContext is a search that is kept up to date (RFC 5267 section 4.3): what of a change
// matters to it is looked at message by message, as the changes come.
type searchContext struct {
	tag   string
	uid   bool
	query *searching
	found []hit // in the requested order
}

// hit is a message that a search has found. It never changes its place: what messages are sorted by
// stays as it is.
type hit struct {
	uid uint32
	key string // what SORT compares; empty for SEARCH, whose order is that of the mailbox
}

// hitOctets is what a hit takes of memory besides its key.
const hitOctets = 24

func compareHits(a, b hit) int {
	return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.uid, b.uid))
}

// placed are messages that come or go together at a place of the results, counted from 1.
type placed struct {
	at   int
	uids []uint32
}

// keepsContext reports whether the search with a tag is kept up to date.
func (v *view) keepsContext(tag string) bool {
	return slices.ContainsFunc(v.contexts, func(x *searchContext) bool { return x.tag == tag })
}

// keepContext begins to keep the search up to date, or says that it is not done.
func (s searcher) keepContext(c *call, q *searching, found result) {
	v := s.view
	x := &searchContext{tag: c.tag, uid: c.uid, query: q, found: make([]hit, len(found.numbers))}
	for i, n := range found.numbers {
		x.found[i].uid = v.uids[n-1]
		if len(q.order) > 0 {
			x.found[i].key = found.keys[i]
		}
	}
	octets := x.octets()
	for _, other := range v.contexts {
		octets += other.octets()
	}
	if len(v.contexts) >= maxContexts || octets > maxContextOctets {
		s.noUpdate(x, "Too much is kept up to date; cancel some by CANCELUPDATE")
		return
	}
	v.contexts = append(v.contexts, x)
}

// octets is about what the results take of memory.
func (x *searchContext) octets() int {
	n := len(x.found) * hitOctets
	for i := range x.found {
		n += len(x.found[i].key)
	}
	return n
}

func (s searcher) noUpdate(x *searchContext, why string) {
	s.w.Raw("* NO [NOUPDATE ")
	s.w.String(x.tag)
	s.w.Raw("] " + why + "\r\n")
}

// cancelUpdate answers CANCELUPDATE (RFC 5267 section 4.3.5).
func (s searcher) cancelUpdate(c *call) error {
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
	s.view.contexts = slices.DeleteFunc(s.view.contexts, func(x *searchContext) bool { return slices.Contains(tags, x.tag) })
	return nil
}

// arrival is what is to be told of a search once the client knows the messages.
type arrival struct {
	context *searchContext
	added   []hit
}

// updateContexts tells what changes took from the searches that are kept up to date, ahead of the
// EXPUNGE responses, so that sequence numbers in it are as the client knows them, and returns what
// they added. A search that cannot be looked after ends, and the client hears of it.
func (s searcher) updateContexts(changed, gone []uint32) (arrivals []arrival) {
	s.view.contexts = slices.DeleteFunc(s.view.contexts, func(x *searchContext) bool {
		added, removed, err := s.reconsider(x, changed)
		if err != nil {
			s.log.Warn("imap search context", "error", err)
			s.noUpdate(x, "The search cannot be kept up to date any more")
			return true
		}
		if removed = append(removed, gone...); len(removed) > 0 {
			s.contextUpdate(x, "REMOVEFROM", x.remove(removed))
		}
		if len(added) > 0 {
			arrivals = append(arrivals, arrival{x, added})
		}
		return false
	})
	return arrivals
}

// addToContexts tells what came to searches, behind the EXISTS of the messages.
func (s searcher) addToContexts(arrivals []arrival) {
	for _, a := range arrivals {
		s.contextUpdate(a.context, "ADDTO", a.context.add(a.added))
	}
}

// reconsider looks at changed messages again.
func (s searcher) reconsider(x *searchContext, changed []uint32) (
	added []hit, removed []uint32, err error,
) {
	v := s.view
	var numbers []uint32
	for _, uid := range changed {
		if n := v.sequence(uid); n != 0 {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	ranges := wire.Compact(slices.Compact(numbers))
	fields := x.query.program.fields | sortFields(x.query.order)
	err = s.eachOf(v, ranges, fields, func(n uint32, it *storage.Item) error {
		matches, err := x.query.program.matches(s.server.ctx, v, it)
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

// remove takes messages out of the results, those of them that are in it, and returns from where.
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

// add puts messages into the results and returns where to.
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
func (s searcher) contextUpdate(x *searchContext, what string, changes []placed) {
	if len(changes) == 0 {
		return
	}
	s.w.Raw("* ESEARCH (TAG ")
	s.w.String(x.tag)
	s.w.Byte(')')
	if x.uid {
		s.w.Raw(" UID")
	}
	s.w.Raw(" " + what + " (")
	if len(x.query.order) == 0 {
		all := placed{}
		for _, c := range changes {
			all.uids = append(all.uids, c.uids...)
		}
		changes = []placed{all}
	}
	for i, c := range changes {
		if i > 0 {
			s.w.SP()
		}
		s.w.Number(int64(c.at))
		s.w.SP()
		if !x.uid {
			for j, uid := range c.uids {
				c.uids[j] = s.view.sequence(uid)
			}
		}
		s.w.Ranges(wire.Compact(c.uids))
	}
	s.w.Raw(")\r\n")
}
