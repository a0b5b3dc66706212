package writeset

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/fxamacker/cbor/v2"
)

// savedRow is the state of a row at the end of a segment.
type savedRow struct {
	_      struct{} `cbor:",toarray"`
	Table  string
	ID     int64
	Values []any
}

// decoding preserves the types of values, and text that is not UTF-8. Its options are valid.
var decoding, _ = cbor.DecOptions{IntDec: cbor.IntDecConvertSignedOrFail, UTF8: cbor.UTF8DecodeInvalid}.DecMode()

// Park saves the changes and rolls them back.
func (s *Set) Park(c *Conn) error {
	s.saved = s.space.NewFileFor(&s.Account)
	out := bufio.NewWriter(s.saved)
	for i, g := range slices.Backward(s.segments) {
		from := s.saved.Size()
		if err := errors.Join(g.save(c, cbor.NewEncoder(out).Encode), out.Flush(), undo(c, i)); err != nil {
			return err
		}
		g.saved = io.NewSectionReader(s.saved, from, s.saved.Size()-from)
	}
	return nil
}

func (s *Set) dropSaved() {
	if s.saved != nil {
		s.saved.Truncate(0)
		s.saved = nil
	}
}

// save writes the segment's rows that still exist. New ones come last, so that they cannot take the
// rowid of another when they are restored.
func (g *segment) save(c *Conn, encode func(any) error) error {
	g.violations = c.db.Violations()
	save := func(t *table, s span) error {
		return c.scan(t.selectRows, s, func(id int64, values []any) error {
			return encode(savedRow{Table: t.name, ID: id, Values: values})
		})
	}
	return errors.Join(c.each(g.rows, block.existing, save), c.each(g.rows, block.added, save))
}

// each calls f for the rows that pick selects.
func (c *Conn) each(all rowSet, pick func(block) uint64, f func(*table, span) error) error {
	for name, rows := range all {
		t, err := c.table(name)
		if err != nil {
			return err
		}
		for s := range rows.spans(pick) {
			if err := f(t, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// Restore writes the changes of a parked set on c, and continues to follow them there. If others
// have taken the hidden rowids of its new rows, it leaves them gap more in that table.
func (s *Set) Restore(c *Conn, gap int64) error {
	defer s.dropSaved()
	c.Forget()
	r := restorer{Conn: c, set: s, gap: gap}
	for i, g := range s.segments {
		if err := begin(c, i); err != nil {
			return err
		}
		r.later = s.segments[i+1:]
		if err := r.write(g); err != nil {
			return fmt.Errorf("restore the changes of a transaction: %w", err)
		}
		c.db.SetViolations(g.violations)
		g.copied, g.redefined = nil, false
		written := c.take()
		if g.replays == nil {
			s.follow(g, written)
			g.overflowed = written.overflowed
		}
	}
	s.aliased = false
	return nil
}

// restorer writes the segments of a parked set. A new row gets another hidden rowid if another
// transaction has taken its own.
type restorer struct {
	*Conn
	set    *Set
	later  []*segment    // those after the current one
	moved  map[row]int64 // the rowids that new rows have got, if later segments change them
	gap    int64
	gapped []string // the tables that have got their gap
}

// write writes one segment. It deletes all of its rows before it inserts any, so that their order
// cannot violate a unique index.
func (r *restorer) write(g *segment) error {
	for _, replay := range g.replays {
		if err := replay(r.db); err != nil {
			return err
		}
	}
	if err := r.each(g.rows, block.existing, r.delete); err != nil {
		return err
	}
	in := decoding.NewDecoder(bufio.NewReaderSize(g.saved, int(min(g.saved.Size(), 64<<10))))
	for {
		var saved savedRow
		if err := in.Decode(&saved); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if err := r.restore(g, row{saved.Table, saved.ID}, saved.Values); err != nil {
			return err
		}
	}
}

func (r *restorer) delete(t *table, s span) error {
	for id := range s.ids {
		if err := r.remove(t, r.rowid(t, id)); err != nil {
			return err
		}
	}
	return nil
}

// rowid returns the present rowid of a saved row.
func (r *restorer) rowid(t *table, saved int64) int64 {
	if id, ok := r.moved[row{t.name, saved}]; ok {
		return id
	}
	return r.set.committedRow(t, saved).id
}

func (r *restorer) restore(g *segment, saved row, values []any) error {
	t, err := r.table(saved.table)
	if err != nil {
		return err
	}
	id := r.rowid(t, saved.id)
	if first, bit := position(saved.id); !t.keyed && g.rows[t.name][first].inserted&bit != 0 {
		if id, err = r.place(t, saved, id); err != nil {
			return err
		}
	}
	return r.insert(t, id, values)
}

// place returns the rowid for a new row: the wanted one, unless the table has a later row, so that
// rowids follow the order of commits. In a table that the transaction redefines, any free rowid is
// kept, because the replay may renumber the rows in their order.
func (r *restorer) place(t *table, saved row, wanted int64) (int64, error) {
	last := int64(math.MaxInt64)
	if len(r.later) > 0 && r.set.holds(tableClaim(t.name, Exclusive, changing)) {
		last = wanted
	}
	found, err := r.one(t.selectFree, wanted, last)
	if found == nil {
		return wanted, err
	}
	id, ok := found[0].(int64)
	if !ok {
		return 0, fmt.Errorf("the table %q has no rowid left", t.name)
	}
	if last == math.MaxInt64 && id <= last-r.gap && !slices.Contains(r.gapped, t.name) {
		id += r.gap
		r.gapped = append(r.gapped, t.name)
	}
	first, bit := position(saved.id)
	if slices.ContainsFunc(r.later, func(g *segment) bool { return g.rows[t.name][first].changed&bit != 0 }) {
		if r.moved == nil {
			r.moved = map[row]int64{}
		}
		r.moved[saved] = id
	}
	return id, err
}

// insert inserts a row with a given rowid.
func (c *Conn) insert(t *table, id int64, values []any) error {
	sql := t.insertValues
	if !t.keyed {
		sql, values = t.insertRow, append(values, id)
	}
	if err := c.db.Query(sql, nil, values...); err != nil {
		return err
	}
	return c.forRow(id, t.addEntries)
}

// remove deletes a row if it exists.
func (c *Conn) remove(t *table, id int64) error {
	if err := c.forRow(id, t.removeEntries); err != nil {
		return err
	}
	return c.db.Query(t.deleteRow, nil, id)
}

// forRow runs statements that take a rowid.
func (c *Conn) forRow(id int64, statements []string) error {
	for _, sql := range statements {
		if err := c.db.Query(sql, nil, id); err != nil {
			return err
		}
	}
	return nil
}
