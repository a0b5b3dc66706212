package sql

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/footprint"
	"trivet/storage/database"
)

// SQLite joins virtual tables by nested loops and builds no index on them, so a join or a
// correlated subquery scans its inner view once for each outer row. When a statement repeats a scan
// with other values, the view is therefore copied into a hash index. The copy advances only as fast
// as the repeated scans spend work: a few cheap lookups never pay for a full scan, and many cost at
// most twice what the better of the two ways would have.

// Bounds of the memory of join indexes, in bytes. Beyond them the view is scanned for each row.
const (
	maxStatementJoinBytes = 128 << 20
	maxNodeJoinBytes      = 256 << 20
	leastNodeJoinBytes    = 32 << 20 // however little memory the node has
	unaskedJoinBytes      = 1 << 20  // between two measurements of the node's memory
)

// The costs of steps other than reading a row, which costs 1.
const (
	readCost    = 16   // a read of mail.db
	bodyCost    = 32   // opening a message
	sessionCost = 4096 // opening the database mail
)

// work counts what the scans of a session have cost.
type work struct {
	rows     int64 // read from mail.db
	overhead int64
}

// read counts one read of mail.db that returned some rows.
func (w *work) read(rows int) {
	w.rows += int64(rows)
	w.overhead += readCost
}

func (w *work) total() int64 { return w.rows + w.overhead }

// partitions reports whether a column is an argument, or selects the account or mailbox in a view
// of messages, events or cards. Scans that differ in it read different rows, so they share no index,
// and no index reads an account that the statement did not ask for.
func (q viewQuery) partitions(column int) bool {
	c := q.columns[column]
	return c.key == argument || q.column("uid") >= 0 && (c.name == "account" || c.name == "mailbox_id") ||
		c.name == "mailbox" && q.namedMailboxes() != nil
}

// directLookups is how many messages of a mailbox are read by UID before an index is begun, whose
// first step reads a whole page.
const directLookups = viewPage / 4

// namesMessage reports whether a query is about one message.
func (q viewQuery) namesMessage() bool {
	_, oneMailbox := q.number("mailbox_id")
	_, oneUID := q.number("uid")
	return oneMailbox && oneUID
}

// repeatedScan is the scans of one statement that differ only in the values of their constraints.
type repeatedScan struct {
	first  viewQuery
	varies []bool // for each constraint, whether it has had another value

	scans, spent int64      // the scans that did not use the index, and their cost
	index        *joinIndex // nil: not begun
	tooLarge     bool
}

// scan returns the rows of a view that a query may need.
func (v *viewer) scan(ctx context.Context, t *viewTable, q viewQuery) (pages, error) {
	key := t.name + q.planKey()
	r := v.statement.scans[key]
	if r == nil {
		r = &repeatedScan{first: q, varies: make([]bool, len(q.Constraints))}
		if v.reserveSpare(scanBytes + len(key)) {
			v.statement.scans[key] = r
		}
	} else if rows, found, err := r.lookUp(ctx, v, t, q); found || err != nil {
		return singlePage(rows), err
	}

	r.scans++
	return v.metered(ctx, t, q, &r.spent)
}

// metered starts a scan that adds its cost to spent.
func (v *viewer) metered(ctx context.Context, t *viewTable, q viewQuery, spent *int64) (pages, error) {
	before := v.work.total()
	next, err := t.rows(v, ctx, q)
	*spent += v.work.total() - before
	return func(ctx context.Context) ([]record, error) {
		before := v.work.total()
		page, err := next(ctx)
		*spent += v.work.total() - before + int64(len(page))
		return page, err
	}, err
}

// planKey identifies the order, the needed columns and the constraints, with the values of only
// those that partition the view.
func (q viewQuery) planKey() string {
	key := strconv.AppendBool(nil, q.Sorted)
	for i := range q.columns {
		if q.Needs(i) {
			key = append(key, byte(i))
		}
	}

	for _, c := range q.Constraints {
		key = append(key, 0xff, byte(c.Column), byte(c.Op))
		if q.partitions(c.Column) {
			key = fmt.Appendf(key, "%#v", c.Value)
		}
	}
	return string(key)
}

// lookUp advances the index, and returns the rows for a query if it is complete. It begins the index
// anew when a further constraint starts to vary. If found is false, the caller must scan the view; that
// includes a varying range for which scanning is cheaper than the index.
func (r *repeatedScan) lookUp(
	ctx context.Context, v *viewer, t *viewTable, q viewQuery,
) (rows []record, found bool, err error) {
	hashed := true // all that varies
	for i, c := range q.Constraints {
		if !r.varies[i] && !reflect.DeepEqual(c.Value, r.first.Constraints[i].Value) {
			r.varies[i] = true
			r.dropIndex(v)
		}
		hashed = hashed && (!r.varies[i] || isEquality(c.Op))
	}

	if r.tooLarge || r.scans < directLookups && q.namesMessage() {
		return nil, false, nil
	}

	if r.index == nil {
		if r.index, err = r.newIndex(ctx, v, t); err != nil {
			return nil, false, err
		}
	}

	if err := r.advance(ctx, v); err != nil || r.tooLarge || r.index.next != nil {
		return nil, false, err
	}

	var key []byte
	for _, i := range r.index.constraints {
		key = appendJoinKey(key, q.Constraints[i].Value)
	}

	rows = r.index.rows[string(key)]
	return rows, hashed || int64(len(rows)) <= r.spent/r.scans, nil
}

func isEquality(op database.Op) bool { return op == database.OpEqual || op == database.OpEqualFold }

// joinIndex holds the needed columns of a view's rows by the values of some columns.
type joinIndex struct {
	constraints []int // the positions of the equalities that it answers
	columns     []int // the needed ones
	rows        map[string][]record
	bytes       int

	next  pages // the rest of the view; nil: the index is complete
	spent int64
}

// newIndex begins a scan with the constraints that have not varied.
func (r *repeatedScan) newIndex(ctx context.Context, v *viewer, t *viewTable) (x *joinIndex, err error) {
	x = &joinIndex{rows: map[string][]record{}}
	all := r.first
	all.Constraints = nil
	for i, c := range r.first.Constraints {
		if !r.varies[i] {
			all.Constraints = append(all.Constraints, c)
		} else if isEquality(c.Op) {
			x.constraints = append(x.constraints, i)
		}
	}

	for i := range all.columns {
		if all.Needs(i) {
			x.columns = append(x.columns, i)
		}
	}

	x.next, err = v.metered(ctx, t, all, &x.spent)
	return x, err
}

// advance adds rows to the index until it has cost as much as the scans without it. If the memory runs
// out, it drops the index and sets r.tooLarge.
func (r *repeatedScan) advance(ctx context.Context, v *viewer) error {
	for x := r.index; x.next != nil && x.spent <= r.spent; {
		page, err := x.next(ctx)
		if err != nil {
			return err
		}

		if len(page) == 0 {
			x.next = nil
		}

		before := v.work.total() // columns may be computed only now
		for _, rec := range page {
			key, copied, err := x.copyOf(rec, r.first)
			if err != nil {
				return err
			}

			size := len(key) + copied.size()
			r.tooLarge = !v.reserveSpare(size)
			if r.tooLarge {
				r.dropIndex(v)
				return nil
			}

			x.bytes += size
			x.rows[key] = append(x.rows[key], record{rec.id, copied})
		}

		x.spent += v.work.total() - before
	}
	return nil
}

func (r *repeatedScan) dropIndex(v *viewer) {
	if r.index != nil {
		v.release(r.index.bytes)
		r.index = nil
	}
}

// copyOf returns the key and the needed columns of a row.
func (x *joinIndex) copyOf(from row, q viewQuery) (_ string, _ *copiedRow, err error) {
	copied := &copiedRow{x.columns, make([]SQLValue, len(x.columns))}
	for i, column := range x.columns {
		if copied.values[i], err = from.value(column); err != nil {
			return "", nil, err
		}
	}

	var key []byte
	for _, i := range x.constraints {
		value, err := from.value(q.Constraints[i].Column)
		if err != nil {
			return "", nil, err
		}
		key = appendJoinKey(key, value)
	}
	return string(key), copied, nil
}

// appendJoinKey appends a form that is the same for all values that SQLite may find equal, which
// includes a number and its text, and either case. SQLite compares the rows that are found again.
func appendJoinKey(key []byte, value SQLValue) []byte {
	var number float64
	switch v := value.(type) {
	case bool:
		if v {
			number = 1
		}
	case int64:
		number = float64(v)
	case float64:
		number = v
	case string:
		var err error
		if number, err = strconv.ParseFloat(strings.TrimSpace(v), 64); err != nil {
			return append(append(key, strings.ToLower(v)...), 0)
		}
	default:
		return append(key, 0xff)
	}

	if number == 0 {
		number = 0 // not -0
	}
	return append(strconv.AppendFloat(key, number, 'g', 15, 64), 0) // the digits of a REAL as text
}

// copiedRow is some columns of a row.
type copiedRow struct {
	columns []int // ascending
	values  []SQLValue
}

func (r *copiedRow) value(column int) (SQLValue, error) {
	if i, found := slices.BinarySearch(r.columns, column); found {
		return r.values[i], nil
	}
	return nil, fmt.Errorf("column %d of a view was not planned for", column)
}

// Estimates of memory besides texts, in bytes.
const (
	scanBytes  = 512
	rowBytes   = 128
	valueBytes = 32
)

func (r *copiedRow) size() int {
	size := rowBytes + valueBytes*len(r.values)
	for _, value := range r.values {
		text, _ := value.(string)
		size += len(text)
	}
	return size
}

// reserve takes memory until the end of the statement, and reports whether there is that much.
func (v *viewer) reserve(bytes int) bool {
	v.statement.bytes += bytes
	all := v.store.joinBytes.Add(int64(bytes))
	asks := all > leastNodeJoinBytes && all/unaskedJoinBytes != (all-int64(bytes))/unaskedJoinBytes

	if all > maxNodeJoinBytes || v.statement.bytes > maxStatementJoinBytes || asks && !footprint.Fits(int64(bytes)) {
		v.release(bytes)
		return false
	}
	return true
}

// reserveSpare is like reserve for memory that only makes the statement faster.
func (v *viewer) reserveSpare(bytes int) bool {
	return (v.store.joinBytes.Load()+int64(bytes) <= leastNodeJoinBytes || !v.store.tight()) && v.reserve(bytes)
}

func (v *viewer) release(bytes int) {
	v.statement.bytes -= bytes
	v.store.joinBytes.Add(-int64(bytes))
}
