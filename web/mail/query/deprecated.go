package query

import (
	"context"

	"trivet/internal/mail/filter"
	"trivet/internal/mail/find"
	"trivet/storage"
)

// This file keeps released names working. Each method compiles the query again.

func (q Query) matcher() *filter.Matcher { return filter.Compile(q.Filter()) }

// Index returns queries for the search index, which can only rule messages out.
//
// Deprecated: Use [Query.Filter].
func (q Query) Index() map[int]storage.SearchQuery {
	queries := map[int]storage.SearchQuery{}
	for i, query := range q.matcher().Queries() {
		queries[i] = query.Once()
	}
	return queries
}

// Narrowed holds the answers of the index for one mailbox: the ascending UIDs that may satisfy
// each query of [Query.Index], by its key. A query that is missing rules out none.
type Narrowed map[int][]uint32

// Verdict says whether a message matches, does not match, or is still undecided.
type Verdict int

// The verdicts, ordered so that "and" is their minimum and "or" their maximum.
const (
	No Verdict = iota
	Maybe
	Yes
)

// Candidates returns the UIDs that the index leaves of all those in a mailbox.
//
// Deprecated: Use [Query.Filter].
func (q Query) Candidates(all []uint32, n Narrowed) []uint32 {
	return q.matcher().Candidates(all, filter.Narrowed(n))
}

// Glance reports whether an item may match, by the index and by its flags, labels, date and size.
//
// Deprecated: Use [Query.Filter].
func (q Query) Glance(it *storage.Item, n Narrowed) bool {
	var m filter.Message
	find.Describe(&m, it)
	return q.matcher().Decide(&m, filter.NeedMetadata, filter.Narrowed(n)) != filter.No
}

// Message is an item with its envelope, structure and preview, and the way to the rest.
type Message struct {
	*storage.Item
	Open func(ctx context.Context, id int64) (*storage.Body, error)
}

// Match reports whether a message matches. Its text is read only if nothing cheaper decides.
//
// Deprecated: Use [Query.Filter].
func (q Query) Match(ctx context.Context, m Message) (bool, error) {
	return find.Match(ctx, q.matcher(), m.Item, m.Open)
}
