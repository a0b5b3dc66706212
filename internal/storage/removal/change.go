package removal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/fxamacker/cbor/v2"
	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Change records what a removal did to one row. If both rows are nil, the content was erased.
type Change struct {
	Table  string `cbor:"1,keyasint"`
	Before Row    `cbor:"2,keyasint"` // nil if the row was inserted
	After  Row    `cbor:"3,keyasint"` // nil if the row was deleted
	// Cause is the subject whose removal changed the row. In the row, its name means that subject,
	// whoever has the name now.
	Cause Subject `cbor:"4,keyasint"`
	// Parents maps columns to the rows that they referred to at the time.
	Parents map[string]Subject `cbor:"5,keyasint,omitempty"`

	id, removal int64 // of its row in removed_row
}

// SetParent makes a column refer to another row, or to none if id is 0.
func (c *Change) SetParent(column string, id int64) {
	c.Before[column] = id
	delete(c.Parents, column)
}

// row returns a version of the row, for its primary key.
func (c *Change) row() Row {
	if c.Before == nil {
		return c.After
	}
	return c.Before
}

// searchText returns the change's texts in lower case, and its integers in the form of [idText].
func (c *Change) searchText() string {
	text := c.Cause.Name + idText(c.Cause.ID)
	for _, column := range slices.Sorted(maps.Keys(c.Before)) {
		if n := c.Before.Int(column); n != 0 {
			text += idText(n)
		}
	}
	return text + c.Before.texts() + c.After.texts()
}

func idText(id int64) string { return fmt.Sprintf("#%d#", id) }

// The options are constant, so neither call fails.
var (
	encoding, _ = cbor.CoreDetEncOptions().EncMode()
	decoding, _ = cbor.DecOptions{IntDec: cbor.IntDecConvertSignedOrFail, UTF8: cbor.UTF8DecodeInvalid}.DecMode()
)

// ledger reads and writes the kept changes within one command.
type ledger struct {
	*engine.Tx
	described map[string]*table
}

func open(t *engine.Tx) *ledger { return &ledger{t, map[string]*table{}} }

func (l *ledger) table(name string) (tb *table, err error) {
	if l.described[name] == nil {
		l.described[name], err = describe(l.DB, l.Table(name))
	}
	return l.described[name], err
}

// load returns the changes that meet a condition, in the order in which they were saved.
func (l *ledger) load(where string, args ...any) (all []*Change, err error) {
	var damage error
	err = l.DB.Rows("SELECT id, removal_id, change FROM removed_row WHERE "+where+" ORDER BY id",
		func(st *sqlite.Stmt) bool {
			c := &Change{id: st.ColumnInt64(0), removal: st.ColumnInt64(1)}
			all, damage = append(all, c), l.decode(engine.ColumnBytes(st, 2), c)
			return damage == nil
		}, args...)
	return all, cmp.Or(err, damage)
}

func (l *ledger) decode(data []byte, c *Change) error {
	if err := decoding.Unmarshal(data, c); err != nil {
		return err
	}
	tb, err := l.table(c.Table)
	if err == nil {
		c.Before, c.After = c.Before.over(tb.defaults), c.After.over(tb.defaults)
	}
	return err
}

// save stores a change, replacing its earlier version. Default values are omitted, so that a release
// that has added a column stores the same bytes as the one before it.
func (l *ledger) save(c Change) error {
	tb, err := l.table(c.Table)
	if err != nil {
		return err
	}
	key, err := encoding.Marshal(c.row().values(tb.key))
	if err != nil {
		return err
	}
	message := tb.heldBy(&c)
	c.Before, c.After = c.Before.without(tb.defaults), c.After.without(tb.defaults)
	data, err := encoding.Marshal(c)
	if err == nil && c.id != 0 {
		err = l.drop("id", c.id)
	}
	if err != nil {
		return err
	}
	return l.ExecAll([]string{holdMessage,
		"INSERT INTO removed_row VALUES (nullif(?2, 0), ?3, ?4, ?5, ?1, ?6, ?7)"},
		message, c.id, c.removal, c.Table, key, c.searchText(), data)
}

const holdMessage = "UPDATE message SET refs = refs + 1 WHERE id = ?1"

// heldBy returns the message that a deleted row held, or 0.
func (tb *table) heldBy(c *Change) int64 {
	if !tb.HoldsMessages || c.After != nil {
		return 0
	}
	return c.Before.Int("message_id")
}

// drop deletes the changes that have an ID in a column of removed_row.
func (l *ledger) drop(column string, id int64) error {
	_, err := l.DeleteSpan(engine.Span{Table: "removed_row", Column: column, First: id}, 0)
	return err
}

// exists reports whether a subject is in its table.
func (l *ledger) exists(s Subject) (bool, error) {
	return l.DB.Row("SELECT 1 FROM "+s.Kind+" WHERE id = ?", nil, s.ID)
}

// Deleted returns the rows that removals have deleted from a table.
func Deleted(t *engine.Tx, table string) ([]*Change, error) {
	all, err := open(t).load("table_name = ?", table)
	return deleted(all, table), err
}

// Kept returns the rows that removals have deleted from a table and that have an ID in a column. They
// lack the columns that have their default value.
func Kept(db *engine.Conn, table, column string, id int64) (rows []Row, err error) {
	var damage error
	err = db.Rows("SELECT change FROM removed_row WHERE table_name = ? AND instr(search, ?)",
		func(st *sqlite.Stmt) bool {
			var c Change
			damage = decoding.Unmarshal(engine.ColumnBytes(st, 0), &c)
			if c.After == nil && c.Before.Int(column) == id {
				rows = append(rows, c.Before)
			}
			return damage == nil
		}, table, idText(id))
	return rows, cmp.Or(err, damage)
}

func deleted(all []*Change, table string) []*Change {
	return slices.DeleteFunc(slices.Clone(all), func(c *Change) bool {
		return c.Table != table || c.Before == nil || c.After != nil
	})
}
