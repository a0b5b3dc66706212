package pgwire

import (
	"cmp"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/storage"
)

// sequenceValue is the last sequence value that a session obtained.
type sequenceValue struct {
	of       string // the table with the serial column, or else the sequence; empty: none
	value    int64
	inserted bool // the value is last_insert_rowid(), which a replay may change until it is read
}

// noteDrawn keeps track of what a statement does to last_insert_rowid().
func (e *executor) noteDrawn(stmt *statement, tag string, done storage.SQLOutcome) {
	if stmt.Counts != "" && done.Changed > 0 {
		e.drawn = sequenceValue{of: stmt.Counts, inserted: true}
	} else if strings.HasPrefix(tag, "INSERT") && e.drawn.inserted {
		e.drawn = sequenceValue{}
	}
}

// LastValue implements [catalog.Sequences].
// It returns currval of q, or lastval if q is nil.
func (e *executor) LastValue(q *schema.Sequence) (int64, error) {
	switch {
	case e.drawn.of == "", q != nil && e.drawn.of != cmp.Or(q.Table, q.Name):
		return 0, &pgsql.Error{State: "55000", Hint: "use RETURNING",
			Message: "currval and lastval know only the number of the last INSERT or nextval"}
	case e.drawn.inserted:
		return e.readCount(storage.SQLStatement{SQL: "SELECT last_insert_rowid()"})
	}
	return e.drawn.value, nil
}

// NextValue implements [catalog.Sequences].
func (e *executor) NextValue(q schema.Sequence) (int64, error) {
	value, err := e.count(q, nil)
	if err == nil {
		e.drawn = sequenceValue{of: cmp.Or(q.Table, q.Name), value: value}
	}
	return value, err
}

// SetSequence implements [catalog.Sequences] and [ddl.Database].
func (e *executor) SetSequence(q schema.Sequence, last int64) error {
	_, err := e.count(q, last)
	return err
}

// These statements set the counter of the sequence or table ?1 to ?2, or increment it if ?2 is
// NULL.
const (
	countInNote = "UPDATE " + schema.NotesTable + " SET value = coalesce(?2, value + 1) " +
		"WHERE (kind, name, part) = ('" + schema.SequenceNote + "', ?1, '') RETURNING value + 0"
	countOfTable = `REPLACE INTO sqlite_sequence (rowid, name, seq)
		SELECT max(rowid), ?1, coalesce(?2, max(seq) + 1, 1) FROM sqlite_sequence WHERE name = ?1
		RETURNING seq`
)

// count sets a sequence, or increments it if to is nil. Increments take the write lock, because
// otherwise all but one concurrent transaction would fail at COMMIT.
func (e *executor) count(q schema.Sequence, to storage.SQLValue) (int64, error) {
	if err := e.session.checkWritable(); err != nil {
		return 0, err
	}

	e.drawn = sequenceValue{}
	in := storage.SQLStatement{SQL: countInNote, Lock: to == nil,
		Args: []storage.SQLValue{cmp.Or(q.Table, q.Name), to}}
	if q.Table != "" {
		if err := e.createCounters(); err != nil {
			return 0, err
		}
		in.SQL = countOfTable
	}
	return e.readCount(in)
}

// readCount runs a statement that returns the count of a sequence.
func (e *executor) readCount(in storage.SQLStatement) (int64, error) {
	row := lastRow{nil}
	_, err := e.exec(in, &row)
	n, ok := row[0].(int64)
	if err == nil && !ok {
		err = pgsql.Errorf("2200H", "the sequence has reached its maximum value, or was dropped")
	}
	return n, err
}

// createCounters makes SQLite create sqlite_sequence, which it does only for an AUTOINCREMENT key.
// A dump sets sequences before any column is such a key.
func (e *executor) createCounters() error {
	current, err := e.Schema()
	if err != nil {
		return err
	}
	if counters, err := current.Table("sqlite_sequence"); err != nil || counters != nil {
		return err
	}

	err = e.do("CREATE TABLE trivet_counted (n INTEGER PRIMARY KEY AUTOINCREMENT)")
	if err != nil {
		return err
	}
	return e.do("DROP TABLE trivet_counted")
}
