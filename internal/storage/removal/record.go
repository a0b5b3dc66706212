package removal

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Record calls remove, and keeps its changes for [Retention]. Below [Level] it keeps nothing. The
// subject does not expire while one of owners is under a legal hold, and is erased with the last.
func Record(t *engine.Tx, s Subject, remove func() error, owners ...int64) error {
	if t.Level < Level {
		return remove()
	}
	changeset, spans, err := t.Track(remove)
	if err != nil {
		return err
	}
	_, err = t.DB.Exec("INSERT INTO removal VALUES (?, ?, ?, ?, NULL)", s.ID, s.Kind, s.Name, t.At)
	for _, owner := range owners {
		if err == nil {
			_, err = t.DB.Exec("INSERT INTO removal_owner VALUES (?, ?)", s.ID, owner)
		}
	}
	for n, span := range spans {
		if err == nil {
			_, err = t.DB.Exec("INSERT INTO removed_span VALUES (?, ?, ?, ?, ?, ?)",
				s.ID, n, span.Table, span.Column, span.First, span.Last)
		}
	}
	if err != nil {
		return err
	}
	return open(t).keep(s, changeset)
}

// keep saves the changes of a SQLite changeset.
func (l *ledger) keep(s Subject, changeset []byte) error {
	changes, err := l.readChangeset(changeset)
	if err != nil {
		return err
	}
	known := map[Subject]Subject{}
	for _, c := range changes {
		own := (Subject{Kind: c.Table, ID: c.Before.Int("id")})
		if c.After == nil {
			known[own] = own
		}
	}
	for _, c := range changes {
		c.Cause, c.removal = s, s.ID
		if err := l.findParents(c, known); err != nil {
			return err
		}
		if err := l.save(*c); err != nil {
			return err
		}
	}
	return nil
}

// readChangeset returns the changes sorted by table and key, because SQLite's order is undefined.
func (l *ledger) readChangeset(changeset []byte) (sorted []*Change, err error) {
	iter, err := sqlite.NewChangesetIterator(bytes.NewReader(changeset))
	if err != nil {
		return nil, err
	}
	defer iter.Close()
	changes := map[string]*Change{}
	more, err := iter.Next()
	for ; more; more, err = iter.Next() {
		tb, c, err := l.readChange(iter)
		if err != nil {
			return nil, err
		}
		changes[fmt.Sprintf("%s %#v", tb.Name, c.row().values(tb.key))] = c
	}
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		sorted = append(sorted, changes[key])
	}
	return sorted, err
}

func (l *ledger) readChange(iter *sqlite.ChangesetIterator) (*table, *Change, error) {
	op, err := iter.Operation()
	if err != nil {
		return nil, nil, err
	}
	tb, err := l.table(op.TableName)
	c := &Change{Table: op.TableName}
	if err == nil && op.Type != sqlite.OpInsert {
		c.Before, err = tb.readValues(iter.Old)
	}
	if err == nil && op.Type != sqlite.OpDelete {
		c.After, err = tb.readValues(iter.New)
	}
	if err != nil || op.Type != sqlite.OpUpdate {
		return tb, c, err
	}
	// The unchanged columns of an update are NULL in both rows.
	changed := c.Before.without(c.After)
	if c.After, err = tb.find(l.DB, c.Before); err == nil {
		c.Before = changed.over(c.After)
	}
	return tb, c, err
}

func (tb *table) readValues(value func(int) (sqlite.Value, error)) (Row, error) {
	row := Row{}
	for i, column := range tb.columns {
		v, err := value(i)
		if err != nil {
			return nil, err
		}
		switch v.Type() {
		case sqlite.TypeInteger:
			row[column] = v.Int64()
		case sqlite.TypeFloat:
			row[column] = v.Float()
		case sqlite.TypeText:
			row[column] = string(v.Blob())
		case sqlite.TypeBlob:
			row[column] = append([]byte{}, v.Blob()...)
		default:
			row[column] = nil
		}
	}
	return row, nil
}

// findParents sets c.Parents to the rows that c refers to, if they exist or are in known. A reference
// that led nowhere before the removal must not keep the row from returning.
func (l *ledger) findParents(c *Change, known map[Subject]Subject) error {
	c.Parents = map[string]Subject{}
	for column := range c.Before {
		for _, kind := range l.parentTables(c, column) {
			parent := Subject{Kind: kind, ID: c.Before.Int(column)}
			if known[parent].ID == 0 {
				_, err := l.DB.Row("SELECT "+nameColumn(kind)+" FROM "+kind+" WHERE id = ?",
					func(st *sqlite.Stmt) { known[parent] = Subject{kind, parent.ID, st.ColumnText(0)} },
					parent.ID)
				if err != nil {
					return err
				}
			}
			if known[parent].ID != 0 {
				c.Parents[column] = known[parent]
			}
		}
	}
	return nil
}

// parentTables returns the tables that a column may refer to; see [engine.Table.Refers].
func (l *ledger) parentTables(c *Change, column string) []string {
	if name, is := strings.CutSuffix(column, "_id"); is && l.Table(name).Key == "id" {
		return []string{name}
	}
	return strings.Fields(l.described[c.Table].Refers[column])
}
