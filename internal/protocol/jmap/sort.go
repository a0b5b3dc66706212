package jmap

import (
	"cmp"
	strict "encoding/json/v2"
	"slices"
	"strings"

	"trivet/storage/message"
)

const maxComparators = 16

// collations maps each collation to the function that makes its sort keys.
var collations = map[string]func(string) string{
	"i;unicode-casemap": message.Fold,
	"i;octet":           func(s string) string { return s },
	"i;ascii-casemap": func(s string) string {
		return strings.Map(func(r rune) rune {
			if 'a' <= r && r <= 'z' {
				return r - 'a' + 'A'
			}
			return r
		}, s)
	},
}

// Comparator is one level of a sort order (RFC 8620 section 5.5).
type Comparator struct {
	Property    string `json:"property"`
	IsAscending bool   `json:"isAscending"`
	Collation   string `json:"collation"`
	Keyword     string `json:"keyword"` // RFC 8621
}

// UnmarshalJSON applies the default of isAscending, and ignores further properties.
func (c *Comparator) UnmarshalJSON(data []byte) error {
	type plain Comparator
	c.IsAscending = true
	return strict.Unmarshal(data, (*plain)(c))
}

// Key returns the sort key of a text in the comparator's collation.
func (c Comparator) Key(text string) string {
	return collations[cmp.Or(c.Collation, "i;unicode-casemap")](text)
}

func validateSort(sort []Comparator) error {
	if len(sort) > maxComparators {
		return Errorf("unsupportedSort", "more than %d comparators", maxComparators)
	}
	for _, c := range sort {
		switch {
		case c.Property == "":
			return InvalidArguments("a comparator needs a property")
		case c.Collation != "" && collations[c.Collation] == nil:
			return Errorf("unsupportedSort", "there is no collation %.100q", c.Collation)
		}
	}
	return nil
}

// SortKey returns a property of a record as a number or as a text; the other result is zero.
type SortKey[R any] func(R) (int64, string)

// Sort orders records in memory. Equal records keep their order.
func Sort[R any](records []R, sort []Comparator, known map[string]SortKey[R]) error {
	type keyed struct {
		number int64
		text   string
		record R
	}
	rows := make([]keyed, len(records))
	for _, c := range slices.Backward(sort) {
		if known[c.Property] == nil {
			return Errorf("unsupportedSort", "cannot sort by %.100q", c.Property)
		}
		for i, record := range records {
			number, text := known[c.Property](record)
			rows[i] = keyed{number, c.Key(text), record}
		}
		slices.SortStableFunc(rows, func(a, b keyed) int {
			if !c.IsAscending {
				a, b = b, a
			}
			return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.text, b.text))
		})
		for i, row := range rows {
			records[i] = row.record
		}
	}
	return nil
}
