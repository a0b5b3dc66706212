package sheet

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// verdict is whether a row sums up others.
type verdict int

const (
	isData verdict = iota
	mayBeTotal
	isTotal
)

const totalWords = `(grand |sub-? ?|sous-)?tota(ls?|le|al|ux|les)|sum|somme|suma|somma|` +
	`(gesamt|zwischen|end|teil)?(summe|ergebnis)|(ins)?gesamt(betrag)?|razem|итого|合計|合计|Σ|` +
	`المجموع|average|mean|durchschnitt|mittelwert|moyenne|promedio`

var (
	totalLabel = regexp.MustCompile(`(?i)^(` + totalWords + `)\s*:?$`)
	// totalPhrase is a label like "Total 2026" or "North Total".
	totalPhrase = regexp.MustCompile(`(?i)^(` + totalWords + `)([ :(]|$)| (` + totalWords + `):?$`)
)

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

// gives reports whether a number is the sum or the mean, of at least so many cells.
func (s sum) gives(n number, least int, orMean bool) bool {
	if s.n < least || n.value == 0 {
		return false
	}
	rounding := min(s.step*float64(s.n)/2, math.Abs(s.value)/50) + math.Abs(s.value)*1e-12
	return math.Abs(s.value-n.value) <= rounding ||
		orMean && math.Abs(s.value/float64(s.n)-n.value) <= n.step/2+math.Abs(n.value)*1e-12
}

var marks = [...]string{".", ","}

// columnSums is what the rows of data have had in a column, with each of the decimal marks.
type columnSums struct {
	all, group     [len(marks)]sum // group: since the last total
	numbers, texts int
}

// isText reports whether the column need not be read as numbers any more.
func (c *columnSums) isText() bool { return c.texts > sampleSize && c.texts > c.numbers }

func (c *columnSums) add(cell string) {
	if cell == "" {
		return
	}
	isNumber := false
	for i := 0; i < len(marks) && !c.isText(); i++ {
		if n := numberOf(cell, marks[i]); n.ok {
			c.all[i].add(n)
			c.group[i].add(n)
			isNumber = true
		}
	}
	if isNumber {
		c.numbers++
	} else {
		c.texts++
	}
}

func (c *columnSums) gives(cell string, least int, orMean bool) bool {
	for i, mark := range marks {
		n := numberOf(cell, mark)
		if n.ok && (c.all[i].gives(n, least, orMean) || c.group[i].gives(n, least, orMean)) {
			return true
		}
	}
	return false
}

// totals recognises the rows that sum up those above them.
type totals struct {
	columns []columnSums
	rows    int // of data
}

// evidence is what the cells of a row show, besides its label.
type evidence struct {
	sums, others int // numbers that are, and are not, what their column adds up to
	digits       int // of the longest sum
	texts        int
	gaps         int // empty cells in a column of text that had none so far
}

func (t *totals) evidenceOf(row []string, label, least int, orMean bool) (e evidence) {
	for i, cell := range row {
		c := &t.columns[i]
		switch cell = strings.TrimSpace(cell); {
		case i == label:
		case cell == "" && c.texts == t.rows:
			e.gaps++
		case i < label, missingValue.MatchString(cell), isUnit(cell):
		case c.gives(cell, least, orMean):
			e.sums, e.digits = e.sums+1, max(e.digits, len(cell))
		case isNumber(cell):
			e.others++
		default:
			e.texts++
		}
	}
	return e
}

var meanLabel = regexp.MustCompile(`(?i)average|mean|durchschnitt|mittel|moyenne|promedio`)

// labelOf returns the first cell of a row that is text; -1: there is none.
func labelOf(row []string) (at int, label string) {
	for i, cell := range row {
		if cell = strings.TrimSpace(cell); strings.ContainsFunc(cell, unicode.IsLetter) {
			return i, cell
		}
	}
	return -1, ""
}

// judge takes the next row. A label alone is not enough, since a company may be called Total, and
// neither is one small number that happens to be a sum.
func (t *totals) judge(row []string, isLast bool) verdict {
	if t.columns == nil {
		t.columns = make([]columnSums, len(row))
	}
	v := isData
	if at, label := labelOf(row); t.rows > 0 && len(label) < 100 && (isLast || hasTotalWord(label)) {
		v = t.weigh(row, at, label, isLast)
	}
	for i := range t.columns {
		if c := &t.columns[i]; v == isTotal {
			c.group = [len(marks)]sum{}
		} else {
			c.add(strings.TrimSpace(row[i]))
		}
	}
	if v != isTotal {
		t.rows++
	}
	return v
}

func (t *totals) weigh(row []string, at int, label string, isLast bool) verdict {
	if at >= 0 && isNumber(label) { // an amount with its currency
		at, label = -1, ""
	}
	isExact, least := totalLabel.MatchString(label), 2
	if isExact || totalPhrase.MatchString(label) && t.evidenceOf(row, at, 1, false).gaps > 0 {
		least = 1
	}
	e := t.evidenceOf(row, at, least, meanLabel.MatchString(label))
	onlySums := isLast && e.sums > 0 && e.others == 0
	switch {
	case e.texts > 0:
		return isData
	case totalPhrase.MatchString(label) && e.sums > 0,
		isExact && isLast && e.gaps > 0 && e.others > 0,
		onlySums && e.gaps > 0 && (at < 0 || e.digits > 2),
		onlySums && t.rows > 2 && e.sums > 1 && e.digits > 2:
		return isTotal
	case isExact && isLast && e.others > 0, onlySums && t.rows > 2 && e.digits > 2:
		return mayBeTotal
	}
	return isData
}

// hasTotalWord is totalPhrase, with a quick refusal for most cells: it is asked for every row.
func hasTotalWord(label string) bool {
	label = strings.TrimRight(label, ": ")
	first, last := label, label
	if at := strings.IndexAny(label, " :("); at >= 0 {
		first, last = label[:at], label[strings.LastIndexByte(label, ' ')+1:]
	}
	return totalLabel.MatchString(first) || last != first && totalLabel.MatchString(last)
}
