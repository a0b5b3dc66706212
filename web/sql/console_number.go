package sql

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"trivet/format/sheet"
	"trivet/storage"
	"trivet/web"
)

// readPrefix begins the name of the field with the answer to an ambiguous number.
const readPrefix = "read."

// maxNumber is the length in bytes up to which an import shows how it reads a cell.
const maxNumber = 40

var (
	threeDecimals = regexp.MustCompile(`^\s*[-+]?[1-9]\d{0,2}\.\d{3}\s*$`)
	wholeType     = regexp.MustCompile(`(?i)^(BIG|SMALL)?INT`)
)

// takesNumbers reports whether a column is declared for numbers.
func (c column) takesNumbers() bool {
	return numericType.MatchString(c.Type) || decimalType.MatchString(strings.ToLower(c.Type))
}

// readings returns the numbers, in SQL's notation, that a text typed into a column can mean. 12,50 has one, and
// 1.200 has two, except for a fraction in a language whose decimal mark is the point.
func (c column) readings(text, decimalMark string) []string {
	isPlain := !threeDecimals.MatchString(text) || decimalMark == "." && !wholeType.MatchString(c.Type)
	if isPlain && numberOf(text) != nil {
		return []string{strings.TrimSpace(text)}
	}
	if len(text) > maxNumber || strings.ContainsAny(text, "\"%\n") { // 5% may mean 5 or 0.05
		return nil
	}

	options := sheet.Options{KeepAllRows: true, Dialect: sheet.Dialect{Separator: ";", HeaderLine: 1}}
	file, err := sheet.Inspect(strings.NewReader("number\n\""+text+"\"\n"), options)
	if err != nil {
		return nil
	}

	var all []string
	for _, reading := range []sheet.Reading{sheet.DecimalPoint, sheet.DecimalComma} {
		if values := file.Preview(0, reading); len(values) == 1 && values[0] != nil && numberOf(*values[0]) != nil {
			all = append(all, *values[0])
		}
	}
	return slices.Compact(all)
}

// number returns the text to store for what was typed into a field of a column for numbers.
func (c *rowChange) number(target column, name, text string) (string, error) {
	readings, answer := target.readings(text, c.decimalMark), c.form.Get(readPrefix+name)
	switch {
	case len(readings) == 1:
		return readings[0], nil
	case slices.Contains(readings, answer):
		return answer, nil
	case readings != nil:
		return "", web.Refusal(storage.KindInvalid, "sql.edit-which", target.Name, text)
	}

	if _, err := strconv.ParseFloat(text, 64); err == nil && !numericType.MatchString(target.Type) {
		return text, nil // a numeric may be NaN
	}
	return "", web.Refusal(storage.KindInvalid, "sql.edit-number", target.Name)
}

// askNumber offers the readings of an ambiguous text that a form had.
func (in *input) askNumber(answer, decimalMark string) {
	if !in.takesNumbers() || in.Shown != nil && *in.Shown == in.Value {
		return
	}

	readings := in.readings(in.Value, decimalMark)
	if len(readings) < 2 {
		return
	}

	in.Answer = answer
	for _, number := range readings {
		in.Readings = append(in.Readings, field{numberCaption(number, decimalMark), number})
	}
}

// numberCaption writes a number of SQL with the visitor's decimal mark, and without the zeros that end its fraction.
func numberCaption(number, decimalMark string) string {
	if strings.Contains(number, ".") {
		number = strings.TrimSuffix(strings.TrimRight(number, "0"), ".")
	}
	return strings.Replace(number, ".", decimalMark, 1)
}
