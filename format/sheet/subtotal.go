package sheet

import (
	"math"
	"slices"
	"strings"
)

// A row with a word for a total and the exact sums of the rows above it may still be data. It is a
// subtotal for certain if the total in the last row does not count it, so it waits for that row.

// Limits on the rows that wait. Beyond them, further subtotals count as data.
const (
	maxSubtotals     = MaxSkipped / 2
	maxSubtotalBytes = 4 << 20
	maxGroups        = 64 // that a subtotal of a higher level may span
)

// amounts holds a number under each decimal mark.
type amounts [len(marks)]float64

// subtotalSums describes the subtotals of a column so far.
type subtotalSums struct {
	sum    amounts
	starts []amounts // the sum of the data above each of the latest groups
}

// data returns the sum of a column without its subtotals.
func (c *columnSums) data() (sum amounts) {
	for i := range marks {
		sum[i] = c.all[i].value - c.subtotals.sum[i]
	}
	return sum
}

// exceeds reports whether the sum of all numbers above a cell exceeds it by exactly rest.
func (c *columnSums) exceeds(cell string, rest amounts) bool {
	for i, mark := range marks {
		n, all := numberOf(cell, mark), c.all[i]
		if n.ok && all.n > 0 && math.Abs(all.value-rest[i]-n.value) <= 1e-9+math.Abs(all.value)*1e-12 {
			return true
		}
	}
	return false
}

// equalsData reports whether a cell is the exact sum of the numbers above it that are no subtotals.
func (c *columnSums) equalsData(cell string) bool { return c.exceeds(cell, c.subtotals.sum) }

// equalsGroups reports whether a cell is the exact sum of the data since the top or since a subtotal.
func (c *columnSums) equalsGroups(cell string) bool {
	for _, rest := range slices.Backward(c.subtotals.starts) {
		for i := range marks {
			rest[i] += c.subtotals.sum[i]
		}
		if c.exceeds(cell, rest) {
			return true
		}
	}
	return c.equalsData(cell)
}

// isSubtotal reports whether a row has a label of a total and, after it, only exact sums. The name of its
// group may come first.
func (t *totals) isSubtotal(row []string, l label) bool {
	at := l.at
	if !l.isTotal && at >= 0 {
		l = labelOf(row[at+1:])
		at += 1 + l.at
	}
	if !l.isTotal || l.isMean {
		return false
	}

	hasSum := false
	for i := at + 1; i < len(row); i++ {
		cell := strings.TrimSpace(row[i])
		if isBlank(cell) {
			continue
		}
		if !t.columns[i].equalsGroups(cell) {
			return false
		}
		hasSum = hasSum || l.isExact || isNonZero(cell)
	}
	return hasSum
}

// addSubtotal takes the row that was just added out of the sums of the data. It reports false if too many
// rows wait already.
func (t *totals) addSubtotal(row []string) bool {
	const cellOverhead = 16
	t.subtotals++
	t.subtotalBytes += len(strings.Join(row, "")) + cellOverhead*len(row)
	if t.subtotals > maxSubtotals || t.subtotalBytes > maxSubtotalBytes {
		return false
	}

	for i, cell := range row {
		s := &t.columns[i].subtotals
		for j, mark := range marks {
			s.sum[j] += numberOf(strings.TrimSpace(cell), mark).value
		}
		s.starts = append(s.starts[max(len(s.starts)-maxGroups, 0):], t.columns[i].data())
	}
	return true
}

// skipSubtotals leaves out the rows that wait.
func (s *sieve) skipSubtotals() error {
	for _, r := range s.subtotals {
		if err := s.skip(r, TotalRow); err != nil {
			return err
		}
	}
	s.subtotals = nil

	s.layout.Suspects = slices.DeleteFunc(s.layout.Suspects, func(c Cell) bool { return s.layout.skips(c.Line) })
	return nil
}

// judgeFirst classifies the first row, once the others are summed up.
func (s *sieve) judgeFirst() error {
	if s.first.line == 0 || s.next.topTotal != 0 {
		return nil
	}

	switch v := s.totals.judgeFirst(s.first.fields); {
	case v == isTotal, v == mayBeTotal && s.next.SkipTotals:
		s.next.topTotal = s.first.line
		return errAgain
	case v == mayBeTotal:
		s.layout.Suspects = slices.Insert(s.layout.Suspects, 0, startOf(s.first.fields, s.first.line))
	}
	return nil
}

// finish classifies the first and the last rows of the file, and keeps those that still wait.
func (s *sieve) finish() error {
	if err := s.release(0); err != nil {
		return err
	}
	if err := s.judgeFirst(); err != nil {
		return err
	}

	for _, r := range s.subtotals {
		if err := s.keep(r); err != nil {
			return err
		}
	}
	return nil
}
