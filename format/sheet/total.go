package sheet

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// verdict classifies a row as data or as a total.
type verdict int

const (
	isData verdict = iota
	mayBeTotal
	isTotal
	isGrandTotal // a total that does not count the subtotals
)

// The labels of rows that sum up others, in lower case.
var (
	totalLabels = setOf(`total totals totale totaal totaux totales subtotal sub-total
		sous-total sum somme suma somma summe gesamtsumme zwischensumme endsumme teilsumme ergebnis
		gesamtergebnis teilergebnis gesamt insgesamt gesamtbetrag razem итого 合計 合计 σ المجموع`)
	meanLabels = setOf(`average mean durchschnitt mittelwert moyenne promedio`)
)

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

// label is the first cell of a row that has letters.
type label struct {
	at      int  // -1: there is none
	isTotal bool // the cell begins or ends with a total label: "Total 2026", "North Total"
	isExact bool // the cell has no other words
	isMean  bool
}

// labelStarts has the pairs of letters with which the labels in ASCII begin.
var labelStarts = func() (starts [32][32]bool) {
	for _, labels := range []map[string]bool{totalLabels, meanLabels} {
		for word := range labels {
			starts[word[0]%32][word[1]%32] = true
		}
	}
	return starts
}()

// mayHaveLabel is a quick test that each cell with a label passes. It spares most rows the search for words.
func mayHaveLabel(cell string) bool {
	for i := range len(cell) - 1 {
		if (i == 0 || !isLetter(cell[i-1])) && (cell[i] >= utf8.RuneSelf || labelStarts[cell[i]%32][cell[i+1]%32]) {
			return true
		}
	}
	return false
}

func labelOf(row []string) label {
	at := slices.IndexFunc(row, func(cell string) bool {
		return strings.ContainsFunc(cell, unicode.IsLetter)
	})
	const longest = 100
	if at < 0 || len(row[at]) > longest {
		return label{at: at}
	}
	if !mayHaveLabel(row[at]) {
		return label{at: at}
	}

	var first, last string
	words := 0
	for last = range strings.FieldsFuncSeq(row[at], func(r rune) bool { return r == ':' || unicode.IsSpace(r) }) {
		if words++; words == 1 {
			first = last
		}
	}

	first, last = strings.ToLower(first), strings.ToLower(last)
	l := label{at: at, isMean: meanLabels[first] || meanLabels[last]}
	l.isTotal = l.isMean || totalLabels[first] || totalLabels[last]
	l.isExact = l.isTotal && (words == 1 || words == 2 && first == "grand")
	return l
}

// sum adds up the numbers of a column.
type sum struct {
	value float64
	n     int
	step  float64 // the largest unit of a last decimal, by which the cells may be rounded
}

type number struct {
	value, step float64
	ok          bool
}

func numberOf(cell, mark string) number {
	if cell != "" && len(cell) <= integerDigits && allDigits(cell) {
		n, _ := strconv.Atoi(cell) // they are digits
		return number{float64(n), 0, true}
	}
	v, ok := readNumber(cell, mark)
	if !ok {
		return number{}
	}
	value, err := strconv.ParseFloat(v.text, 64)
	if _, fraction, _ := strings.Cut(v.text, "."); fraction != "" {
		return number{value, math.Pow10(-len(fraction)), err == nil}
	}
	return number{value, 0, err == nil}
}

func (s *sum) add(n number) { s.value, s.n, s.step = s.value+n.value, s.n+1, max(s.step, n.step) }

// gives reports whether n is the sum (or, with orMean, the mean) of at least least cells.
func (s sum) gives(n number, least int, orMean bool) bool {
	if s.n < least || n.value == 0 {
		return false
	}
	rounding := min(s.step*float64(s.n)/2, math.Abs(s.value)/50) + math.Abs(s.value)*1e-12
	return math.Abs(s.value-n.value) <= rounding ||
		orMean && math.Abs(s.value/float64(s.n)-n.value) <= n.step/2+math.Abs(n.value)*1e-12
}

var marks = [...]string{".", ","}

// columnSums accumulates the rows of a column, once for each decimal mark.
type columnSums struct {
	all    [len(marks)]sum
	plain  [len(marks)]sum // without the rows that may be totals
	group  [len(marks)]sum // since the last such row
	misses [len(marks)]int // cells that are no number
	texts  int             // with neither mark

	subtotals subtotalSums
}

func (c *columnSums) add(cell string) {
	if cell == "" {
		return
	}
	isNumber := false
	for i, mark := range marks {
		if c.misses[i] > sampleSize && c.misses[i] > c.all[i].n {
			continue // wrong mark for this column; skip the costly parse
		}
		if n := numberOf(cell, mark); n.ok {
			c.all[i].add(n)
			c.plain[i].add(n)
			c.group[i].add(n)
			isNumber = true
		} else {
			c.misses[i]++
		}
	}
	if !isNumber {
		c.texts++
	}
}

// endGroup adds the cell of a row that may be a total.
func (c *columnSums) endGroup(cell string) {
	c.group = [len(marks)]sum{}
	for i, mark := range marks {
		if n := numberOf(cell, mark); n.ok {
			c.all[i].add(n)
		}
	}
}

// equals reports whether a cell is the exact sum of all numbers above it.
func (c *columnSums) equals(cell string) bool { return c.exceeds(cell, amounts{}) }

func (c *columnSums) gives(cell string, least int, orMean bool) bool {
	for i, mark := range marks {
		n := numberOf(cell, mark)
		if n.ok && (c.plain[i].gives(n, least, orMean) || c.group[i].gives(n, least, orMean)) {
			return true
		}
	}
	return false
}

// totals detects rows that total the rows above them, or in the first row those below.
type totals struct {
	columns []columnSums
	rows    int // number of data rows

	subtotals, subtotalBytes int
}

// evidence summarizes the cells of a row, apart from its label.
type evidence struct {
	sums, others int // numbers that are, and are not, what their column adds up to
	digits       int // digits of the longest sum
	texts        int
	gaps         int // empty cells in a column of text that had none so far
}

func (t *totals) evidenceOf(row []string, l label, least int) (e evidence) {
	for i, cell := range row {
		c := &t.columns[i]
		switch cell = strings.TrimSpace(cell); {
		case i == l.at:
		case cell == "" && c.texts == t.rows:
			e.gaps++
		case i < l.at, missingValue.MatchString(cell), isUnit(cell):
		case c.gives(cell, least, l.isMean):
			e.sums, e.digits = e.sums+1, max(e.digits, len(cell))
		case isNumber(cell):
			e.others++
		default:
			e.texts++
		}
	}
	return e
}

// judge classifies the next row. waits is set if the last row may show it to be a subtotal.
func (t *totals) judge(row []string, isLast bool) (v verdict, waits bool) {
	if t.columns == nil {
		t.columns = make([]columnSums, len(row))
	}

	l := labelOf(row)
	isMargin := l.at >= 0 && row[l.at] == "All" // as pandas names it; only its sums make that word a label
	switch {
	case isLast && t.isUnmistakable(row, label{at: l.at, isExact: l.isExact || isMargin, isMean: l.isMean}, (*columnSums).equals):
		return isTotal, false
	case isLast && t.isUnmistakable(row, l, (*columnSums).equalsData):
		return isGrandTotal, false
	}

	isSubtotal := t.isSubtotal(row, l) // before the sums include the row
	v = t.add(row, l, isLast)
	return v, isSubtotal && t.addSubtotal(row)
}

// judgeFirst classifies the first row as if it were the last. It takes that row out of the sums, which are then spent.
func (t *totals) judgeFirst(row []string) verdict {
	t.rows--
	for i, cell := range row {
		t.columns[i].keepOthers(strings.TrimSpace(cell))
	}

	switch l := labelOf(row); {
	case t.isUnmistakable(row, l, (*columnSums).equals):
		return isTotal
	case t.rows > 0 && t.resemblesTotal(row, l, true):
		return mayBeTotal
	}
	return isData
}

// keepOthers leaves only the sums of the data without its first cell.
func (c *columnSums) keepOthers(first string) {
	isNumber := false
	for i, mark := range marks {
		if n := numberOf(first, mark); n.ok {
			c.plain[i].value -= n.value
			c.plain[i].n--
			isNumber = true
		}
	}

	if first != "" && !isNumber {
		c.texts--
	}
	c.all, c.group = c.plain, c.plain
}

// add adds a row to the sums, as data or as what may be a total.
func (t *totals) add(row []string, l label, isLast bool) verdict {
	if t.rows > 0 && (isLast || l.isTotal) && t.resemblesTotal(row, l, isLast) {
		for i, cell := range row {
			t.columns[i].endGroup(strings.TrimSpace(cell))
		}
		return mayBeTotal
	}
	for i, cell := range row {
		t.columns[i].add(strings.TrimSpace(cell))
	}
	t.rows++
	return isData
}

// isUnmistakable reports whether a row has only a word for a total and, after it, the exact sums of
// several rows.
func (t *totals) isUnmistakable(row []string, l label, isSum func(*columnSums, string) bool) bool {
	if !l.isExact || l.isMean || t.rows < 2 {
		return false
	}
	hasSum := false
	for i, cell := range row {
		cell = strings.TrimSpace(cell)
		if i == l.at || isBlank(cell) {
			continue
		}
		if i < l.at || !isSum(&t.columns[i], cell) {
			return false
		}
		hasSum = hasSum || isNonZero(cell)
	}
	return hasSum
}

func isBlank(cell string) bool { return strings.Trim(cell, "-–—") == "" }

func isNonZero(number string) bool { return strings.ContainsAny(number, "123456789") }

// resemblesTotal reports whether a row is worth pointing out. A label alone is not enough, since a
// company may be called Total, nor is one small number that happens to match a sum.
func (t *totals) resemblesTotal(row []string, l label, isLast bool) bool {
	if isLast && t.hasLabelAndSum(row) {
		return true
	}
	if l.at >= 0 && isNumber(row[l.at]) { // an amount with its currency
		l = label{at: -1}
	}
	e := t.evidenceOf(row, l, 2)
	if l.isExact || l.isTotal && e.gaps > 0 {
		e = t.evidenceOf(row, l, 1)
	}
	onlySums := isLast && e.sums > 0 && e.others == 0
	return e.texts == 0 && (l.isTotal && e.sums > 0 ||
		l.isExact && isLast && e.others > 0 ||
		onlySums && e.gaps > 0 && (l.at < 0 || e.digits > 2) ||
		onlySums && t.rows > 2 && e.digits > 2)
}

// hasLabelAndSum reports whether a row has a word for a total and an exact sum, in any of its cells.
func (t *totals) hasLabelAndSum(row []string) bool {
	var hasLabel, hasSum bool
	for i, cell := range row {
		hasLabel = hasLabel || labelOf(row[i:i+1]).isExact
		hasSum = hasSum || t.columns[i].equals(strings.TrimSpace(cell))
	}
	return hasLabel && hasSum
}
