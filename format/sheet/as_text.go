package sheet

import (
	"io"
	"slices"

	"trivet/internal/base/lazyregexp"
)

// asText describes a column whose cells are mostly numbers or dates, and of which some would be stored as text.
type asText struct {
	Count int // of the cells that would be stored as text
	// Odd counts the cells that are not written like most others, and First has the first of them. There may be
	// none, as in a column of 01/02/2026, whose order is open.
	Odd   int
	First []Cell
	usual usualSpelling
}

var (
	codeName = lazyregexp.New(`(^|[ _.-])(?i:(zip|post|postal|bar)? ?code|zip|plz|id|key|no|nr|\w*nummer|number|ref|reference|` +
		`sku|ean|upc|isbn|account|konto|pin|house|room)\.?$|[a-z](Id|ID|No|Nr|Code|Number)$`)
	// phoneLabel follows a [phoneName] in address books: "Phone 1 - Value", "Tel. (work)".
	phoneLabel   = lazyregexp.New(`(?i)\W+(value|home|work|\(.*\))$`)
	sortableDate = lazyregexp.New(`^\d{4}-\d\d-\d\d([T ]|$)`)
	unixSeconds  = lazyregexp.New(`^\d{9,10}(\.\d+)?$`)
	plainNumber  = lazyregexp.New(`^\s*[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?\s*$`)
)

// findAsText sets the asText of the columns. It judges by the values that the table would get, whatever has kept them from being
// converted, and so reads the file again. Most files have no column that needs this.
func (l *Layout) findAsText(file io.ReadSeeker, guesses []*guess) error {
	var all []*census
	for i := range l.Columns {
		if c := &l.Columns[i]; l.mayBeAsText(c, guesses[c.field]) {
			all = append(all, &census{column: c, guess: guesses[c.field]})
		}
	}

	if all == nil {
		return nil
	}
	if err := rewind(file); err != nil {
		return err
	}

	err := l.eachRecord(file, func(row record) error {
		all = slices.DeleteFunc(all, (*census).isMostlyWords)
		if len(all) == 0 {
			return errEnoughRead
		}

		for _, c := range all {
			c.add(l, row)
		}
		return nil
	})
	if err != nil {
		return err
	}

	for _, c := range all {
		if c.asText > 0 && !c.isMostlyWords() && !c.worksAsText() {
			c.column.asText = c.describe()
		}
	}
	return nil
}

// mayBeAsText rules out columns by what the first reading of the file has shown.
func (l *Layout) mayBeAsText(c *Column, g *guess) bool {
	if c.Reason == Chosen || c.Widen == "text" || l.isExact() {
		return false
	}
	if c.target == numberTarget || c.target == timeTarget { // PostgreSQL's types know more dates, and refuse the rest
		return (c.target == numberTarget || l.given.TextTimes) && c.Choices[0] == "" && (c.Reading == Text || g.stray.Line != 0)
	}

	if g.isPhone || versionName.MatchString(c.Name) || g.isMostlyWords(g.cells()-g.digitCells-g.otherValues) {
		return false
	}
	if g.digitCells == g.cells() && c.target != anyTarget && !amountName.MatchString(c.Name) { // only codes stay text
		return false
	}

	switch c.target {
	case newColumn:
		return c.Type == "TEXT"
	case anyTarget:
		return !isBinaryType(c.declared) && g.kinds[textKind] == 0
	}
	return c.target == textTarget && g.kinds[textKind] < g.cells() // or else both the file and the table say text
}

// isMostlyWords reports whether a column with so many cells that are no numbers or dates is one of text. A column of
// amounts is that only if it has nothing else, and a typed column of a table never.
func (g *guess) isMostlyWords(words int) bool {
	switch {
	case g.target.typed():
		return false
	case g.isMoney:
		return words >= g.cells()
	}
	return 2*words >= g.cells()
}

// staysText reports whether the column's table would keep a value as text, or as a date that does not sort.
func (c *Column) staysText(v any) bool {
	text, isText := v.(string)
	switch {
	case !isText:
		return false
	case c.target == numberTarget:
		return !plainNumber.MatchString(text) && !notFinite.MatchString(text)
	case c.target == timeTarget:
		return !sortableDate.MatchString(text) && !notFinite.MatchString(text)
	}
	return true
}

// isForTable reports whether the table's type has its own meaning for a cell: infinity, or Unix seconds.
func (g *guess) isForTable(cell string) bool {
	return g.target.typed() && notFinite.MatchString(cell) || g.target == timeTarget && unixSeconds.MatchString(cell)
}

// add counts the column's cell in a row.
func (c *census) add(l *Layout, row record) {
	cell, kind := row.fields[c.column.field], row.kind(c.column.field)
	if !c.guess.counts(cell, kind) || c.guess.isForTable(cell) {
		return
	}

	s := spellingOf(cell, kind)
	c.count(cell, s, row.line)

	v, err := l.valueOf(c.column, row)
	if err == nil && c.column.staysText(v) {
		c.asText++
	}
	c.hasUnsortable = c.hasUnsortable || s.isValue() && !sortableDate.MatchString(textOf(v))
}

// worksAsText reports whether nobody would miss a type: the values are ISO dates, or whole numbers that serve as
// codes or telephone numbers.
func (c *census) worksAsText() bool {
	if c.column.target.typed() {
		return false
	}
	if !c.hasUnsortable {
		return c.column.target != newColumn // max() prefers a word to every date, but that table has chosen text
	}
	if c.has(func(s spelling) bool { return s.fine }) || amountName.MatchString(c.column.Name) {
		return false
	}

	return c.column.target == textTarget || c.has(func(s spelling) bool { return s.code }) || namesCodes(c.column.Name)
}

// namesCodes reports whether a column is named like one of codes or telephone numbers.
func namesCodes(column string) bool {
	return codeName.MatchString(column) || phoneName.MatchString(phoneLabel.ReplaceAllString(column, ""))
}
