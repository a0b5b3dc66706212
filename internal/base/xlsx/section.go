package xlsx

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"unicode"

	"trivet/internal/base/lazyregexp"
)

// section is the part of a number format between two semicolons (ECMA-376 part 1, section 18.8.31).
type section struct {
	operator string // of its condition, or empty
	bound    float64

	pattern  string // literal text, with one of the marks for each digit
	percent  bool
	quantity bool // it has decimals, thousands, an exponent or a fraction
	scaled   bool // it shows thousands or millions
}

// These marks stand for digits in a pattern. XML cannot contain them.
const (
	paddedDigit   = "\x00"
	optionalDigit = "\x01"
	digitMarks    = paddedDigit + optionalDigit
)

// The limits of a format in a spreadsheet.
const maxCode, maxSections = 255, 3

var (
	percentage = []section{{pattern: paddedDigit, percent: true}}

	formatToken = lazyregexp.New(`"[^"]*"|[\\_*].|\[[^\]]*\]|(?i:general|e[+-])|.`)
	condition   = lazyregexp.New(`^\[([<>=]+)(-?[\d.]+)\]$`)
	// ownGrouping matches thousands that are set apart by literal text, as in # ##0.
	ownGrouping = lazyregexp.New(`^[\x01 ,.'’\x{a0}]+\x01\x01\x00$`)
	codePrefix  = lazyregexp.New(`[\pL\d] ?[-/:]$|#|\d`)
)

// parseSections returns the sections of a format that apply to numbers.
func parseSections(code string) []section {
	if len(code) > maxCode {
		return nil
	}

	all := []section{{}}
	for _, token := range formatToken.FindAllString(code, -1) {
		switch {
		case token != ";":
			all[len(all)-1].add(token)
		case len(all) == maxSections:
			return all
		default:
			all = append(all, section{})
		}
	}
	return all
}

func (s *section) add(token string) {
	switch strings.ToLower(token) {
	case "0":
		s.pattern += paddedDigit
		s.scaled = false
	case "#", "general", "@":
		s.pattern += optionalDigit
		s.scaled = false
	case "?":
		s.pattern += optionalDigit
		s.quantity = true
	case ".", "e+", "e-":
		s.quantity = true
	case ",":
		s.quantity = true
		s.scaled = true // unless a digit follows
	case "%":
		s.percent = true
	default:
		s.pattern += literalOf(token)
		if parts := condition.FindStringSubmatch(token); parts != nil {
			s.operator = parts[1]
			s.bound, _ = strconv.ParseFloat(parts[2], 64) // 0 if it is malformed
		}
	}
}

// literalOf returns the text that a token shows, without padding.
func literalOf(token string) string {
	if currency, ok := strings.CutPrefix(token, "[$"); ok {
		return currency[:strings.IndexAny(currency, "-]")]
	}

	switch token[0] {
	case '"':
		return strings.Trim(token, `"`)
	case '\\':
		return token[1:]
	case '_', '*', '[':
		return ""
	}
	return token
}

// sectionFor returns the section that formats a number.
func (f format) sectionFor(number float64) section {
	last := len(f.sections) - 1
	usual := [][]string{nil, {">="}, {">", "<"}}[last]

	for i, s := range f.sections[:last] {
		relation := "<=>"[cmp.Compare(number, s.bound)+1]
		if strings.IndexByte(cmp.Or(s.operator, usual[i]), relation) >= 0 {
			return s
		}
	}
	return f.sections[last]
}

// show returns the cell of a number, whose text in SQL's notation is given.
func (f format) show(number float64, text string) Cell {
	c := plain(Number, text)
	if f.sections == nil {
		return c
	}

	s := f.sectionFor(number)
	if !strings.ContainsAny(s.pattern, digitMarks) && strings.ContainsAny(f.sections[0].pattern, digitMarks) {
		s = f.sections[0] // a dash for zero is still a number
	}
	first := strings.IndexAny(s.pattern, digitMarks)
	end := strings.LastIndexAny(s.pattern, digitMarks) + 1
	isPhone := len(f.sections) == 1 && strings.HasPrefix(s.pattern, "+") // a difference has a section with a minus too

	switch {
	case first < 0 && strings.ContainsFunc(s.pattern, unicode.IsLetter):
		c.Shown = Value{Text, s.pattern}
	case first < 0, s.scaled, math.Abs(number) >= 1e18:
	case s.percent:
		hundredfold, _ := strconv.ParseFloat(strconv.FormatFloat(100*number, 'g', 15, 64), 64) // 7, not 7.000000000000001
		c.Shown.Text = numberText(hundredfold, "")
		c.Unit = "%"
	case !s.quantity && number >= 0 && number == math.Trunc(number) && (isPhone || isCode(s.pattern[:first], s.pattern[first:end])):
		c.Shown = Value{Text, s.pattern[:first] + fill(s.pattern[first:end], text) + s.pattern[end:]}
	default:
		c.Unit = strings.Trim(s.pattern[:first]+s.pattern[end:], " \u00a0()+-−–")
	}
	return c
}

// isCode reports whether a pattern, given as its prefix and its digits, makes a name of a number.
func isCode(prefix, digits string) bool {
	isDivided := strings.Trim(digits, digitMarks) != "" && !ownGrouping.MatchString(digits)
	return isDivided || len(digits) > 1 && strings.HasPrefix(digits, paddedDigit) || codePrefix.MatchString(prefix)
}

// fill puts digits into a pattern, from the right.
func fill(pattern, digits string) string {
	filled := ""
	for i := len(pattern) - 1; i >= 0; i-- {
		switch mark := pattern[i : i+1]; {
		case mark != paddedDigit && mark != optionalDigit:
			filled = mark + filled
		case digits != "":
			filled = digits[len(digits)-1:] + filled
			digits = digits[:len(digits)-1]
		case mark == paddedDigit:
			filled = "0" + filled
		}
	}
	return digits + filled
}
