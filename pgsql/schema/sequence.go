package schema

import (
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
)

// Sequence is a counter that starts at 1 and increments by 1. A column's sequence is stored in its
// table's row of sqlite_sequence, and has a note only if its name differs from [SequenceName]. Any
// other sequence is stored in its note.
type Sequence struct {
	Name, Table, Column string
	Last                int64 // last value of a sequence without a table
}

// SequenceName returns the name that PostgreSQL gives the sequence of a serial column.
func SequenceName(table, column string) string { return table + "_" + column + "_seq" }

// Sequences returns the sequences of the given tables, and those that belong to no table.
func (s *Schema) Sequences(tables []*Table) (all []Sequence, err error) {
	for _, t := range tables {
		for _, c := range t.Columns {
			if t.Counter(c) != nil {
				all = append(all, Sequence{SequenceName(t.Name, c.Name), t.Name, c.Name, 0})
			}
		}
	}
	notes, err := s.Notes(SequenceNote)
	for _, n := range notes {
		counts := func(q Sequence) bool { return strings.EqualFold(q.Table, n.Part) }
		if n.Part == "" {
			last, _ := strconv.ParseInt(n.Value, 10, 64) // empty if it was never used
			all = append(all, Sequence{Name: n.Name, Last: last})
		} else if i := slices.IndexFunc(all, counts); i >= 0 {
			all[i].Name = n.Name
		}
	}
	return all, err
}

// SequenceOptions describes a sequence of a postgresql database. It is stored as a view of its row
// in the table of counters.
type SequenceOptions struct {
	ID                                int64  // of that row
	Type                              string // int2, int4 or int8
	Start, Increment, Min, Max, Cache int64
	Cycle                             bool `json:",omitempty"`
}

// Counting returns the options of the sequence that the object represents, or nil.
func (o Object) Counting() *SequenceOptions {
	var info Info
	readComment(o.SQL, &info)
	return info.Sequence
}

// Nextval returns the default of a column that draws from the sequence with this stored name.
func Nextval(sequence string) string {
	return "nextval(" + syntax.QuoteText(namespace.SQL(namespace.Beside(sequence, Visible(sequence)))) + "::regclass)"
}
