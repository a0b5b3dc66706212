package pgfunc

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/decimal"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

var numberPart = lazyregexp.New(`(?s)"(?:\\.|[^"])*"?|\\"|(?i:FM|MI|PL|SG|PR|RN|TH|EEEE)|.`)

// numberFormat is a format of to_char or to_number.
type numberFormat struct {
	parts         []string // as written
	keys          []string // in upper case, with . for D and , for G
	whole, places string   // the keys of the digits before and after the point
}

func parseNumberFormat(format string) (f numberFormat) {
	bound(len(format), maxFormat)
	f.parts = numberPart.FindAllString(format, -1)
	for _, part := range f.parts {
		key := strings.ToUpper(part)
		switch key {
		case "D":
			key = "."
		case "G":
			key = ","
		case "0", "9":
			if f.has(".") || f.has("V") {
				f.places += key
			} else {
				f.whole += key
			}
		}
		f.keys = append(f.keys, key)
	}
	return f
}

func (f numberFormat) has(key string) bool { return slices.Contains(f.keys, key) }

func formatNumber(x decimal.Number, format string) string {
	f := parseNumberFormat(format)
	switch {
	case !x.Finite():
		pgsql.Abort(pgsql.Unsupported("to_char of "+x.String(), "cast it to text"))
	case f.has("RN"):
		n, _ := x.Int() // a number that does not fit has no numeral either
		text := InCaseOf(f.parts[slices.Index(f.keys, "RN")], roman(int(n)))
		return aligned(text, 15*count(!f.has("FM")), false)
	case f.has("EEEE"):
		return fmt.Sprintf("% .*e", len(f.places), x.Float())
	case f.has("V"):
		x = x.Mul(pgsql.Must(decimal.Parse(fmt.Sprint("1e", len(f.places)))))
		f.whole, f.places = f.whole+f.places, ""
	}
	return f.write(x.Round(len(f.places)))
}

// cells returns one character for each digit and the point. A space stands for a leading zero, and
// with FM for a trailing one.
func (f numberFormat) cells(x decimal.Number) string {
	whole, places, _ := strings.Cut(x.Abs().String(), ".")
	if f.has("FM") {
		kept := max(len(strings.TrimRight(places, "0")), strings.LastIndex(f.places, "0")+1)
		places = places[:kept]
	}
	if whole == "0" && (places != "" || f.whole == "") {
		whole = ""
	}
	if len(whole) > len(f.whole) {
		whole, places = strings.Repeat("#", len(f.whole)), strings.Repeat("#", len(f.places))
	} else if first := strings.Index(f.whole, "0"); first >= 0 {
		whole = strings.Repeat("0", max(len(f.whole)-first-len(whole), 0)) + whole
	}
	return aligned(whole, len(f.whole), false) + strings.Repeat(".", count(f.has(".") && f.places != "")) +
		aligned(places, len(f.places), true)
}

// signs returns the signs that stand directly before and after the digits.
func (f numberFormat) signs(negative bool) (before, after string) {
	choose := func(both string) string { return both[count(negative):][:1] }
	switch at := slices.Index(f.keys, "S"); {
	case at >= 0 && !slices.ContainsFunc(f.keys[at:], isCell):
		return "", choose("+-")
	case at >= 0:
		return choose("+-"), ""
	case f.has("PR"):
		return choose(" <"), choose(" >")
	case f.has("MI") || f.has("SG"):
		return "", ""
	}
	return choose(" -"), ""
}

func isCell(key string) bool { return key == "0" || key == "9" || key == "." }

func (f numberFormat) write(x decimal.Number) string {
	var b strings.Builder
	filled := f.has("FM")
	put := func(text string) {
		if text != " " || !filled {
			b.WriteString(text)
		}
	}
	cells, negative, started := f.cells(x), count(x.Sign() < 0), false
	before, after := f.signs(x.Sign() < 0)
	for i, key := range f.keys {
		switch {
		case isCell(key) && cells != "":
			if !started && cells[0] != ' ' {
				put(before)
				started = true
			}
			put(cells[:1])
			if len(cells) == 1 {
				put(after)
			}
			cells = cells[1:]
		case key == ",":
			put(" ,"[count(started):][:1])
		case key == "MI", key == "PL", key == "SG":
			put(map[string]string{"MI": " -", "PL": "+ ", "SG": "+-"}[key][negative:][:1])
		case key == "L": // the locale C has no currency
			b.WriteByte(' ')
		case key == "TH" && negative == 0 && !f.has("."):
			b.WriteString(InCaseOf(f.parts[i], OrdinalSuffix(int(types.Int(x.String())))))
		case !slices.Contains([]string{"FM", "S", "PR", "V", "B", "C", "TH"}, key):
			b.WriteString(literalOf(f.parts[i]))
		}
	}
	return b.String()
}

func roman(n int) (text string) {
	if n < 1 || n > 3999 {
		return strings.Repeat("#", 15)
	}
	numerals := strings.Fields("M CM D CD C XC L XL X IX V IV I")
	for i, value := range []int{1000, 900, 500, 400, 100, 90, 50, 40, 10, 9, 5, 4, 1} {
		text, n = text+strings.Repeat(numerals[i], n/value), n%value
	}
	return text
}

// readNumber implements to_number. Each key of a digit takes one character, and ignores it unless
// it is a digit or the point.
func readNumber(text, format string) any {
	f, number, places := parseNumberFormat(format), "", -1
	if f.has("RN") || f.has("EEEE") || f.has("V") {
		pgsql.Abort(pgsql.Unsupported("RN, EEEE or V in to_number", "cast the text"))
	} else if format == "" {
		return nil
	}
	rest := text
	for _, key := range f.keys {
		if isCell(key) {
			if rest = strings.TrimPrefix(rest, " "); number == "" && strings.IndexAny(rest, "+-<") == 0 {
				rest = rest[1:]
			}
		}
		switch data := strings.IndexAny(rest, "0123456789.,+-") == 0; {
		case rest == "", key == "FM", key == "S", key == "PR":
			continue
		case key == "," && rest[0] != ',', !isCell(key) && key != "," && data:
			continue
		case isCell(key) && isDigit(rest[0]) && places < len(f.places):
			number, places = number+rest[:1], places+count(places >= 0)
		case isCell(key) && rest[0] == '.' && f.has(".") && places < 0:
			number, places = number+".", 0
		}
		rest = rest[offsetOf(rest, 1):]
	}
	signed := f.has("S") || f.has("MI") || f.has("SG")
	if strings.HasPrefix(strings.TrimLeft(text, " $"), "-") || signed && strings.Contains(text, "-") ||
		f.has("PR") && strings.Contains(text, "<") {
		number = "-" + number
	}
	return pgsql.Must(decimal.Parse(number))
}
