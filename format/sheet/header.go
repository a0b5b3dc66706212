package sheet

import (
	"slices"
	"strings"

	"trivet/internal/base/xlsx"
)

// joinHeader makes one header of the rows that merged cells bind together: "2026" above "Q1" and "Q2"
// gives "2026 Q1" and "2026 Q2". It returns the number of rows that it has taken up.
func (s *worksheet) joinHeader() (joined int) {
	for joined < maxHeaderRows && joined+2 < len(s.ahead) && continuesHeader(s.ahead[joined], s.ahead[joined+1], s.ahead[joined+2:]) {
		joined++
	}
	if joined == 0 {
		return 0
	}

	names := make([]xlsx.Cell, s.width)
	for i := range names {
		var parts []string
		for _, row := range s.ahead[:joined+1] {
			parts = append(parts, row.covering(i).Shown.Text)
		}
		name := strings.Join(strings.Fields(strings.Join(slices.Compact(parts), " ")), " ")
		names[i].Shown = xlsx.Value{Kind: xlsx.Text, Text: name}
	}

	s.ahead[0].cells = names
	s.ahead = slices.Delete(s.ahead, 1, joined+1)
	return joined
}

// continuesHeader reports whether a row has only words, and is either merged with the header above it, or
// stands between a heading of several columns and their numbers.
func continuesHeader(above, row sheetRow, below []sheetRow) bool {
	isData := func(c xlsx.Cell) bool { return c.Stored.Kind > xlsx.Text && !year.MatchString(c.Stored.Text) }
	if row.line != above.line+1 || slices.ContainsFunc(row.cells, isData) {
		return false
	}

	for i, c := range row.cells {
		heading := above.covering(i).Merged
		hasNumber := func(r sheetRow) bool { return i < len(r.cells) && isData(r.cells[i]) }
		isName := !missingValue.MatchString(c.Stored.Text) && (c.Stored.Kind == xlsx.Number || !isValue(c.Stored.Text))
		if heading != nil && (heading.Bottom >= row.line || isName && slices.ContainsFunc(below, hasNumber)) {
			return true
		}
	}
	return false
}

// covering returns the cell whose value is seen in a field: its own, or that of a merged range.
func (r sheetRow) covering(field int) xlsx.Cell {
	if field < len(r.cells) && r.cells[field].Merged == nil {
		return r.cells[field]
	}

	m := r.cells[min(field, len(r.cells)-1)].Merged
	if m == nil || m.Right <= field {
		return xlsx.Cell{}
	}
	return r.cells[m.Left-1]
}

// looksLikeData reports whether a header has the dates and numbers of the rows below it.
func looksLikeData(header []string, guesses []*guess) bool {
	values := 0
	for i, g := range guesses {
		name := header[i]
		isLikeCells := slices.ContainsFunc(g.left, func(h *hypothesis) bool {
			_, ok := h.read(name)
			return ok && h.Reading != Text
		})

		switch {
		case name == "", g.left[0].Reading == Text, year.MatchString(name), g.target.isMissing(name):
		case isLikeCells && isValue(name):
			values++
		case !isLikeCells && g.first.Line != 0:
			return false
		}
	}
	return values > 0
}
