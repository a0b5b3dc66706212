package search

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"trivet/internal/base/concurrent"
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

	cache *concurrent.Map // the bitmap of each *segment; see Once
}

// Once returns a query that evaluates each segment only once, for a search of many mailboxes.
func (q Query) Once() Query {
	q.cache = new(concurrent.Map)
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

// candidates returns the messages of a segment that a search must read. The caller must not change
// the result.
func (q Query) candidates(s *segment) (bitmap, error) {
	if q.cache != nil {
		if found, ok := q.cache.Load(s); ok {
			return found.(bitmap), nil
		}
	}
	found, err := q.matches(s)
	if err != nil {
		return nil, err
	}
	always, err := s.alwaysDocs()
	if len(always) > 0 {
		found = found.or(newBitmap(s.docs))
		err = found.add(always)
	}
	if err == nil && q.cache != nil {
		q.cache.Store(s, found)
	}
	return found, err
}

// matches returns the indexed messages of a segment that the query does not rule out.
func (q Query) matches(s *segment) (bitmap, error) {
	docs, err := q.byNeedle(s)
	if err != nil {
		return nil, err
	}
	for _, part := range q.All {
		if docs.count() == 0 {
			return nil, nil
		}
		found, err := part.matches(s)
		if err != nil {
			return nil, err
		}
		docs = docs.and(found)
	}
	if len(q.Any) == 0 {
		return docs, nil
	}
	found, err := anyOf(q.Any, s)
	return docs.and(found), err
}

func (q Query) byNeedle(s *segment) (docs bitmap, err error) {
	if !q.indexed() {
		return docs.not(s.docs), nil
	}
	if q.Not {
		docs, err = s.knownToHave(q.Field, q.needle())
		return docs.not(s.docs), err
	}
	for _, f := range append([]Field{q.Field}, included[q.Field]...) {
		found, err := s.having(f, q.needle())
		if err != nil {
			return nil, err
		}
		docs = docs.or(found)
	}
	return docs, nil
}

func anyOf(alternatives []Query, s *segment) (docs bitmap, err error) {
	for _, part := range alternatives {
		found, err := part.matches(s)
		if err != nil {
			return nil, err
		}
		docs = docs.or(found)
	}
	return docs, nil
}

// enough is the number of candidates below which reading them is cheaper than more postings.
const enough = 16

// having returns the candidates for a needle by intersecting its trigrams' postings, rarest first.
func (s *segment) having(f Field, needle []byte) (bitmap, error) {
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
	docs := bitmap(nil).not(s.docs)
	for _, l := range lists {
		found, err := s.postings(l.offset, l.size)
		if err != nil {
			return nil, err
		}
		if docs = docs.and(found); docs.count() <= enough {
			break
		}
	}
	return docs, nil
}
