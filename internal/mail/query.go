package mail

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"trivet/internal/mail/filter"
	"trivet/internal/mail/mailindex"
	"trivet/storage"
)

// Query selects, sorts and pages messages or conversations.
type Query struct {
	Mailboxes     []int64       // any that the user may read, also of several accounts
	Filter        filter.Filter // nil: all messages
	Conversations bool          // one row for each thread, instead of each message
	Order         Order
	Offset, Limit int
	// CountUpTo is how many rows a query counts if its filter reads messages, unless Offset+Limit is
	// more. Other queries count all rows.
	CountUpTo int
	// RaiseReturned counts the end of a snooze as an arrival. It applies to conversations that are
	// newest first, without a filter.
	RaiseReturned bool
}

// Page is the result of a [Query].
type Page struct {
	// Rows has the messages of each row that are in the query's mailboxes and match its filter, in
	// the query's order. No row is empty.
	Rows  [][]Ref
	Total int // rows on all pages
	// Partial reports that the search stopped at CountUpTo or at its time limit, so there may be
	// more rows than Total, and more messages in a conversation.
	Partial bool
	// Returned has the times at which snoozes ended, by content id, if RaiseReturned applied.
	Returned map[int64]time.Time
}

// Query returns one page of a list.
func (u *User) Query(ctx context.Context, q Query) (Page, error) {
	q.Mailboxes = slices.Compact(slices.Sorted(slices.Values(q.Mailboxes)))
	switch {
	case q.Offset < 0 || q.Limit < 1 || q.Offset > math.MaxInt-q.Limit:
		return Page{}, newError(storage.KindInvalid,
			"a query needs a positive limit and an offset of at least 0")
	case q.Order < NewestFirst || q.Order > BySubject:
		return Page{}, newError(storage.KindInvalid, "the order of the query is unknown")
	case len(q.Mailboxes) == 0:
		return Page{}, nil
	}
	s, owners := u.service, map[int64]int64{} // by mailbox
	scope, oneOwner := mailindex.Scope{Mailboxes: q.Mailboxes}, true
	for _, id := range q.Mailboxes {
		b, err := u.authorize(ctx, id, MayRead)
		if err != nil {
			return Page{}, err
		}
		owners[id], scope.Account = b.AccountID, cmp.Or(scope.Account, b.AccountID)
		oneOwner = oneOwner && b.AccountID == scope.Account
	}
	switch {
	case s.index == nil || q.Filter != nil || !oneOwner:
	case q.Conversations && q.Order == NewestFirst:
		return s.listConversations(ctx, scope, q)
	case q.Conversations:
		return s.sortConversations(ctx, scope, q)
	case q.Order == NewestFirst:
		return s.listMessages(ctx, scope, q)
	}
	return s.search(ctx, q, owners)
}

// listConversations reads a page of conversations from the index.
func (s *Service) listConversations(
	ctx context.Context, scope mailindex.Scope, q Query,
) (p Page, err error) {
	w := mailindex.Window{Offset: q.Offset, Limit: q.Limit}
	if q.RaiseReturned {
		if w.Raised, err = s.returned(ctx, scope.Account); err != nil {
			return p, err
		}
	}
	page, err := s.index.Conversations(ctx, scope, w)
	p.Total, p.Returned = page.Total, map[int64]time.Time{}
	for _, c := range page.Items {
		p.Rows = append(p.Rows, refsOf(c.Entries...))
	}
	for _, r := range w.Raised {
		p.Returned[r.Message] = r.To
	}
	return p, err
}

// listMessages reads a page of messages from the index.
func (s *Service) listMessages(ctx context.Context, scope mailindex.Scope, q Query) (Page, error) {
	page, err := s.index.Messages(ctx, scope, mailindex.Window{Offset: q.Offset, Limit: q.Limit})
	return Page{Rows: slices.Collect(slices.Chunk(refsOf(page.Items...), 1)), Total: page.Total}, err
}

func refsOf(entries ...mailindex.Entry) []Ref {
	refs := make([]Ref, len(entries))
	for i, e := range entries {
		refs[i] = Ref{e.Mailbox, e.UID}
	}
	return refs
}
