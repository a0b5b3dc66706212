package sheet

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// Limits on the lookahead used to classify the rows below the header.
const (
	lookAheadRows  = 20
	lookAheadBytes = 1 << 20
	maxHeaderRows  = 2 // besides the first
)

// sieve separates data rows from the extra headers and totals that spreadsheets add. It buffers
// rows until it has enough lookahead.
type sieve struct {
	layout *Layout
	header []string
	keep   func(record) error

	next *Options // see [inspectOnce]

	held    []record
	bytes   int
	started bool // the first rows below the header have been classified
	totals  totals

	subtotals []record // they wait for the last row
	first     record   // of the data; it may be the total of the others
}

func (s *sieve) add(row record) error {
	s.held = append(s.held, row.clone())
	s.bytes += row.size()
	if !s.started && len(s.held) < lookAheadRows && s.bytes < lookAheadBytes {
		return nil
	}
	return s.release(1)
}

// release classifies all buffered rows but the last few. few is 0 at the end of the file.
func (s *sieve) release(few int) error {
	if !s.started && !s.next.JSON && !s.next.NoHeader {
		if err := s.skipHeaders(); err != nil {
			return err
		}
	}
	s.started = true
	for ; len(s.held) > few; s.held = s.held[1:] {
		if err := s.judge(s.held[0], len(s.held) == 1); err != nil {
			return err
		}
	}
	return nil
}

// skipHeaders classifies the rows directly below the header.
func (s *sieve) skipHeaders() error {
	for n := 0; n < maxHeaderRows && len(s.held) > 1; n++ {
		row := s.held[0]
		shape := shapeOf(row.fields, s.below())
		reason := s.headerReason(row.fields, shape)
		hasName := s.hasName(row.fields, shape)
		isBetter := reason == HeaderRow && (hasName || len(shape.words) > 1) && s.isMerged(row.fields) && distinct(row.fields) == len(row.fields)

		switch {
		case isBetter && s.next.HeaderLine == 0: // "Order,,Money" above "id,customer,amount"
			s.next.HeaderLine = row.line
			return errAgain
		case reason == UnitsRow, reason == HeaderRow && (isBetter || hasName && !s.isMerged(row.fields)):
			if err := s.skip(row, reason); err != nil {
				return err
			}
			s.held = s.held[1:]
		case reason == HeaderRow, s.mayBeHeader(row.fields, shape):
			s.layout.SuspectHeader = startOf(row.fields, row.line)
			return nil
		default:
			return nil
		}
	}
	return nil
}

// below returns the buffered rows after the first. It omits repeated headers, which would make numeric
// columns look like text.
func (s *sieve) below() []record {
	return slices.DeleteFunc(slices.Clone(s.held[1:]), s.repeatsHeader)
}

func (s *sieve) repeatsHeader(r record) bool {
	isName := func(name, cell string) bool { return name == strings.TrimSpace(cell) }
	return len(s.header) > 1 && !s.next.JSON && slices.EqualFunc(s.header, r.fields, isName)
}

func (s *sieve) skip(r record, reason SkipReason) error {
	return s.layout.skip(SkippedRow{Cell: startOf(r.fields, r.line), Reason: reason})
}

func (s *sieve) judge(r record, isLast bool) error {
	if s.repeatsHeader(r) {
		return s.skip(r, HeaderRow)
	}
	if r.line == s.next.topTotal {
		return s.skip(r, TotalRow)
	}
	if s.first.line == 0 {
		s.first = r
	}

	verdict, waits := s.totals.judge(r.fields, isLast)
	switch verdict {
	case isGrandTotal:
		return cmp.Or(s.skipSubtotals(), s.skip(r, TotalRow))
	case isTotal:
		return s.skip(r, TotalRow)
	case mayBeTotal:
		if s.next.SkipTotals {
			return s.skip(r, TotalRow)
		}
		s.layout.suspect(startOf(r.fields, r.line), isLast)
	}

	if waits {
		s.subtotals = append(s.subtotals, r)
		return nil
	}
	return s.keep(r)
}

var (
	// missingValue matches the texts that stand for no value.
	missingValue = lazyregexp.New(
		`(?i)^([-–—?./x*]*|#?n[./ ]?[ad]\.?|#.*|k\. ?a\.|nan|null|nil|` +
			`none|\\N|tb[acd]|unknown|unbekannt|missing|pending|open|offen|` +
			`error|free|absent|no .*|not .*)$`)
	unitName = lazyregexp.New(
		`^(?:in )?(?:[kmcdµμnhMG]?(?:g|m|l|L|s|W|Wh|V|A|Ah|Hz|Pa|J|N|B|mol|bar)` +
			`[²³23]?|t|h|d|K|°[CF]?|deg ?[CF]?|‰|ppm|ppb|rpm|dB|psi|mph|kcal|ha|oz|lbs?|ft|in|mi|min|sec|` +
			`(?i:pcs?|pieces?|units?|count|stk|stück|std|days?|hours?|minutes?|seconds?|years?|tage|jahre|` +
			`meters?|metres?|percent|prozent|euros?|dollars?|[kmt]eur|` +
			`(?:yyyy|jjjj|dd|tt|mm|hh)(?:[-./: ](?:yyyy|jjjj|dd|tt|mm|hh|ss))+))\.?$`)
	bracketed = lazyregexp.New(`^[(\[].*[)\]]$`)
	unitsName = lazyregexp.New(`(?i)^(units?|einheit(en)?|unités?|unidad(es)?):?$`)
)

func isUnit(cell string) bool {
	if bracketed.MatchString(cell) {
		return !missingValue.MatchString(cell[1 : len(cell)-1])
	}
	for part := range strings.SplitSeq(cell, "/") {
		if !unitName.MatchString(part) && !units.MatchString(strings.TrimPrefix(part, "in ")) {
			return false
		}
	}
	return true
}

// isValue reports whether a cell is a number or a date.
func isValue(cell string) bool {
	return slices.ContainsFunc(Readings(), func(r Reading) bool {
		v, ok := r.read(cell)
		return ok && r != Text && !v.extended && !v.rare
	})
}

// shape counts how the cells of a row differ from the columns below them.
type shape struct {
	values int // numbers and dates
	years  int // among them
	units  int // above numbers
	// isLetter reports that the only unit is a single letter, which may also be a size or a grade.
	isLetter bool
	words    map[string]bool // other text above numbers
	texts    int             // above text, and no units
	gaps     int             // empty cells above a text column with no other empty cell
}

func shapeOf(row []string, below []record) shape {
	s := shape{words: map[string]bool{}}
	for i, cell := range row {
		var values, texts, empty int
		for _, r := range below {
			switch other := strings.TrimSpace(r.fields[i]); {
			case missingValue.MatchString(other):
				empty++
			case isValue(other):
				values++
			default:
				texts++
			}
		}
		isNumeric := values > 0 && texts <= maxHeaderRows && texts <= values/2
		switch cell = strings.TrimSpace(cell); {
		case cell == "" && !isNumeric && empty == 0, i == 0 && unitsName.MatchString(cell):
			s.gaps++
		case missingValue.MatchString(cell):
		case isValue(cell):
			s.values++
			if year.MatchString(cell) {
				s.years++
			}
		case !isNumeric:
			s.texts++
		case isUnit(cell):
			s.units, s.isLetter = s.units+1, s.units == 0 && len(cell) == 1 && cell != "%"
		default:
			s.words[cell] = true
		}
	}
	return s
}

// headerReason returns why a row directly below the header is not data, or "" if it is data. One
// word in a numeric column is not enough, since people write missing values that way.
func (s *sieve) headerReason(row []string, shape shape) SkipReason {
	switch {
	case shape.values > 0, shape.isLetter && shape.texts > 0:
		return ""
	case shape.units > 0 && len(shape.words) == 0:
		return UnitsRow
	case shape.units+len(shape.words) > 1,
		len(shape.words) == 1 && (s.isMerged(row) || shape.gaps > 0 && shape.texts == 0 || s.hasName(row, shape)):
		return HeaderRow
	}
	return ""
}

// isMerged reports whether the header has fewer names than a row has cells, as if some spanned several columns.
func (s *sieve) isMerged(row []string) bool { return distinct(s.header) < filled(row) }

// distinct counts the different cells of a row that are not empty.
func distinct(row []string) int {
	cells := map[string]bool{}
	for _, cell := range row {
		cells[strings.TrimSpace(cell)] = true
	}
	delete(cells, "")
	return len(cells)
}

// mayBeHeader reports whether the first row has years below a heading, or typical names that no other row has.
func (s *sieve) mayBeHeader(row []string, shape shape) bool {
	if shape.values > 0 {
		return shape.years == shape.values && shape.gaps > 0 && shape.texts == 0
	}

	for i, cell := range row {
		recurs := slices.ContainsFunc(s.below(), func(r record) bool { return r.fields[i] == cell })
		if textsName.MatchString(cell) && !recurs {
			return true
		}
	}
	return s.hasName(row, shape)
}

// textsName matches common names of text columns.
var textsName = lazyregexp.New(`(?i)^ *((first|last|full|sur|vor|nach)[ _]?name|name|e-?mail( address)?|` +
	`address|city|country|description|adresse|ort|stadt|beschreibung|nom|prénom|ville|nombre|apellidos?|ciudad) *$`)

// numbersName matches common names of numeric columns.
var numbersName = lazyregexp.New(`(?i)^(quantity|qty|amount|price|value|number|weight|cost|` +
	`menge|anzahl|betrag|preis|wert|gewicht|quantité|montant|prix|valeur|cantidad|importe|precio)\.?$`)

// hasName reports whether a row repeats a header name or has a typical column name above numbers.
func (s *sieve) hasName(row []string, shape shape) bool {
	for i, cell := range row {
		cell = strings.TrimSpace(cell)
		if cell != "" && strings.EqualFold(cell, s.header[i]) ||
			shape.words[cell] && numbersName.MatchString(cell) {
			return true
		}
	}
	return false
}
