package mail

import (
	"cmp"
	"context"
	"math"
	"slices"

	"trivet/internal/mail/filter"
	"trivet/internal/mailindex"
	"trivet/storage"
)

// Order is the order of a query's rows. A conversation stands where its first message in that
// order would.
type Order int

// The orders.
const (
	NewestFirst Order = iota // by the date received
	OldestFirst
	// LastFiledFirst is by descending UID, so a message that is moved in comes first. It needs
	// exactly one mailbox.
	LastFiledFirst
)

// Query selects, sorts and pages messages or conversations.
type Query struct {
	Mailboxes     []int64       // any that the user may read, also of several accounts
	Filter        filter.Filter // nil: all messages
	Conversations bool          // one row for each thread, instead of each message
	Order         Order
	Offset, Limit int
	// CountUpTo is how many rows a query with a filter counts, if that is more than Offset+Limit.
	// Counting may read messages.
	CountUpTo int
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
}

// Query returns one page of a list.
func (u *User) Query(ctx context.Context, q Query) (Page, error) {
	q.Mailboxes = slices.Compact(slices.Sorted(slices.Values(q.Mailboxes)))
	switch {
	case q.Offset < 0 || q.Limit < 1 || q.Offset > math.MaxInt-q.Limit:
		return Page{}, newError(storage.KindInvalid,
			"a query needs a positive limit and an offset of at least 0")
	case q.Order == LastFiledFirst && len(q.Mailboxes) != 1:
		return Page{}, newError(storage.KindInvalid,
			"only a single mailbox can be sorted in the order of filing")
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
	switch indexed := s.index != nil && q.Filter == nil && oneOwner; {
	case indexed && q.Order == NewestFirst:
		return s.listByDate(ctx, scope, q)
	case indexed && q.Order == LastFiledFirst && q.Conversations:
		return s.listByFiling(ctx, scope, q)
	}
	return s.search(ctx, q, owners)
}

// listByDate reads a page from the index.
func (s *Service) listByDate(ctx context.Context, scope mailindex.Scope, q Query) (Page, error) {
	w := mailindex.Window{Offset: q.Offset, Limit: q.Limit}
	var rows [][]Ref
	if q.Conversations {
		page, err := s.index.Conversations(ctx, scope, w)
		for _, c := range page.Items {
			rows = append(rows, refsOf(c.Entries...))
		}
		return Page{Rows: rows, Total: page.Total}, err
	}
	page, err := s.index.Messages(ctx, scope, w)
	for _, e := range page.Items {
		rows = append(rows, refsOf(e))
	}
	return Page{Rows: rows, Total: page.Total}, err
}

// listByFiling reads a page of one mailbox's conversations from the index.
func (s *Service) listByFiling(ctx context.Context, scope mailindex.Scope, q Query) (Page, error) {
	threads, total, err := s.index.LastFiled(ctx, scope.Account, scope.Mailboxes[0], q.Offset, q.Limit)
	rows := make([][]Ref, len(threads))
	for i, t := range threads {
		rows[i] = refsOf(t.Entries...)
		slices.SortFunc(rows[i], func(a, b Ref) int { return cmp.Compare(b.UID, a.UID) })
	}
	return Page{Rows: rows, Total: total}, err
}

func refsOf(entries ...mailindex.Entry) []Ref {
	refs := make([]Ref, len(entries))
	for i, e := range entries {
		refs[i] = Ref{e.Mailbox, e.UID}
	}
	return refs
}
