package sql

import (
	"context"
	"math"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/filter"
	"trivet/internal/mail/mailindex"
	"trivet/internal/storage/summary"
	"trivet/storage/database"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// itemScan reads the messages that a query may be about, mailbox by mailbox. Conditions on the
// mailbox, UID, thread, id or date and the search index rule messages out before they are read.
type itemScan struct {
	v      *viewer
	fields mailbox.Fields
	needs  *summary.Needs // nil: summaries do not suffice
	enter  func() error   // if not nil, it is called for each box that has candidates

	first, last int64 // UIDs
	index       mailbox.SearchQuery
	thread      map[int64][]uint32 // its UIDs by mailbox; nil: any thread
	where       string             // a condition on mailbox_message; empty: none
	args        []any

	boxes  []viewedMailbox // still to be read
	box    *viewedMailbox
	ranges []mailbox.Range // still to be read of box
	items  []mailbox.Item  // the last page
	viewed []viewedItem    // of items
}

// items returns the rows that a function makes of each message that may fit a query and a filter.
func (v *viewer) items(
	ctx context.Context, q viewQuery, f filter.Filter, fields mailbox.Fields,
	rows func(*viewedItem) ([]row, error),
) (pages, error) {
	s, err := v.newItemScan(ctx, q, f, fields)
	return s.pages(rows), err
}

// each calls visit for each message of the scan.
func (s *itemScan) each(ctx context.Context, visit func(*viewedItem) error) error {
	_, err := s.pages(func(it *viewedItem) ([]row, error) { return nil, visit(it) })(ctx)
	return err
}

// pages returns the rows that a function makes of each message of the scan.
func (s *itemScan) pages(rows func(*viewedItem) ([]row, error)) pages {
	var page []record
	return func(ctx context.Context) ([]record, error) {
		for page = page[:0]; len(page) == 0; {
			items, err := s.next(ctx)
			if err != nil || len(items) == 0 {
				return nil, err
			}

			for i := range items {
				it := &items[i]
				made, err := rows(it)
				if err != nil {
					return nil, err
				}
				page = appendRecords(page, made, s.box.id, int64(it.UID))
			}
		}
		return page, nil
	}
}

const receivedBetween = "internal_date BETWEEN ? AND ?"

func (v *viewer) newItemScan(
	ctx context.Context, q viewQuery, f filter.Filter, fields mailbox.Fields,
) (s *itemScan, err error) {
	s = &itemScan{v: v, fields: fields, needs: q.summaryNeeds()}
	if s.boxes, err = v.mailboxes(ctx, q); err != nil {
		return nil, err
	}

	s.first, s.last = q.between("uid", 1, math.MaxUint32)
	if s.last-s.first < viewPage { // reading them is quicker than asking an index
		return s, nil
	}
	if root, ok := q.text("thread"); ok {
		s.thread, err = v.threadUIDs(ctx, s.boxes, root)
		return s, err
	}

	if f != nil {
		s.index = filter.Compile(f).Index().Once()
	}

	if id, ok := q.number("id"); ok {
		s.where = "message_id = ?"
		s.args = []any{id}
	} else if low, high := q.times("received"); low.After(earliest) || high.Before(latest) {
		s.where = receivedBetween
		s.args = []any{low.Unix(), high.Unix()}
	}
	return s, nil
}

// threadUIDs returns the ascending UIDs that a thread has in each of some mailboxes.
func (v *viewer) threadUIDs(
	ctx context.Context, boxes []viewedMailbox, root string,
) (map[int64][]uint32, error) {
	byOwner := map[int64][]int64{}
	for _, box := range boxes {
		byOwner[box.owner] = append(byOwner[box.owner], box.id)
	}

	uids := map[int64][]uint32{}
	for owner, ids := range byOwner {
		v.work.overhead += readCost
		found, err := v.store.mailIndex.Threads(ctx,
			mailindex.Scope{Account: owner, Mailboxes: ids}, mailindex.ThreadID(root))
		if err != nil {
			return nil, err
		}

		for _, e := range found[0].Entries {
			uids[e.Mailbox] = append(uids[e.Mailbox], e.UID)
		}
	}

	for _, list := range uids {
		slices.Sort(list)
	}
	return uids, nil
}

// next returns some messages of s.box, or none at the end of the last mailbox.
func (s *itemScan) next(ctx context.Context) (items []viewedItem, err error) {
	for len(items) == 0 && err == nil {
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case len(s.ranges) > 0:
			items, err = s.read(ctx)
		case len(s.boxes) > 0:
			s.box = &s.boxes[0]
			s.boxes = s.boxes[1:]
			s.v.audit(readMail, s.box.owner, s.box.account)
			s.ranges, err = s.candidates(ctx)
			if err == nil && s.enter != nil && len(s.ranges) > 0 {
				err = s.enter()
			}
		default:
			return nil, nil
		}
	}
	return items, err
}

// read reads the next page of s.ranges, and takes it off them.
func (s *itemScan) read(ctx context.Context) ([]viewedItem, error) {
	batch := s.ranges[:min(len(s.ranges), viewPage)]
	items, err := s.readSummaries(ctx)
	if len(items) == 0 && err == nil {
		s.items, err = s.v.store.mailboxes.AppendItems(ctx, s.items, s.box.id, batch, s.fields, viewPage)
		items = s.view()
	}

	s.v.work.read(len(items))
	if len(items) == 0 {
		s.ranges = s.ranges[len(batch):]
		return nil, err
	}

	last := items[len(items)-1].UID
	for len(s.ranges) > 0 && s.ranges[0].Last <= last {
		s.ranges = s.ranges[1:]
	}

	if len(s.ranges) > 0 {
		s.ranges[0].First = max(s.ranges[0].First, last+1)
	}
	return items, err
}

// view returns s.items as messages of s.box.
func (s *itemScan) view() []viewedItem {
	s.viewed = slices.Grow(s.viewed[:0], len(s.items))[:len(s.items)]
	for i := range s.items {
		s.viewed[i] = viewedItem{Item: &s.items[i], v: s.v, in: s.box}
	}
	return s.viewed
}

// narrowedPerCost is how many messages are ruled out for the cost of reading one.
const narrowedPerCost = 8

// candidates returns the UIDs of s.box that cannot be ruled out.
func (s *itemScan) candidates(ctx context.Context) (ranges []mailbox.Range, err error) {
	uids := s.thread[s.box.id]
	narrowed := s.thread != nil
	if !narrowed && s.index.Narrows() {
		s.v.work.overhead += readCost + s.box.messages/narrowedPerCost
		uids, narrowed, err = s.v.store.mailboxes.Narrow(ctx, s.box.id, s.index)
	}
	if s.where != "" && err == nil {
		uids, err = s.selected(ctx, uids, narrowed)
		narrowed = true
	}

	if !narrowed && s.first <= s.last {
		return []mailbox.Range{{First: uint32(s.first), Last: uint32(s.last)}}, err
	}

	for _, uid := range uids {
		switch n := len(ranges); {
		case int64(uid) < s.first || int64(uid) > s.last:
		case n > 0 && ranges[n-1].Last+1 == uid:
			ranges[n-1].Last = uid
		default:
			ranges = append(ranges, mailbox.Range{First: uid, Last: uid})
		}
	}
	return ranges, err
}

// allThreaded finds a row if every message of a mailbox has its thread. Only such messages are in
// the index by date.
const allThreaded = `SELECT 1 FROM mailbox WHERE id = ?1 AND threads > 0
	AND NOT EXISTS (SELECT 1 FROM thread_backlog WHERE mailbox_id = ?1)`

// selected returns the ascending UIDs of s.box that meet s.where and, if narrowed, are among some.
func (s *itemScan) selected(ctx context.Context, among []uint32, narrowed bool) (uids []uint32, err error) {
	s.v.work.overhead += readCost + s.box.messages/narrowedPerCost
	err = s.v.store.engine.Snapshot(ctx, func(c *engine.Conn) error {
		where := s.where
		if _, err := c.Row(allThreaded, func(*sqlite.Stmt) { where += " AND thread IS NOT NULL" }, s.box.id); err != nil {
			return err
		}

		return c.Rows("SELECT uid FROM mailbox_message WHERE mailbox_id = ? AND "+where,
			func(st *sqlite.Stmt) bool {
				uid := uint32(st.ColumnInt64(0))
				if _, found := slices.BinarySearch(among, uid); found || !narrowed {
					uids = append(uids, uid)
				}
				return true
			}, append([]any{s.box.id}, s.args...)...)
	})

	slices.Sort(uids)
	return uids, engine.ReadError("select messages", err)
}

// maxSearchedValues is the longest list of an IN that is looked up in the search index.
const maxSearchedValues = 1000

// searchedColumns are the columns whose text is in the search index, with its place there.
var searchedColumns = map[string]filter.Place{"subject": filter.Subject, "from_address": filter.From}

// textFilter returns a filter that all rows fit which meet the conditions on searchedColumns, or nil.
// It only narrows the scan: SQLite checks each row again.
func (q viewQuery) textFilter() filter.Filter {
	var all filter.And
	for _, c := range q.Constraints {
		in, searched := searchedColumns[q.columns[c.Column].name]
		values, isList := c.Value.([]SQLValue)
		switch {
		case !searched || len(values) > maxSearchedValues:
		case isList:
			var either filter.Or
			for _, value := range values {
				either = append(either, literalParts(in, database.OpEqual, value))
			}
			all = append(all, either)
		default:
			all = append(all, literalParts(in, c.Op, c.Value))
		}
	}

	if len(all) == 0 {
		return nil
	}
	return all
}

// literalParts returns a filter for the parts of a value or pattern that a matching text contains.
func literalParts(in filter.Place, op database.Op, value SQLValue) (parts filter.And) {
	text, _ := value.(string)
	wildcards := "\ufffd" // the views show it for invalid UTF-8
	switch op {
	case database.OpLike:
		wildcards += `%_\`
	case database.OpGlob:
		text, _, _ = strings.Cut(text, "[")
		wildcards += "*?"
	}

	isWildcard := func(r rune) bool { return strings.ContainsRune(wildcards, r) }
	for part := range strings.FieldsFuncSeq(text, isWildcard) {
		if !strings.Contains(part, "=?") { // the index has an encoded word in an address decoded
			parts = append(parts, filter.Text{In: in, Value: part})
		}
	}
	return parts
}

// countedColumns are the columns of the view message that the counters of a mailbox determine.
var countedColumns = []string{"account", "mailbox_id", "mailbox", "seen"}

// rowsFromCounters returns a row for each message that a query is about, with only the countedColumns.
func (v *viewer) rowsFromCounters(ctx context.Context, q viewQuery) (pages, error) {
	boxes, err := v.mailboxes(ctx, q)
	page := make([]record, 0, viewPage)
	done := int64(0)
	return func(ctx context.Context) ([]record, error) {
		if len(boxes) == 0 || ctx.Err() != nil {
			return nil, ctx.Err()
		}

		box := &boxes[0]
		unseen := messageRow{&viewedItem{Item: &mailbox.Item{}, in: box}}
		seen := messageRow{&viewedItem{Item: &mailbox.Item{Flags: mailbox.FlagSeen}, in: box}}
		for page = page[:0]; len(page) < viewPage && done < box.messages; done++ {
			r := seen
			if done < box.unseen {
				r = unseen
			}
			page = append(page, record{rowID(box.id, done, 0), r})
		}

		if done == box.messages {
			boxes = boxes[1:]
			done = 0
		}
		return page, nil
	}, err
}
