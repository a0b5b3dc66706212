package sheet

import (
	"slices"

	"trivet/internal/base/xlsx"
)

// Note describes cells of a workbook that show something else than they store. It cites the first of them.
// The kind century, which CSV has too, cites the latest date with a two-digit year, and that year as Stored.
// The kind zone, likewise, cites the first time without an offset for a timestamptz column, and its zone as Stored.
// The kind iso-time cites the first time that may keep its T in a database that compares times as text.
// The kind code cites a number that stays text.
type Note struct {
	// Kind is century, zone, iso-time, code, format, merged, merged-number, spanning, unit, units, hidden-column or hidden-rows.
	Kind   string `json:"kind"`
	Column string `json:"column,omitempty"` // empty for a note about rows
	Line   int    `json:"line"`
	Count  int    `json:"count"`
	Range  string `json:"range,omitempty"` // of merged cells
	Shown  string `json:"shown,omitempty"`
	Stored string `json:"stored,omitempty"`

	field      int    // from 1
	cells      []Cell // the first, as they are shown
	hasPercent bool
}

const (
	centuryNote      = "century"
	zoneNote         = "zone"
	isoTimeNote      = "iso-time"
	codeNote         = "code" // a number would lose a part of it
	formatNote       = "format"
	mergedNote       = "merged"        // over several rows
	mergedNumberNote = "merged-number" // repeating it changes the column's sum
	spanningNote     = "spanning"      // merged over several columns
	unitNote         = "unit"
	unitsNote        = "units" // they differ within a column
	hiddenColumnNote = "hidden-column"
	hiddenRowsNote   = "hidden-rows"
)

// needsReview reports whether a note is about a guess.
func (n Note) needsReview() bool {
	return !slices.Contains([]string{unitNote, centuryNote, zoneNote, isoTimeNote, codeNote}, n.Kind)
}

// notes collects one note of each kind for each column.
type notes struct {
	list  []Note
	index map[noteKey]int
	units map[int]string // by field, of its numbers so far
}

type noteKey struct {
	kind  string
	field int
}

// add counts a note, and returns the first of its kind.
func (ns *notes) add(n Note) *Note {
	key := noteKey{n.Kind, n.field}
	if i, known := ns.index[key]; known {
		ns.list[i].Count++
		return &ns.list[i]
	}

	if ns.index == nil {
		ns.index = map[noteKey]int{}
	}
	n.Count = 1
	ns.index[key] = len(ns.list)
	ns.list = append(ns.list, n)
	return &ns.list[len(ns.list)-1]
}

// addCell counts a note about a cell.
func (ns *notes) addCell(kind string, c xlsx.Cell, line, field int) {
	n := ns.add(Note{Kind: kind, Line: line, field: field})
	n.hasPercent = n.hasPercent || c.Unit == "%"
	if n.Count <= citedCells {
		n.cells = append(n.cells, cellAt(line, withUnit(c.Shown.Text, c.Unit)))
	}
	if n.Count > 1 {
		return
	}

	n.Shown = n.cells[0].Text
	n.Stored = cellAt(line, c.Stored.Text).Text
	if c.Merged != nil {
		n.Range = c.Merged.String()
	}
}

// changesUnit reports whether a number's unit contradicts those above it. Sheets often have a currency
// only in their first row, so a bare number contradicts only a percentage.
func (ns *notes) changesUnit(field int, unit string) bool {
	if ns.units == nil {
		ns.units = map[int]string{}
	}

	before, known := ns.units[field]
	if before == "" {
		ns.units[field] = unit
	}
	return known && unit != before && (unit != "" && before != "" || unit+before == "%")
}

// compare takes the notes about a row below the header.
func (s *worksheet) compare(row sheetRow) {
	if row.hidden {
		s.notes.add(Note{Kind: hiddenRowsNote, Line: row.line})
	}

	for i, c := range row.cells {
		if kind := differenceOf(c, row.line); kind != "" && !s.inHeader(c) {
			s.notes.addCell(kind, c, row.line, i+1)
		}
		if c.Shown.Kind == xlsx.Number && c.Shown.Text != "0" && s.notes.changesUnit(i, c.Unit) {
			s.notes.addCell(unitsNote, c, row.line, i+1)
		}
	}
}

// differenceOf returns the kind of note that a cell needs, or "".
func differenceOf(c xlsx.Cell, line int) string {
	differs := c.Shown.Text != c.Stored.Text
	repeats := differs && c.Merged != nil && c.Merged.Top < line

	switch {
	case repeats && (c.Shown.Kind == xlsx.Number || c.Shown.Kind == xlsx.Duration || isNumber(c.Shown.Text)):
		return mergedNumberNote
	case repeats:
		return mergedNote
	case differs:
		return formatNote
	case c.Merged != nil && c.Merged.Right > c.Merged.Left && c.Shown.Text != "":
		return spanningNote
	case c.Unit != "" && c.Unit != "%":
		return unitNote
	}
	return ""
}

// notesOf returns the notes about the rows and some columns, once all rows have been read.
func (s *worksheet) notesOf(columns []Column) []Note {
	names := map[int]string{}
	for _, c := range columns {
		names[c.field+1] = c.Name
		if s.rows.HidesColumn(c.field + 1) {
			s.notes.add(Note{Kind: hiddenColumnNote, Line: s.header, field: c.field + 1})
		}
	}

	for i, n := range s.notes.list {
		s.notes.list[i].Column = names[n.field]
	}
	return slices.DeleteFunc(s.notes.list, func(n Note) bool { return n.field > 0 && n.Column == "" })
}

// Hidden reports whether the workbook hides the row that [Reader.Next] returned.
func (r *Reader) Hidden() bool { return r.sheet != nil && r.sheet.hidden }

func withUnit(number, unit string) string {
	if unit == "" || unit == "%" {
		return number + unit
	}
	return number + " " + unit
}
