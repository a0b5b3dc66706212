package sheet

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
)

// Options overrides the automatic detection.
type Options struct {
	Dialect
	Columns map[string]Reading // by name
	// Types holds the target table's column types by lower-case column name. Values for a text
	// column are not converted.
	Types map[string]string
	// KeepAllRows treats totals, unit rows and additional headers as data.
	KeepAllRows bool
	// SkipInvalid leaves out the rows that cannot be read. So it does with the few cells that would keep
	// a column of numbers or dates as text.
	SkipInvalid bool
	// SkipTotals leaves out the rows that would be [Layout].Suspects.
	SkipTotals bool
	// Nulls lists texts that stand for NULL in every column.
	Nulls []string
	// AsStored names the columns of a workbook that keep their stored values, and RawValues says so of all.
	AsStored  []string
	RawValues bool
	// ShortNames says that the database cuts names to 63 bytes, within which they must differ.
	ShortNames bool
	// TextJSON says that the database has JSON as text, and exports it in strings.
	TextJSON bool
	// TextTimes says that the database compares times as text.
	TextTimes bool
	// PadRows takes the missing last fields of a row as empty.
	PadRows bool
	// Omit names the columns that are left out.
	Omit []string
	// Widen has the types that the import gives to columns of the table, by name: numeric, date, timestamp or text.
	Widen map[string]string
	// Centuries has the century of two-digit years by column name, or by "" for all: 1900, 2000, or past for the
	// latest date that is not after today.
	Centuries map[string]string
	// Zone is the time zone of times without an offset, or empty for UTC.
	Zone string
	// TableColumns names the target table's columns in order. A file without a header takes these names if it has
	// as many columns.
	TableColumns []string

	// These are known once the file has been read.
	keys     []string                 // of JSON
	topTotal int                      // the line of a first row that is left out as the total of the others
	usual    map[string]usualSpelling // by column: rows with other cells are invalid
}

// Layout describes how a file is read.
type Layout struct {
	Dialect
	Rows      int      `json:"rows"`
	EmptyRows int      `json:"empty_rows"` // left out
	Columns   []Column `json:"columns"`    // without those that have neither name nor cells
	// Skipped lists the rows below the header that are not counted in Rows, in line order.
	Skipped []SkippedRow `json:"skipped_rows"`
	// Suspects lists the rows that may be totals, up to [MaxSkipped].
	Suspects []Cell `json:"suspect_rows,omitempty"`
	// Suspect is the last row of the file, if it is such a row.
	Suspect Cell `json:"suspect_row,omitzero"`
	// SuspectHeader is a first row that may be another header.
	SuspectHeader Cell `json:"suspect_header,omitzero"`
	// Notes lists where a workbook shows something else than it stores, and where a century or zone is missing.
	Notes []Note `json:"notes,omitempty"`
	// Lists has the lists of objects in a JSON file that is one object, the longest first.
	Lists []jsonList `json:"lists,omitempty"`
	// ShortRows counts the rows that lack their last fields.
	ShortRows int `json:"short_rows,omitempty"`
	// SkipInvalid and Zone are copied from the [Options].
	SkipInvalid bool   `json:"-"`
	Zone        string `json:"time_zone,omitempty"`

	given      Options
	emptyTexts bool // the file tells them from NULL by quotes, as PostgreSQL does
	sample     []record
	isHead     bool // see [Layout.Head]
	isListOpen bool // List is only the longest of Lists
	dataHeader Cell // the header, if it looks like data
	renamed    bool // a column name was missing, duplicated or numeric
}

// Column describes how a column is read, and why.
type Column struct {
	Name      string  `json:"name"`
	Reading   Reading `json:"read_as"`
	Type      string  `json:"type"`           // in a new table
	Unit      string  `json:"unit,omitempty"` // stripped from values: 12 % becomes 12
	Converted bool    `json:"converted"`      // conversion changes some cells
	Reason    Reason  `json:"reason"`
	Cell
	// Missing is the first text, such as NA, that is read as NULL.
	Missing string `json:"missing,omitempty"`
	// Choices are two readings between which the user must choose, because the table's column would take
	// one of them unasked. They are empty otherwise.
	Choices [2]Reading `json:"choices,omitzero"`
	// NeedsCentury says that the user must choose the century of its dates; see [Options].Centuries.
	NeedsCentury bool `json:"needs_century,omitempty"`
	// Widen is the type that the import gives to the table's column, if any.
	Widen string `json:"widen,omitempty"`

	declared  string // the type of the table's column
	century   string
	lost      Cell      // see [guess.loses]
	inString  Cell      // see [guess.hidesJSON]
	open      []Reading // see [guess.openReadings]
	asText    asText
	whole     bool // the table's column takes only integers
	field     int
	target    target
	wallClock bool // the table's column has dates or times without a zone
	binary    bool // the table's column is a BLOB
}

// Reason explains the choice of a column's reading.
type Reason string

// The reasons. The first five come with a [Cell].
const (
	ByCell      Reason = "cell"      // the cell ruled out the other readings
	Mixed       Reason = "mixed"     // the cell does not fit the column's numbers or dates
	ByOthers    Reason = "others"    // the cell has two readings, and other columns use one of them
	Ambiguous   Reason = "ambiguous" // the cell has two readings, and nothing decides
	maybeSerial Reason = "serial"    // the cell is read as a number, but may be a spreadsheet's date
	Chosen      Reason = "chosen"    // by [Options].Columns
	ByTable     Reason = "table"     // by [Options].Types
	asStored    Reason = "stored"    // the file and the table both give the type, so nothing is converted
	Empty       Reason = "empty"     // there are no cells
)

// Doubtful reports whether the column's reading may be wrong.
func (c Column) Doubtful() bool {
	return c.Reason == Mixed || c.Reason == Ambiguous || c.Reason == maybeSerial
}

// Answers returns the Choices, with a third if a date such as 10-06-01 fits every order.
func (c Column) Answers() []Reading {
	if c.Choices[0] == "" {
		return nil
	}

	if orders := ordersOf(c.Text); len(orders) > len(c.Choices) {
		return orders
	}
	return c.Choices[:]
}

// Appends reports whether the file's table exists.
func (l *Layout) Appends() bool { return len(l.given.Types) > 0 }

// Guessed reports whether the layout involved a guess that the user should review.
func (l *Layout) Guessed() bool {
	return l.HeaderLine > max(l.given.HeaderLine, 1) || l.EmptyRows > 0 ||
		len(l.Skipped) > 0 || l.List != "" || l.renamed ||
		slices.ContainsFunc(l.Notes, Note.needsReview) ||
		slices.ContainsFunc(l.Columns, func(c Column) bool {
			return c.Doubtful() || c.Missing != "" || c.Converted && c.Reason != Chosen
		})
}

// Inspect reads a file to its end, in bounded memory. It fails if the file cannot be read; see also [Layout.Err].
func Inspect(file io.ReadSeeker, o Options) (*Layout, error) {
	if o.JSON {
		return inspectJSON(file, o)
	}
	return inspect(file, o)
}

// errAgain ends a reading of the file that has changed the options.
var errAgain = errors.New("the file must be read again")

// inspect reads a file until the rows that are left out are known, since they must not decide a column's type.
func inspect(file io.ReadSeeker, o Options) (*Layout, error) {
	givenLine := o.HeaderLine
	for {
		l, err := inspectOnce(file, &o)
		if err == nil && !o.addUsual(l) {
			l.renamed = l.renamed || o.HeaderLine != givenLine
			return l, nil
		}
		if err != nil && err != errAgain {
			return nil, err
		}

		if err := rewind(file); err != nil {
			return nil, err
		}
	}
}

// addUsual makes the odd cells of a layout invalid, if such rows are skipped. It reports whether that is news.
func (o *Options) addUsual(l *Layout) bool {
	if !o.SkipInvalid || o.usual != nil || l.Questions().Has(AskList, AskNoHeader, AskHeader, AskTotal) {
		return false
	}

	o.usual = map[string]usualSpelling{}
	for _, c := range l.Columns {
		if c.asText.Odd > 0 && (c.target == newColumn || c.target.typed()) {
			o.usual[c.Name] = c.asText.usual
		}
	}
	return len(o.usual) > 0
}

// inspectOnce returns errAgain if it has found the real header, or a total above the rows, and set that in next.
func inspectOnce(file io.ReadSeeker, next *Options) (*Layout, error) {
	o := *next
	r, header, err := open(file, o)
	if err != nil {
		return nil, err
	}
	if o.JSON {
		o.keys, next.keys = header, header
	}

	given := o
	o.Dialect = r.Dialect

	names := o.namesOf(header)
	o.typeLongNames(names)
	if err := o.check(names); err != nil {
		return nil, err
	}
	o.widenTypes()

	l, guesses := &Layout{given: given, SkipInvalid: o.SkipInvalid, Zone: o.Zone}, make([]*guess, len(names))
	for i, name := range names {
		guesses[i] = newGuess(name, o)
	}
	err = feed(guesses, func(pass func(record) error) error {
		keep := func(row record) error { return l.addRow(guesses, row, pass) }
		if o.KeepAllRows || o.isExact() {
			return r.rows(func(row record) error { return keep(row.clone()) }, l.skipInvalid)
		}

		s := &sieve{layout: l, header: header, next: next, keep: keep}
		if err := r.rows(s.add, l.skipInvalid); err != nil {
			return err
		}
		return s.finish()
	})
	l.ShortRows = r.shortRows
	if err != nil {
		return nil, err
	}
	l.Dialect, l.EmptyRows = r.Dialect, r.EmptyRows
	l.AsShown = !given.RawValues && !o.Lossless && !o.JSON
	l.emptyTexts = !r.overquoted && len(header) > 1
	l.decide(header, guesses)
	if len(l.Columns) == 0 {
		return nil, errors.New("the file has no header row, or all its columns are left out")
	}
	if !o.NoHeader && !o.isExact() && !o.JSON && given.HeaderLine == 0 && looksLikeData(header, guesses) {
		l.dataHeader = startOf(header, l.HeaderLine)
	}
	if r.sheet != nil {
		l.Notes = append(r.sheet.notesOf(l.Columns), l.Notes...)
	}
	if err := l.findAsText(file, guesses); err != nil {
		return nil, err
	}
	return l, nil
}

// addRow counts a row and passes it on, or marks it invalid if a cell does not fit a chosen reading.
func (l *Layout) addRow(guesses []*guess, row record, pass func(record) error) error {
	for i, g := range guesses {
		if err := g.check(row.fields[i], row.kind(i), row.line); err != nil {
			return l.skipInvalid(row.line, err)
		}
	}

	l.Rows++
	if len(l.sample) < sampleRows && row.size() < lookAheadBytes {
		l.sample = append(l.sample, row)
	}
	return pass(row)
}

func (l *Layout) skipInvalid(line int, problem error) error {
	return l.skip(SkippedRow{Cell{Line: line}, InvalidRow, problem.Error()})
}

func open(file io.Reader, o Options) (r *Reader, header []string, err error) {
	o.AsShown = true
	switch {
	case o.JSON:
		r, err = newJSONReader(file, o.Dialect, o.keys)
	case o.List != "":
		err = errors.New("only JSON has lists under keys")
	default:
		r, err = NewReader(file, o.Dialect)
	}
	if err != nil {
		return nil, nil, err
	}
	r.pads = o.PadRows
	r.NoHeader = o.NoHeader

	record, err := r.readHeader(o.TableColumns)
	switch {
	case errors.Is(err, io.EOF):
		return nil, nil, errors.New("the file has no header row")
	case len(record) > MaxColumns:
		return nil, nil, fmt.Errorf("the file has more than %d columns", MaxColumns)
	}
	for _, name := range record {
		if !r.Lossless && !r.JSON {
			name = strings.TrimSpace(name)
		}
		header = append(header, name)
	}

	for i, name := range o.namesOf(header) {
		if r.sheet != nil && (o.RawValues || slices.Contains(o.AsStored, name)) {
			r.sheet.shown[i] = false
		}
	}
	return r, header, err
}

// readHeader returns the names of the columns. A file without a header gets those of its table, or numbers.
func (r *Reader) readHeader(inTable []string) (names []string, err error) {
	if !r.NoHeader {
		names, _, err = r.Next()
		return names, err
	}

	first, err := r.nextRecord()
	if err != nil {
		return nil, err
	}
	r.unread(first)

	for i := range first.fields {
		names = append(names, fmt.Sprint("column_", i+1))
	}
	isNumbered := slices.ContainsFunc(inTable, func(name string) bool { return slices.Contains(names, name) })
	if len(inTable) == len(names) && !isNumbered {
		return inTable, nil
	}
	return names, nil
}

// shortName is the length in bytes to which PostgreSQL cuts a name.
const shortName = 63

// namesOf returns unique column names. An empty or duplicate name gets its number: column_1,
// price_4.
func (o Options) namesOf(header []string) (names []string) {
	limit := math.MaxInt
	if o.ShortNames {
		limit = shortName
	}
	key := func(name string) string { return strings.ToLower(textutil.Truncate(name, limit)) }

	taken := map[string]bool{}
	for i, written := range header {
		written = cmp.Or(written, fmt.Sprint("column_", i+1))
		name := written
		for suffix := ""; taken[key(name)] && len(suffix) < limit; {
			suffix += fmt.Sprint("_", i+1)
			name = textutil.Truncate(written, max(limit-len(suffix), 0)) + suffix
		}

		taken[key(name)] = true
		names = append(names, name)
	}
	return names
}

// typeLongNames adds to Types the names that the table has only in their cut form.
func (o *Options) typeLongNames(names []string) {
	o.Types = maps.Clone(o.Types)
	for _, name := range names {
		if declared, exists := o.Types[strings.ToLower(textutil.Truncate(name, shortName))]; exists && o.ShortNames {
			o.Types[strings.ToLower(name)] = declared
		}
	}
}

func (o Options) check(names []string) error {
	if o.KeepAllRows && o.SkipTotals {
		return errors.New("totals cannot be both kept and skipped; choose one of the two options")
	}

	named := slices.Concat(o.Omit, slices.Sorted(maps.Keys(o.Columns)), slices.Sorted(maps.Keys(o.Widen)))
	for name, century := range o.Centuries {
		if !slices.Contains(centuries, century) {
			return fmt.Errorf("the century %.40q is not one of %s", century, centuries)
		}
		if name != "" {
			named = append(named, name)
		}
	}
	for _, name := range named {
		if !slices.Contains(names, name) {
			return fmt.Errorf("there is no column %q: the file has %.40q", name, names)
		}
	}

	for name, wider := range o.Widen {
		if _, exists := o.Types[strings.ToLower(name)]; !exists {
			return fmt.Errorf("the table has no column %q to widen", name)
		}
		if !slices.Contains(widerTypes, wider) {
			return fmt.Errorf("column %s: %.40q is not one of %s", name, wider, widerTypes)
		}
	}
	for name, reading := range o.Columns {
		if !slices.Contains(Readings(), reading) {
			return fmt.Errorf("column %s: %q is not one of %s", name, reading, Readings())
		}
	}
	return nil
}

var widerTypes = []string{"numeric", "date", "timestamp", "text"}

// widenTypes sets Types to those that the table has once it is widened.
func (o *Options) widenTypes() {
	o.Types = maps.Clone(o.Types)
	for name, wider := range o.Widen {
		o.Types[strings.ToLower(name)] = wider
	}
}

func (l *Layout) decide(header []string, guesses []*guess) {
	inFile := map[Reading]bool{}
	for _, g := range guesses {
		if g.proven() {
			inFile[g.left[0].Reading] = true
		}
	}
	for i, g := range guesses {
		if (header[i] != "" || g.sampled > 0 || g.missing != "") && !slices.Contains(l.given.Omit, g.name) {
			c := g.column(inFile, l.Separator)
			c.field = i
			c.wallClock = g.target == timeTarget && !instantType.MatchString(g.declared)
			l.Columns = append(l.Columns, c)
			l.renamed = l.renamed || c.Name != header[i] || isNumber(c.Name)
			l.Notes = append(l.Notes, g.timeNotes(c)...)
			l.Notes = append(l.Notes, g.codeNotes(c)...)
		}
	}
}
