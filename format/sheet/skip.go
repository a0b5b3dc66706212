package sheet

import (
	"fmt"
	"slices"
	"strings"
)

// MaxSkipped limits the rows skipped in one file, so that each can be reported.
const MaxSkipped = 10_000

// SkipReason explains why a row is skipped.
type SkipReason string

// The reasons for skipping a row. The first three are for rows that are not data.
const (
	TotalRow   SkipReason = "total"
	UnitsRow   SkipReason = "units"
	HeaderRow  SkipReason = "header"
	InvalidRow SkipReason = "invalid" // the row is malformed, or the table refuses it
)

// SkippedRow is a row that is not imported. Its cell has the beginning of the row.
type SkippedRow struct {
	Cell
	Reason  SkipReason `json:"reason"`
	Problem string     `json:"problem,omitempty"` // what is wrong with an invalid row, in English
}

// Invalid returns how many of the skipped rows are invalid.
func (l *Layout) Invalid() (n int) {
	for _, row := range l.Skipped {
		if row.Reason == InvalidRow {
			n++
		}
	}
	return n
}

// Refuse moves a row from Rows to Skipped because the table rejected it.
func (l *Layout) Refuse(line int, problem string) {
	l.Rows--
	l.Skipped = slices.Insert(l.Skipped, l.skippedBefore(line),
		SkippedRow{Cell{Line: line}, InvalidRow, problem})
}

func (l *Layout) skippedBefore(line int) int {
	at, _ := slices.BinarySearchFunc(l.Skipped, line,
		func(row SkippedRow, line int) int { return row.Line - line })
	return at
}

func (l *Layout) skips(line int) bool {
	at := l.skippedBefore(line)
	return at < len(l.Skipped) && l.Skipped[at].Line == line
}

func (l *Layout) skip(row SkippedRow) error {
	l.Skipped = slices.Insert(l.Skipped, l.skippedBefore(row.Line), row)
	if len(l.Skipped) <= MaxSkipped {
		return nil
	}
	first := l.Skipped[0]
	if first.Reason != InvalidRow {
		return fmt.Errorf("more than %d rows look like totals or headers, the first in line %d; "+
			"remove them, or keep them with --keep-all-rows", MaxSkipped, first.Line)
	}
	return fmt.Errorf("more than %d rows are invalid; check the separator and the header: %s",
		MaxSkipped, first.Problem)
}

// suspect points out a row that is kept, though it may be a total.
func (l *Layout) suspect(row Cell, isLast bool) {
	if len(l.Suspects) < MaxSkipped {
		l.Suspects = append(l.Suspects, row)
	}
	if isLast {
		l.Suspect = row
	}
}

func startOf(row []string, line int) Cell {
	var cells []string
	for _, cell := range row {
		if cell = strings.TrimSpace(cell); cell != "" && len(cells) < 20 {
			cells = append(cells, fmt.Sprintf("%.40s", cell))
		}
	}
	return cellAt(line, strings.Join(cells, " | "))
}
