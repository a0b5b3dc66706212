package sheet

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"trivet/internal/base/csvfile"
)

// sampleRows is the number of rows in a preview.
const sampleRows = 5

// Each reads the inspected file and calls f for each row, with one cell per entry of Columns. The
// row is valid until f returns.
func (l *Layout) Each(file io.Reader, f func(row []string) error) error {
	return l.EachLine(file, func(row []string, _ int) error { return f(row) })
}

// EachLine is like [Layout.Each] but also passes each row's line number.
func (l *Layout) EachLine(file io.Reader, f func(row []string, line int) error) error {
	texts := make([]string, len(l.Columns))
	return l.EachValue(file, func(row []any, line int) error {
		for i, v := range row {
			texts[i] = textOf(v)
		}
		return f(texts, line)
	})
}

func textOf(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case []byte:
		return csvfile.Hex(v)
	}
	return fmt.Sprint(v)
}

// EachValue is like [Layout.EachLine], but tells NULL from an empty text. A value is nil or a string, or else
// an int64, float64 or []byte where its column would not convert the string.
func (l *Layout) EachValue(file io.Reader, f func(row []any, line int) error) error {
	values := make([]any, len(l.Columns))
	return l.eachRecord(file, func(row record) (err error) {
		for i := range l.Columns {
			if values[i], err = l.valueOf(&l.Columns[i], row); err != nil {
				return err
			}
		}
		return f(values, row.line)
	})
}

// eachRecord calls f for each row that is imported, until f returns errEnoughRead.
func (l *Layout) eachRecord(file io.Reader, f func(record) error) error {
	r, header, err := open(file, l.given)
	if err != nil {
		return err
	}
	if len(header) <= l.Columns[len(l.Columns)-1].field {
		return errors.New("the file changed while it was read")
	}

	rows := 0
	yield := func(row record) error {
		if l.isHead && rows == l.Rows {
			return errEnoughRead
		}
		if l.skips(row.line) {
			return nil
		}

		rows++
		return f(row)
	}

	err = r.rows(yield, func(line int, problem error) error {
		if l.skips(line) {
			return nil
		}
		return problem
	})
	if err == errEnoughRead {
		return nil
	}
	return err
}

var errEnoughRead = errors.New("the remaining rows are not needed")

// Head returns a copy of the layout that yields at most some rows.
func (l *Layout) Head(rows int) *Layout {
	head := *l
	head.isHead = true
	head.Rows = min(l.Rows, rows)
	head.Skipped = slices.Clone(l.Skipped)
	return &head
}

// valueOf returns a column's value in a row.
func (l *Layout) valueOf(c *Column, row record) (any, error) {
	v, err := l.convert(c, row)
	if text, isText := v.(string); isText && c.whole {
		whole, fraction, _ := strings.Cut(text, ".")
		if fraction != "" && strings.Trim(fraction, "0") == "" && isNumber(whole) {
			return whole, err
		}
	}
	return v, err
}

func (l *Layout) convert(c *Column, row record) (any, error) {
	cell, kind := row.fields[c.field], row.kind(c.field)
	if kind == timeKind && c.wallClock {
		cell = shownOffset.ReplaceAllString(cell, "$1")
	}
	takesText := c.Reading == Text && (c.target == newColumn || c.target == anyTarget || c.target == textTarget)

	switch {
	case slices.Contains(l.given.Nulls, cell):
		return nil, nil
	case l.JSON && !c.parses(kind):
		return c.jsonValue(cell, kind, l.given.TextJSON), nil
	case l.Lossless && c.Reason != Chosen && kind != unknownKind:
		return c.typedValue(cell, kind), nil
	case cell == "" && takesText && (kind == textKind || kind == quotedEmpty && l.emptyTexts):
		return "", nil
	case cell == "", c.Reading != Text && strings.TrimSpace(cell) == "", !takesText && c.Missing != "" && c.target.isMissing(cell):
		return nil, nil
	case takesText && c.target != anyTarget && row.units != nil && row.units[c.field] != "":
		return withUnit(cell, row.units[c.field]), nil
	case c.binary && strings.HasPrefix(cell, `\x`):
		return csvfile.ValueOf(cell), nil
	case !c.Converted && !c.makesNumbers():
		return c.typedValue(cell, kind), nil
	}

	v, ok := c.Reading.readTyped(cell, kind)
	switch {
	case ok && c.makesNumbers():
		return c.typedValue(v.text, numberKind), nil
	case ok:
		return c.Reading.inCentury(v, c.century).text, nil
	case c.target.typed(): // the table judges it
		return cell, nil
	}
	return nil, misfit(c.Name, c.Reading, cell, row.line)
}

// makesNumbers reports whether the user has chosen numbers for a column of SQLite that would not convert their text.
func (c *Column) makesNumbers() bool {
	return c.target == anyTarget && c.Reason == Chosen && (c.Reading == DecimalPoint || c.Reading == DecimalComma)
}

// typedValue returns a cell in the type that the file gives it, if its column would not convert the text.
func (c *Column) typedValue(cell string, kind kind) any {
	if kind != bytesKind && kind != numberKind && cell != "+Inf" && cell != "-Inf" {
		return cell
	}

	v := csvfile.ValueOf(cell)
	f, _ := v.(float64)
	if kind == bytesKind || kind == numberKind && c.target == anyTarget || math.IsInf(f, 0) && c.target == numberTarget {
		return v
	}
	return cell
}

// Preview returns the beginnings of the first values of column i, as they are stored under a reading. NULL
// is nil, and a cell that does not fit is a question mark.
func (l *Layout) Preview(i int, r Reading) (values []*string) {
	c := l.Columns[i]
	if r != c.Reading {
		c.Reading, c.Reason, c.Converted = r, Chosen, true
	}

	for _, row := range l.sample {
		v, err := l.valueOf(&c, row)
		switch {
		case err != nil:
			values = append(values, new("?"))
		case v == nil:
			values = append(values, nil)
		case r == boolean && (v == "0" || v == "1"):
			values = append(values, new(fmt.Sprint(v == "1")))
		default:
			values = append(values, new(fmt.Sprintf("%.40s", textOf(v))))
		}
	}
	return values
}
