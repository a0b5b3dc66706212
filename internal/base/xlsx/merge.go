package xlsx

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"

	"trivet/internal/base/lazyregexp"
)

// Range is a rectangle of merged cells. Rows and columns count from 1.
type Range struct{ Top, Bottom, Left, Right int }

// String returns the range as in A2:A4.
func (r Range) String() string {
	return fmt.Sprintf("%s%d:%s%d", lettersOf(r.Left), r.Top, lettersOf(r.Right), r.Bottom)
}

func lettersOf(column int) string {
	if column == 0 {
		return ""
	}
	return lettersOf((column-1)/26) + string(rune('A'+(column-1)%26))
}

// arrangement holds what a sheet says about its cells outside of the rows.
type arrangement struct {
	hiddenColumns []Range
	merges        []Range // those that have not begun, from the top
	open          []Cell  // the first cells of those that have
}

var (
	mergeTag     = lazyregexp.New(`^(?:\w+:)?mergeCell\s[^>]*?ref=["']([A-Z]{1,3})(\d{1,7}):([A-Z]{1,3})(\d{1,7})["']`)
	hiddenTag    = lazyregexp.New(`^(?:\w+:)?col\s[^>]*?hidden=["'](?:1|true)`)
	columnBounds = lazyregexp.New(`\s(?:min|max)=["'](\d{1,5})["']`)
)

// arrangementOf reads a sheet's merged cells and hidden columns. The former follow the rows, so it searches
// for their tags: decoding all XML would double the time of an import.
func (w *Workbook) arrangementOf(s Sheet) (a arrangement, _ error) {
	file, err := w.archive.Open(s.part)
	if err != nil {
		return a, damaged(err)
	}
	defer file.Close()

	for in := bufio.NewReader(file); len(a.merges) <= maxRows; {
		tag, err := in.ReadSlice('<')
		if err == io.EOF {
			slices.SortFunc(a.merges, func(a, b Range) int { return a.Top - b.Top })
			return a, nil
		}
		if err != nil && err != bufio.ErrBufferFull {
			return a, damaged(err)
		}

		if bytes.Contains(tag, []byte("mergeCell")) || bytes.Contains(tag, []byte("hidden")) {
			a.add(string(tag))
		}
	}
	return a, fmt.Errorf("the sheet has more than %d merged ranges; save it as CSV", maxRows)
}

func (a *arrangement) add(tag string) {
	number := func(digits string) int {
		n, _ := strconv.Atoi(digits) // the patterns have checked it
		return n
	}

	if m := mergeTag.FindStringSubmatch(tag); m != nil {
		a.merges = append(a.merges, Range{number(m[2]), number(m[4]), columnOf(m[1]), columnOf(m[3])})
	}
	if m := columnBounds.FindAllStringSubmatch(tag, 2); len(m) == 2 && hiddenTag.MatchString(tag) && len(a.hiddenColumns) < maxColumns {
		one, other := number(m[0][1]), number(m[1][1])
		a.hiddenColumns = append(a.hiddenColumns, Range{Left: min(one, other), Right: max(one, other)})
	}
}

// HidesColumn reports whether the sheet hides a column, counted from 1.
func (a *arrangement) HidesColumn(column int) bool {
	return slices.ContainsFunc(a.hiddenColumns, func(r Range) bool { return r.Left <= column && column <= r.Right })
}

// merge makes each row of a range show the range's value in its first column, and nothing in the others.
func (r *Rows) merge(cells []Cell) []Cell {
	r.open = slices.DeleteFunc(r.open, func(c Cell) bool { return c.Merged.Bottom < r.number })
	for ; len(r.merges) > 0 && r.merges[0].Top <= r.number; r.merges = r.merges[1:] {
		// Only ranges that overlap can outnumber the columns.
		if m := &r.merges[0]; m.Top == r.number && m.Left <= len(cells) && len(r.open) < maxColumns {
			cells[m.Left-1].Merged = m
			r.open = append(r.open, cells[m.Left-1])
		}
	}

	for _, first := range r.open {
		m := first.Merged
		added := max(m.Left-len(cells), 0)
		cells = append(cells, make([]Cell, added)...)
		r.bytes += int64(1 + added + len(first.Shown.Text)) // the next row checks the limit

		first.Stored = cells[m.Left-1].Stored
		cells[m.Left-1] = first
		for i := m.Left; i < min(m.Right, len(cells)) && cells[i].Merged == nil; i++ {
			cells[i] = Cell{Stored: cells[i].Stored, Merged: m}
		}
	}
	return cells
}
