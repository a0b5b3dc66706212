package sql

import (
	"context"
	"slices"
	"time"

	"trivet/internal/storage/summary"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// maxSummaryBytes limits a node's summaries, which take 40 bytes for each message.
const maxSummaryBytes = 64 << 20

// The columns of the view message that a summary has.
var (
	flagColumns       = []string{"seen", "answered", "flagged", "draft", "deleted"}
	summarisedColumns = append([]string{"account", "mailbox_id", "mailbox", "uid", "id", "received",
		"size", "from_name", "from_address"}, flagColumns...)
)

// summaryNeeds returns what a query needs of summaries, or nil if they cannot answer it.
func (q viewQuery) summaryNeeds() *summary.Needs {
	switch kind, _ := q.text("kind"); {
	case q.view == "message" && q.needsOnly(summarisedColumns):
		return &summary.Needs{Author: q.needs("from_name", "from_address"), Flags: q.needs(flagColumns...)}
	case q.view == "recipient" && kind == "from":
		return &summary.Needs{Author: true}
	}
	return nil
}

// denseWindow is the number of UIDs among which a page of candidates makes summaries worthwhile.
const denseWindow = 4 * viewPage

// leadingSpan returns a range that covers the first ranges, and reports whether they fill enough of it.
func leadingSpan(ranges []mailbox.Range) (span mailbox.Range, dense bool) {
	span = ranges[0]
	var uids int64
	for _, r := range ranges {
		if r.First-span.First >= denseWindow {
			break
		}
		span.Last = r.Last
		uids += int64(r.Last-r.First) + 1
	}
	return span, uids >= viewPage
}

// readSummaries reads the next page from summaries. It may include messages between s.ranges, which
// SQLite rules out. It returns none if mail.db must be asked.
func (s *itemScan) readSummaries(ctx context.Context) ([]viewedItem, error) {
	span, dense := leadingSpan(s.ranges)
	if s.needs == nil || s.box.messages < viewPage || !dense {
		return nil, nil
	}

	rows, err := s.v.store.summaries.Read(ctx, s.box.id, span.First, span.Last, *s.needs)
	s.items = slices.Grow(s.items[:0], len(rows))[:len(rows)]

	page := s.view()
	for i, r := range rows {
		it := &page[i]
		it.UID = r.UID
		it.MessageID = r.Message
		it.Flags = mailbox.Flags(r.Flags)
		it.Size = r.Size
		it.InternalDate = time.Unix(r.Received, 0)
		it.from = r.Author
	}
	return page, err
}

// eraseSummaries takes an erased account's correspondents out of memory.
func (s *Store) eraseSummaries(*engine.Tx, directory.Erasing) error {
	s.summaries.Clear()
	return nil
}
