package search

import (
	"cmp"
	"slices"
	"sync"
	"unicode/utf8"

	"trivet/storage/message"
)

// Query matches messages that satisfy all of All, one of Any, and contain Needle in Field. The
// empty Query matches every message.
type Query struct {
	Field  Field
	Needle string // folded
	All    []Query
	Any    []Query
	Not    bool // the field must lack Needle, with and without diacritics

	answer *answer
}

type answer struct {
	once sync.Once
	ids  []int64
	mark int64
	err  error
}

// Once returns a query that keeps its first answer, for a search of many mailboxes.
func (q Query) Once() Query {
	q.answer = new(answer)
	return q
}

// needle returns Needle without diacritics, as the index stores text.
func (q Query) needle() []byte { return message.Unaccent([]byte(q.Needle)) }

// indexed reports whether the index can narrow a search for the needle.
func (q Query) indexed() bool {
	n := len(q.needle())
	return n >= trigram && !q.Not || n > 0 && q.Field.leaf() && utf8.ValidString(q.Needle)
}

// Narrows reports whether the query rules out anything. In [Text] and [Addresses], negations and
// needles of less than three bytes do not.
func (q Query) Narrows() bool {
	if q.indexed() || slices.ContainsFunc(q.All, Query.Narrows) {
		return true
	}
	return len(q.Any) > 0 && !slices.ContainsFunc(q.Any, func(alternative Query) bool { return !alternative.Narrows() })
}

// matches returns the local numbers of a segment's candidate messages. all is true if the query
// excludes none.
func (q Query) matches(s *segment) (docs []uint32, all bool, err error) {
	all = true
	narrow := func(found []uint32) {
		if all {
			docs, all = found, false
		} else {
			docs = intersect(docs, found)
		}
	}
	if q.indexed() {
		found, err := q.byNeedle(s)
		if err != nil {
			return nil, false, err
		}
		narrow(found)
	}
	for _, part := range q.All {
		if !all && len(docs) == 0 {
			break
		}
		found, every, err := part.matches(s)
		if err != nil {
			return nil, false, err
		}
		if !every {
			narrow(found)
		}
	}
	if len(q.Any) > 0 {
		found, every, err := anyOf(q.Any, s)
		if err != nil {
			return nil, false, err
		}
		if !every {
			narrow(found)
		}
	}
	return docs, all, nil
}

func (q Query) byNeedle(s *segment) (docs []uint32, err error) {
	if q.Not {
		return s.lacking(q.Field, q.needle())
	}
	for _, f := range append([]Field{q.Field}, included[q.Field]...) {
		found, err := s.having(f, q.needle())
		if err != nil {
			return nil, err
		}
		docs = union(docs, found)
	}
	return docs, nil
}

func anyOf(alternatives []Query, s *segment) (docs []uint32, all bool, err error) {
	for _, part := range alternatives {
		found, every, err := part.matches(s)
		if err != nil || every {
			return nil, every, err
		}
		docs = union(docs, found)
	}
	return docs, false, nil
}

// enough is the number of candidates below which reading them is cheaper than more postings.
const enough = 16

// having returns the candidates for a needle by intersecting its trigrams' postings, rarest first.
func (s *segment) having(f Field, needle []byte) ([]uint32, error) {
	type list struct{ offset, size int64 }
	keys := keysOf(f, needle)
	slices.Sort(keys)
	keys = slices.Compact(keys)
	lists := make([]list, 0, len(keys))
	for _, k := range keys {
		offset, size, err := s.find(k)
		if err != nil || size == 0 {
			return nil, err
		}
		lists = append(lists, list{offset, size})
	}
	slices.SortFunc(lists, func(a, b list) int { return cmp.Compare(a.size, b.size) })
	var docs, other []uint32
	var err error
	for i, l := range lists {
		if i == 0 {
			if docs, err = s.postings(nil, l.offset, l.size); err != nil {
				return nil, err
			}
			continue
		}
		if len(docs) <= enough {
			break
		}
		if other, err = s.postings(other[:0], l.offset, l.size); err != nil {
			return nil, err
		}
		docs = intersect(docs, other)
	}
	return docs, nil
}

// intersect returns the intersection of two ascending lists, reusing a.
func intersect(a, b []uint32) []uint32 {
	out, j := a[:0], 0
	for _, v := range a {
		for j < len(b) && b[j] < v {
			j++
		}
		if j < len(b) && b[j] == v {
			out = append(out, v)
		}
	}
	return out
}

// union merges two ascending lists.
func union(a, b []uint32) []uint32 {
	out := make([]uint32, 0, len(a)+len(b))
	for _, v := range a {
		for len(b) > 0 && b[0] <= v {
			out, b = append(out, b[0]), b[1:]
		}
		out = append(out, v)
	}
	return slices.Compact(append(out, b...))
}
