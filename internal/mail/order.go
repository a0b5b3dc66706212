package mail

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/imap/thread"
	"trivet/internal/mail/filter"
	"trivet/internal/mail/find"
	"trivet/internal/mail/mailindex"
	"trivet/storage"
	"trivet/storage/message"
)

// Order is the order of a query's rows. A conversation stands where its first message in that
// order would. Messages that an order does not tell apart are newest first.
type Order int

// The orders.
const (
	NewestFirst Order = iota // by the date received
	OldestFirst
	UnreadFirst
	LargestFirst
	BySender    // by the name in From, or else the address
	ByRecipient // likewise, for the first recipient
	BySubject   // without "Re:" and similar prefixes
)

// textKeys has the sort key for each order that reads envelopes.
var textKeys = map[Order]func(*message.Envelope) string{
	BySender:    func(e *message.Envelope) string { return FirstName(e.From) },
	ByRecipient: func(e *message.Envelope) string { return FirstName(slices.Concat(e.To, e.Cc)) },
	BySubject:   func(e *message.Envelope) string { return thread.BaseSubject(e.Subject) },
}

// FirstName returns the name of the first address in a list, or else that address.
func FirstName(list []message.Address) string {
	for _, a := range list {
		if a.Kind == message.Mailbox {
			return cmp.Or(strings.Trim(message.DecodeHeader(a.Name), ` "'`), a.Addr())
		}
	}
	return ""
}

// sortConversations returns a page of conversations in an order that the index does not have. It
// sorts all messages, but looks up only the threads up to the end of the page.
func (s *Service) sortConversations(ctx context.Context, scope mailindex.Scope, q Query) (Page, error) {
	hits, err := s.sortedCandidates(ctx, find.New(s.store, filter.And{}), q)
	if err != nil {
		return Page{}, err
	}
	sorted := refsOfHits(hits)
	ids, err := s.firstThreads(ctx, sorted, q.Offset+q.Limit)
	if err != nil {
		return Page{}, err
	}
	threads, err := s.index.Threads(ctx, scope, ids[min(len(ids), q.Offset):]...)
	if err != nil {
		return Page{}, err
	}
	rows, rowOf := make([][]Ref, len(threads)), map[Ref]int{}
	for i, t := range threads {
		for _, ref := range refsOf(t.Entries...) {
			rowOf[ref] = i
		}
	}
	for _, ref := range sorted {
		if i, onPage := rowOf[ref]; onPage {
			rows[i] = append(rows[i], ref)
		}
	}
	all, err := s.index.Conversations(ctx, scope, mailindex.Window{})
	rows = slices.DeleteFunc(rows, func(row []Ref) bool { return len(row) == 0 }) // moved meanwhile
	return Page{Rows: rows, Total: all.Total}, err
}

// firstThreads returns the ids of the first n threads that some messages belong to.
func (s *Service) firstThreads(ctx context.Context, refs []Ref, n int) (first []string, _ error) {
	seen := map[string]bool{"": true}
	for batch := range slices.Chunk(refs, matchBatch) {
		ids, err := s.threadIDs(ctx, batch)
		if err != nil {
			return nil, err
		}
		for _, ref := range batch {
			if id := ids[ref]; !seen[id] {
				seen[id], first = true, append(first, id)
			}
		}
		if len(first) >= n {
			return first[:n], nil
		}
	}
	return first, nil
}

// sortHits sorts hits in place.
func (s *Service) sortHits(ctx context.Context, hits []find.Hit, order Order) error {
	slices.SortFunc(hits, func(a, b find.Hit) int {
		return cmp.Or(cmp.Compare(b.Received, a.Received), cmp.Compare(b.MessageID, a.MessageID),
			cmp.Compare(b.UID, a.UID), cmp.Compare(b.Mailbox, a.Mailbox))
	})
	switch order {
	case NewestFirst:
	case OldestFirst:
		slices.Reverse(hits)
	case UnreadFirst:
		sortBy(hits, func(h find.Hit) storage.Flags { return h.Flags & storage.FlagSeen })
	case LargestFirst:
		sortBy(hits, func(h find.Hit) int64 { return -h.Size })
	default:
		return s.sortByText(ctx, hits, textKeys[order])
	}
	return nil
}

func sortBy[K cmp.Ordered](hits []find.Hit, key func(find.Hit) K) {
	slices.SortStableFunc(hits, func(a, b find.Hit) int { return cmp.Compare(key(a), key(b)) })
}

func (s *Service) sortByText(
	ctx context.Context, hits []find.Hit, key func(*message.Envelope) string,
) error {
	const maxKey = 64 // bytes
	keys := make(map[int64]string, len(hits))
	for _, selection := range Group(refsOfHits(hits)) {
		if err := s.scan(ctx, selection, storage.FieldEnvelope, func(m Message) error {
			folded := message.Unaccent(message.AppendFolded(nil, []byte(key(m.ParseEnvelope()))))
			keys[m.MessageID] = string(folded[:min(len(folded), maxKey)])
			return nil
		}); err != nil {
			return err
		}
	}
	sortBy(hits, func(h find.Hit) string { return keys[h.MessageID] })
	return nil
}
