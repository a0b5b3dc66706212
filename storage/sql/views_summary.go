package sql

import (
	"context"
	"slices"
	"time"

	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// maxSummaryBytes limits a node's summaries, which take 40 bytes for each message.
const maxSummaryBytes = 64 << 20

// summarisedColumns are the columns of the view message that a summary has.
var summarisedColumns = []string{"account", "mailbox_id", "mailbox", "uid", "id", "received",
	"size", "from_name", "from_address"}

// summarised reports whether summaries have all that a query needs.
func (q viewQuery) summarised() bool {
	switch q.view {
	case "message":
		return q.needsOnly(summarisedColumns)
	case "recipient":
		kind, _ := q.text("kind")
		return kind == "from"
	}
	return false
}

// readSummaries reads the next page from the summaries. It returns none if they lack what the scan
// needs, or if it asks for too few messages to load a block for.
func (s *itemScan) readSummaries(ctx context.Context) ([]viewedItem, error) {
	uids := s.ranges[0]
	if !s.summarised || s.box.messages < viewPage || uids.Last-uids.First < viewPage {
		return nil, nil
	}
	authors := s.fields&mailbox.FieldEnvelope != 0
	rows, err := s.v.store.summaries.Read(ctx, s.box.id, uids.First, uids.Last, authors)
	s.items = slices.Grow(s.items[:0], len(rows))[:len(rows)]
	page := s.view()
	for i, r := range rows {
		it := &page[i]
		it.UID = r.UID
		it.MessageID = r.Message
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
