package pgsetting

import (
	"fmt"
	"regexp"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// ambiguousDate matches three fields of a date whose meaning depends on DateStyle, at the beginning
// of a value or of an element of an array.
var ambiguousDate = regexp.MustCompile(`((?:^|[{,"])\s*)(\d\d?)[-/. ](\d\d?|[A-Za-z]{3,9})[-/. ](\d+)`)

// ReadsByStyle reports whether DateStyle can affect how a text is read as a type.
func ReadsByStyle(text string, t types.Type) bool {
	return (t.IsMoment() || t.Element().IsMoment()) && ambiguousDate.MatchString(text)
}

// MonthFirst rewrites the dates in a text from the order of DateStyle to month, day and year, which
// is how [types.Type.Parse] reads them.
func MonthFirst(text string, settings map[string]string) string {
	switch settings["datestyle"] {
	case "ISO, DMY":
		return ambiguousDate.ReplaceAllString(text, "$1$3-$2-$4")
	case "ISO, YMD":
		return ambiguousDate.ReplaceAllStringFunc(text, func(date string) string {
			field := ambiguousDate.FindStringSubmatch(date)
			if field[3][0] > '9' && len(field[4]) > 2 { // a month's name and a long year leave no doubt
				return date
			}
			return field[1] + field[3] + "-" + field[4] + "-" + field[2]
		})
	}
	return text
}

// CheckDefinition refuses a string in a definition if DateStyle changes the date that it stands
// for. Definitions are kept as text, and always read with the month first.
func CheckDefinition(text string, settings map[string]string) error {
	ordered, t := MonthFirst(text, settings), types.NamedExactly("timestamptz")
	if ordered == text {
		return nil
	} else if strings.HasPrefix(text, "{") {
		t = t.Array()
	}
	if _, err := t.Parse(ordered); err != nil {
		if _, err := t.Parse(text); err != nil {
			return nil // it is no date
		}
	}
	return pgsql.Unsupported(fmt.Sprintf("the date %.40q in a definition, with this DateStyle,", text),
		"write it as YYYY-MM-DD, or run RESET datestyle first")
}
