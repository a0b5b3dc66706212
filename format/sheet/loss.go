package sheet

import (
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
)

var (
	midnight  = lazyregexp.New(`(?i)[ T](0?0:00(:00(\.0+)?)?|12:00(:00)?\s*AM)\s*(Z|UTC|[+-]00(:?00)?)?\s*$`)
	notAtZero = lazyregexp.New(`:\d\d[.\d]*\s*[+-](\d?[1-9]|[1-9]0|00:?[1-9])`) // an offset from UTC
)

// loses reports whether the table's column would drop a part of a cell. Rounding to the type's digits is no loss, since
// COPY does that too. It sees each cell of an import, so it parses few.
func (g *guess) loses(cell string, k kind) bool {
	switch o := g.options; {
	case g.target == numberTarget, g.target == otherTarget && o.TextTimes && !isJSONType(g.declared): // numeric in SQLite
		return isCode(strings.TrimSpace(cell), o.TextTimes && k != numberKind)
	case g.target != timeTarget, o.TextTimes, !strings.Contains(cell, ":"):
		return false
	case g.declared == "date":
		return !midnight.MatchString(cell)
	}
	return k != timeKind && g.isWallClock && strings.LastIndexAny(cell, "+-") > strings.IndexByte(cell, ':') && notAtZero.MatchString(cell)
}

// isCode reports whether digits would lose their leading zero, or the plus sign of a telephone number. With
// inFloat, an integer of over 64 bits would lose its last digits.
func isCode(cell string, inFloat bool) bool {
	const shortestPhone = 9
	if len(cell) < 2 || !allDigits(cell[1:]) {
		return false
	}
	if cell[0] == '0' || cell[0] == '+' && len(cell) >= shortestPhone {
		return true
	}

	if !inFloat || len(cell) <= integerDigits || !allDigits(cell) {
		return false
	}
	_, err := strconv.ParseInt(cell, 10, 64)
	return err != nil
}
