package tier

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

const (
	// maxDue limits the bodies that one scan finds.
	maxDue = 500_000
	// maxDelay is how long a due body may wait for others to share its object.
	// The wait is also at most a tenth of the age at which bodies move.
	maxDelay = time.Hour
)

// The scans read whole tables, because an index on dates would slow every delivery.
const (
	selectOld = `SELECT message_id, date FROM (SELECT message_id, internal_date AS date FROM mailbox_message
		UNION ALL SELECT message_id, at / 1000 FROM archived) r
		WHERE date <= ? AND message_id <= ? AND NOT EXISTS (SELECT 1 FROM tier_body WHERE message_id = r.message_id)
		AND (SELECT size FROM message WHERE id = r.message_id) > 0`
	selectPinned = `SELECT message_id FROM mailbox_message WHERE internal_date > ?
		UNION ALL SELECT message_id FROM queue_message UNION ALL SELECT message_id FROM site_file`
)

type candidate struct {
	id, date int64
	pinned   bool
}

// due returns the bodies to move, in the order of the packs. Age counts from the date of arrival,
// which an import keeps. Unless the disk is filling up, a body waits for the search index.
func (s *Store) due(ctx context.Context, after time.Duration) (ids []int64, err error) {
	cutoff := s.engine.Now().Add(-after)
	overdue, last := cutoff.Add(-min(after/10, maxDelay)), s.Index.Mark()
	if s.short() {
		overdue, last = cutoff, math.MaxInt64
	}
	var found []candidate
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		found, err = candidates(c, cutoff.Unix(), last)
		return err
	})
	if err != nil || !slices.ContainsFunc(found, func(c candidate) bool { return c.date <= overdue.Unix() }) {
		return nil, err
	}
	for _, c := range found {
		ids = append(ids, c.id)
	}
	return ids, nil
}

// candidates returns the local bodies up to the ID last that only old mail refers to.
func candidates(c *engine.Conn, cutoff, last int64) (found []candidate, err error) {
	byID := func(a, b candidate) int { return cmp.Compare(a.id, b.id) }
	trim := func() {
		slices.SortFunc(found, byID)
		found = slices.CompactFunc(found, func(a, b candidate) bool { return a.id == b.id })
		found = found[:min(len(found), maxDue)]
	}
	err = c.Rows(selectOld, func(st *sqlite.Stmt) bool {
		if found = append(found, candidate{id: scanID(st), date: st.ColumnInt64(1)}); len(found) == 2*maxDue {
			trim()
		}
		return true
	}, cutoff, last)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	trim()
	err = c.Rows(selectPinned, func(st *sqlite.Stmt) bool {
		if i, ok := slices.BinarySearchFunc(found, candidate{id: scanID(st)}, byID); ok {
			found[i].pinned = true
		}
		return true
	}, cutoff)
	return slices.DeleteFunc(found, func(c candidate) bool { return c.pinned }), err
}
