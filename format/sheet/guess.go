package sheet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// Cell identifies a cell that is cited as evidence for a decision.
type Cell struct {
	Line int    `json:"line,omitempty"`
	Text string `json:"value,omitempty"` // the start of the cell's text, on one line
}

func cellAt(line int, text string) Cell {
	return Cell{line, strings.Join(strings.Fields(fmt.Sprintf("%.40s", text)), " ")}
}

// hypothesis is a reading that fits all cells of a column so far, with the evidence collected.
type hypothesis struct {
	Reading
	unit        string
	fine        bool
	zoned       bool
	bare        bool // a cell has no unit
	amount      bool // the column name or a cell suggests amounts, not versions
	version     bool // the column name suggests version numbers
	tenth       bool // a cell ends in .10 or .20
	changed     Cell // the first cell that conversion changes
	unsure      Cell
	short, zero Cell // example cells: with one decimal; with several that end in zero
	century     Note // about the latest date whose year has two digits
}

// admits records a cell and reports whether the reading remains plausible for the column.
func (h *hypothesis) admits(v value, cell string, line int) bool {
	note := func(first *Cell, is bool) {
		if is && first.Line == 0 {
			*first = cellAt(line, cell)
		}
	}
	whole, fraction, _ := strings.Cut(v.text, ".")
	h.amount = h.amount || len(whole) > 2 || strings.HasPrefix(whole, "-") || fraction == "00"
	h.tenth = h.tenth || fraction == "10" || fraction == "20"
	h.zoned = h.zoned || v.zoned
	if v.unsure && h.isDate() {
		h.noteCentury(v, cell, line)
	}
	note(&h.changed, v.text != cell)
	note(&h.unsure, v.unsure)
	note(&h.short, len(fraction) == 1)
	note(&h.zero, len(fraction) > 1 && strings.HasSuffix(fraction, "0"))
	h.unit, h.fine, h.bare = cmp.Or(h.unit, v.unit), h.fine || v.fine, h.bare || v.unit == ""
	return (v.unit == "" || v.unit == h.unit) && !(h.unit == "%" && h.bare)
}

func (h *hypothesis) isDate() bool { return h.isOrder() || h.Reading == serialDate }

// doubt returns a cell that suggests keeping the column as text, or the zero Cell.
func (h *hypothesis) doubt() Cell {
	switch {
	case h.isDate(), !h.fine && h.unit == "":
		return h.unsure
	case h.changed.Line == 0 && h.short.Line != 0 && (h.version || h.tenth && !h.amount):
		return h.zero // 1.9 and 1.10 are versions
	}
	return Cell{}
}

func (h *hypothesis) sqlType() string {
	switch {
	case h.Reading == Text:
		return "TEXT"
	case h.Reading == boolean:
		return "BOOLEAN"
	case h.Reading == timeOfDay:
		return "TIME"
	case h.Reading == duration:
		return "INTERVAL"
	case h.zoned:
		return "TIMESTAMPTZ"
	case h.isDate() && h.fine:
		return "TIMESTAMP"
	case h.isDate():
		return "DATE"
	case h.fine:
		return "REAL"
	}
	return "INTEGER"
}

// guess infers a column's reading by eliminating hypotheses cell by cell.
type guess struct {
	name             string
	options          Options
	target           target
	declared         string  // the type of the table's column, in lower case
	fixed            Reason  // why the reading was fixed in advance; empty if it is inferred
	chosen           Reading // by the user
	left             []*hypothesis
	first            Cell
	decisive         Cell               // the last cell that eliminated a reading
	twofold          Cell               // the first cell on which two readings differ
	stray            Cell               // the first cell that has no reading in the type of the table's column
	missing          string             // the first cell that stands for NULL unless the column is text
	kinds            [bytesKind + 1]int // counts the other cells
	zoneless         Note               // about the times without an offset
	withT            Note               // about the times of ISO 8601 that have a T
	inString         Cell               // the first of which [guess.hidesJSON] holds
	lost             Cell               // the first of which [guess.loses] holds
	century          string             // see [Options].Centuries
	isPhone, isMoney bool               // the name says so

	isWallClock  bool // the table's column has no zone
	hasShortHour bool // as in 9:30, which sorts after 10:00

	sampled, numbers        int // the first cells, and how many of them are numbers
	digitCells, otherValues int // cells of digits alone, and others that pass [mayBeValue]

	serials   serialRange
	noSerials bool // a cell is outside that range
}

var (
	amountName = lazyregexp.New(
		`(?i)price|amount|cost|total|balance|\b(fee|sum|rate|tax|net)\b|` +
			`preis|betrag|kosten|summe|prix|montant|precio|importe|weight|gewicht|\p{Sc}`)
	versionName = lazyregexp.New(
		`(?i)version|release|\b(ver|rev)\b|chapter|kapitel|section|clause`)
	// moneyName matches the names that leave no doubt about a column of amounts, even if it is empty.
	moneyName = lazyregexp.New(`(?i)(^|[ _])(price|amount|cost|balance|fee|debit|credit|withdrawal|deposit|` +
		`(paid|money) (in|out)|soll|haben|betrag|saldo|gebühr|preis|prix|débit|crédit|montant|solde|debe|haber|importe|precio)s?` +
		`( ?[(\[].*[)\]])?$`)
	phoneName   = lazyregexp.New(`(?i)(phone|telefon|téléphone|teléfono|\b(tel|fax|mobile?|handy))\.?([ _]?(number|nummer|no|nr|\d)\.?)?$`)
	phoneNumber = lazyregexp.New(`^\s*\+\d{10,}\s*$`)
)

func newGuess(name string, o Options) *guess {
	g := &guess{name: name, options: o, target: o.targetOf(name), serials: serialRangeOf(name, o.Types[strings.ToLower(name)])}
	g.century = o.centuryOf(name)
	g.isPhone = phoneName.MatchString(name)
	g.isMoney = moneyName.MatchString(name)
	g.declared = strings.ToLower(o.Types[strings.ToLower(name)])
	g.isWallClock = g.declared != "" && !instantType.MatchString(g.declared)

	readings := g.target.readings()
	typedFile := o.Lossless || o.JSON || o.Sheet != ""
	switch chosen, ok := o.Columns[name]; {
	case ok:
		g.fixed, g.chosen, readings = Chosen, chosen, []Reading{chosen}
	case g.target == textTarget:
		g.fixed, readings = ByTable, []Reading{Text}
	case o.Lossless && g.target != newColumn, typedFile && g.target != newColumn && !g.target.typed():
		g.fixed, readings = asStored, []Reading{Text}
	}

	for _, r := range readings {
		g.left = append(g.left, &hypothesis{Reading: r, amount: amountName.MatchString(name),
			version: versionName.MatchString(name)})
	}
	return g
}

// isNull reports whether a cell says nothing about its column's reading.
func (g *guess) isNull(cell string) bool {
	return strings.TrimSpace(cell) == "" || slices.Contains(g.options.Nulls, cell) || g.isMissing(cell)
}

func (g *guess) isMissing(cell string) bool {
	return !g.options.isExact() && g.target.isMissing(cell)
}

// counts reports whether a cell is a value of its column.
func (g *guess) counts(cell string, k kind) bool {
	return !g.isNull(cell) || k == textKind && g.options.isExact()
}

// cells returns the number of cells that count.
func (g *guess) cells() (n int) {
	for _, count := range g.kinds {
		n += count
	}
	return n
}

// check returns an error if a cell does not fit the reading chosen for its column, or is odd and to be skipped. It
// runs beside add, so it reads nothing that add changes.
func (g *guess) check(cell string, kind kind, line int) error {
	if usual, skipsOdd := g.options.usual[g.name]; skipsOdd && !g.isNull(cell) && !g.isForTable(cell) && !usual.admits(cell, kind) {
		return fmt.Errorf("line %d, column %s: %.40q is not written like the other values", line, g.name, cell)
	}
	if g.fixed != Chosen || g.isNull(cell) {
		return nil
	}
	if _, ok := g.chosen.readTyped(cell, kind); !ok && !g.leavesToTable(cell) {
		return misfit(g.name, g.chosen, cell, line)
	}
	return nil
}

// add updates the hypotheses with a cell that has passed check.
func (g *guess) add(cell string, kind kind, line int) {
	if g.missing == "" && g.isMissing(cell) {
		g.missing = cell
	}
	if !g.counts(cell, kind) {
		return
	}

	if g.lost.Line == 0 && g.loses(cell, kind) {
		g.lost = cellAt(line, cell)
	}
	if g.inString.Line == 0 && g.hidesJSON(cell, kind) {
		g.inString = cellAt(line, cell)
	}

	g.hasShortHour = g.hasShortHour || len(cell) > 1 && cell[1] == ':'
	g.kinds[kind]++
	if allDigits(cell) {
		g.digitCells++
	} else if !g.target.typed() && mayBeValue(cell) {
		g.otherValues++
	}

	g.noSerials = g.noSerials || g.options.isExact() || !g.serials.contains(cell)
	if g.sampled < sampleSize {
		g.sampled++
		if isNumber(cell) {
			g.numbers++
		}
	}

	if g.first.Line == 0 || g.left[0].Reading != Text {
		g.eliminate(cell, kind, line)
	}
	if g.target == timeTarget || g.left[0].isDate() {
		g.noteZone(cell, line)
		g.noteT(cell, line)
	}
}

// eliminate drops the hypotheses that a cell contradicts.
func (g *guess) eliminate(cell string, kind kind, line int) {
	if g.target == numberTarget {
		cell = strings.TrimPrefix(cell, "+") // here it begins no telephone number
	}

	fits := func(r Reading) bool {
		_, ok := r.readTyped(cell, kind)
		return ok && r != Text
	}

	likeliest := g.left[0]
	usual, isUsual := likeliest.readTyped(cell, kind)
	isUsual = isUsual && likeliest.Reading != Text

	switch {
	case g.fixed == Chosen && !isUsual && g.leavesToTable(cell):
		return
	case kind != numberKind && g.target.wouldGuess(cell):
		g.twofold = cmp.Or(g.twofold, cellAt(line, cell))
	case g.target.typed() && !isUsual && !slices.ContainsFunc(g.target.readings(), fits):
		g.stray = cmp.Or(g.stray, cellAt(line, cell))
		return
	}

	before := len(g.left)
	other := ""
	g.left = slices.DeleteFunc(g.left, func(h *hypothesis) bool {
		if h.Reading == Text {
			return false
		}

		v, ok := usual, isUsual
		if h != likeliest {
			v, ok = h.readTyped(cell, kind)
		}
		v = h.inCentury(v, g.century)
		if !ok || !(h.admits(v, cell, line) && g.mayGuess(h, v, cell, kind)) && g.fixed == "" {
			return true
		}

		other = cmp.Or(other, v.text)
		if other != v.text && g.twofold.Line == 0 {
			g.twofold = cellAt(line, cell)
		}
		return false
	})

	if len(g.left) < before || g.first.Line == 0 {
		g.decisive = cellAt(line, cell)
		g.first = cmp.Or(g.first, g.decisive)
	}
}

// mayGuess reports whether a cell may become v without the user's choice.
func (g *guess) mayGuess(h *hypothesis, v value, cell string, kind kind) bool {
	switch {
	case g.target.typed():
		return true
	case g.options.isExact() && kind == textKind:
		return h.isDate() && v.text == cell
	case kind != numberKind && (g.isPhone || strings.HasPrefix(cell, "+") && phoneNumber.MatchString(cell)):
		return h.isDate()
	}
	return !v.code && (!v.extended || g.target == newColumn)
}

// doubt is like [hypothesis.doubt], but knows the types of the table and of the file's cells.
func (g *guess) doubt(h *hypothesis) Cell {
	switch isNumber := h.Reading == DecimalPoint || h.Reading == DecimalComma; {
	case g.fixed != "", g.target.typed() && h.unsure.Line == 0, g.trustsShortYears(h):
		return Cell{}
	case isNumber && g.kinds[numberKind] > 0: // so these are no versions
		return h.unsure
	}
	return h.doubt()
}

func misfit(column string, r Reading, cell string, line int) error {
	return fmt.Errorf("line %d, column %s: %.40q cannot be read as %s", line, column, cell, r)
}

// proven reports whether the cells of the column fit one reading besides text.
func (g *guess) proven() bool {
	return len(g.left) == 2 && (g.left[0].doubt().Line == 0 || g.trustsShortYears(g.left[0]))
}

// column returns the final decision. Of two conflicting readings it prefers the one that other
// columns use.
func (g *guess) column(inFile map[Reading]bool, separator string) Column {
	h, text := g.left[0], g.left[len(g.left)-1]
	reason, cell := ByCell, g.decisive
	switch twofold := len(g.left) > 2 && g.twofold.Line != 0; {
	case g.fixed != "":
		reason, cell = g.fixed, Cell{}
	case g.first.Line == 0:
		h, reason = text, Empty
	case g.target.typed() && h == text && g.twofold.Line != 0: // other cells contradict each other
		reason, cell = Ambiguous, g.twofold
	case twofold && inFile[h.Reading] != inFile[g.left[1].Reading] && !h.hasOpenYear():
		reason, cell = ByOthers, g.twofold
		if !inFile[h.Reading] {
			h = g.left[1]
		}
	case twofold:
		// Read 1.234 as SQL does, but only between commas, which speak against decimal commas.
		reason, cell = Ambiguous, g.twofold
		if h.changed.Line != 0 || separator != "," {
			h = text
		}
	case h == text && (cell != g.first || 2*g.numbers > g.sampled && !isNumber(cell.Text)):
		reason = Mixed
	}
	if doubt := g.doubt(h); doubt.Line != 0 {
		h, reason, cell = text, Ambiguous, doubt
	}
	if g.stray.Line != 0 && (reason == ByCell || reason == Empty) {
		reason, cell = Mixed, g.stray
	}
	if !g.noSerials && (reason == ByCell || reason == Mixed && g.first.Line == 0) {
		reason, cell = maybeSerial, cmp.Or(g.first, g.stray)
	}
	if reason == maybeSerial && g.target == timeTarget {
		h = &hypothesis{Reading: serialDate, changed: cell}
	}
	return g.describe(h, reason, cell)
}

// isForAmounts reports whether a new column should take fractions later, although this file has none.
func (g *guess) isForAmounts(c Column) bool {
	if g.target != newColumn || g.options.isExact() {
		return false
	}
	if c.Type == "INTEGER" {
		return c.Unit != "" || g.isMoney
	}
	return c.Reason == Empty && g.missing == "" && g.isMoney
}

// describe returns the column for a decision.
func (g *guess) describe(h *hypothesis, reason Reason, cell Cell) Column {
	c := Column{Name: g.name, Reading: h.Reading, Type: h.sqlType(), Unit: h.unit, Converted: h.changed.Line != 0,
		Reason: reason, Cell: cell, target: g.target}
	c.declared = g.options.Types[strings.ToLower(g.name)]
	c.binary = strings.EqualFold(c.declared, "blob")
	c.whole = wholeType.MatchString(c.declared) && reason != Ambiguous // 1.000 may be a thousand
	c.century = g.century
	c.NeedsCentury = g.needsCentury(h)
	c.Widen = g.options.Widen[g.name]
	c.lost, c.inString = g.lost, g.inString

	if h.Reading != Text || g.target.typed() {
		c.Missing = g.missing
	}
	if g.isForAmounts(c) {
		c.Type = "NUMERIC"
		if reason == Empty {
			c.Reading = DecimalPoint
		}
	}
	if g.kinds[jsonKind] > 0 && reason != Chosen {
		c.Type = "JSON"
	}
	if g.kinds[bytesKind] > 0 {
		c.Type = "BLOB"
	}
	if reason == Ambiguous && g.target.typed() && (h.Reading == Text || wholeType.MatchString(c.declared)) {
		g.ask(&c)
	}
	c.open = g.openReadings(c)
	return c
}

// likeAddress matches an IPv4 address.
var likeAddress = lazyregexp.New(`^\d+\.\d+\.\d+\.\d+$`)

// openReadings returns the readings between which the user must choose for a new column, or nil. Ambiguous cells need
// no choice if they work as text, as telephone numbers, versions and 09:30 do.
func (g *guess) openReadings(c Column) (all []Reading) {
	first := g.left[0]
	switch {
	case g.target != newColumn:
		return nil
	case c.Reason == maybeSerial && surelyDates.MatchString(c.Name):
		return []Reading{serialDate, DecimalPoint}
	case c.Reason != Ambiguous, c.Reading != Text, first.version:
		return nil
	case first.Reading == timeOfDay || first.Reading == duration:
		if !g.hasShortHour && first.Reading == timeOfDay {
			return nil
		}
	case first.isDate() && g.twofold.Line == 0 && !paddedDate.MatchString(c.Text),
		namesCodes(c.Name) && !amountName.MatchString(c.Name) && (!first.isDate() || first.hasOpenYear()),
		!amountName.MatchString(c.Name) && (dialled.MatchString(c.Text) || likeAddress.MatchString(c.Text)):
		return nil
	}

	for _, h := range g.left {
		isSame := g.twofold.Line == 0 && len(all) > 0 && h.Reading == DecimalComma
		if !isSame {
			all = append(all, h.Reading)
		}
	}
	if first.Reading == timeOfDay || first.Reading == duration {
		all = slices.Insert(all, len(all)-1, hours)
	}
	return all
}

// codeNotes returns the note about a column whose numbers stay text, if it is one.
func (g *guess) codeNotes(c Column) []Note {
	if c.Reading != Text || g.options.isExact() || g.target != newColumn || c.Reason != ByCell || g.numbers != g.sampled {
		return nil
	}
	return []Note{{Kind: codeNote, Column: c.Name, Line: c.Line, Count: 1, Shown: c.Text}}
}

// ask sets the choices of an ambiguous column, if the table would take one of them.
func (g *guess) ask(c *Column) {
	switch orders := ordersOf(c.Text); {
	case len(orders) > 1:
		c.Choices = [2]Reading(orders)
	case g.twofold.Line != 0:
		c.Choices = [2]Reading(g.target.readings())
	default:
		return
	}
	c.Type = strings.ToUpper(c.declared)
}
