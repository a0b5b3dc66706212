package sql

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/storage/csvtype"
	"trivet/internal/storage/importtrial"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/web"
)

// review shows how a table's file would be read, and what its table would hold. The node stores nothing in between: the form
// sends the file again, with Token and the answers.
type review struct {
	*sheet.Layout                     // before the answers about its columns
	Final         *sheet.Layout       // with them
	Trial         *importtrial.Report // of Final; may be nil
	Open          sheet.Questions     // by Final

	IsRepeated bool                // the form is from a review of the same columns
	confirmed  bool                // it is from a review of the same layout
	widenings  map[string][]string // by column
	asked      sheet.Questions     // by Layout

	Token    string // hash of the layout
	Table    string // its stored name
	Existing int    // rows in the table

	form    url.Values
	options sheet.Options
}

// countExisting sets Existing, and Table to the spelling of the database.
func (r *review) countExisting(ctx context.Context, s storage.SQLSession) error {
	found, err := s.Inspect(ctx, storage.SQLStatement{Args: []storage.SQLValue{r.Table},
		SQL: "SELECT name FROM sqlite_schema WHERE type = 'table' AND name = $1 COLLATE NOCASE"})
	if err != nil || len(found) == 0 {
		return err
	}

	r.Table = text(found[0][0])
	return inspectEach(ctx, s, "SELECT count(*) FROM "+syntax.QuoteName(r.Table), func(row []storage.SQLValue) {
		count, _ := row[0].(int64)
		r.Existing = int(count)
	})
}

// Label returns the name by which people know the table.
func (r *review) Label() string { return namespace.Label(r.Table) }

// Remarks returns the notes about a column, or with "" about the rows.
func (r *review) Remarks(column string) (all []web.Phrase) {
	for _, n := range r.Final.Notes {
		if n.Column == column {
			all = append(all, Remark(n))
		}
	}
	return all
}

// Stops returns the questions about a column, or with "" about the rows, that have no other text on the page. Those
// about a column stay beside their answer.
func (r *review) Stops(column string) (all []web.Phrase) {
	questions := slices.Clone(r.Open)
	for _, q := range r.asked {
		if q.Column != "" && !slices.ContainsFunc(r.Open, func(open sheet.Question) bool { return open.Column == q.Column }) {
			questions = append(questions, q)
		}
	}

	for _, q := range questions {
		key := "sql.stop-" + string(q.Kind)
		switch {
		case q.Column != column, sheet.Questions{q}.Has(sheet.AskInvalid, sheet.AskReading, sheet.AskCentury, sheet.AskUnits):
		case q.Cells == nil:
			all = append(all, web.NewPhrase(key))
		default:
			all = append(all, web.NewPhrase(key, q.Lines()))
		}
	}
	return all
}

// AsksList reports whether the user has yet to say which list of JSON has the rows.
func (r *review) AsksList() bool { return r.Open.Has(sheet.AskList) }

// AskedLine returns the line about which the review asks, or has asked, whether it has the column names, or "".
func (r *review) AskedLine() string {
	if r.Open.Has(sheet.AskNoHeader, sheet.AskHeader) {
		return fmt.Sprint(r.Open[0].Cells[0].Line)
	}
	return r.form.Get("header-line")
}

// reviewedColumn is a column with its questions.
type reviewedColumn struct {
	sheet.Column
	Asks     bool // the user must choose a reading
	Readings []reviewedReading
	Chosen   sheet.Reading // or omitted; empty if the user has yet to choose
	Proposed sheet.Reading // empty if the page asks

	HasShortYears bool
	Century       string

	Declared  string  // its type in the table, if that has the column
	Widenings []field // the wider types, with their answers
	Change    *importtrial.Change
	Refused   bool // the table refuses one of its values
	Stops     []web.Phrase

	Twofold bool   // the sheet shows other values than it stores
	Values  string // asShown or Stored; empty if the user must choose
	Stored  string
}

type reviewedReading struct {
	Reading sheet.Reading
	Label   string // a key of the catalogue
}

// Column returns what the page shows of a column.
func (r *review) Column(i int) reviewedColumn {
	c := reviewedColumn{Column: r.Columns[i], Readings: r.readings(i), Values: asShown}
	c.Asks = asks(c.Column, r.asked)
	c.Stops = r.Stops(c.Name)
	if c.Asks && c.Doubtful() && c.Reason != sheet.Ambiguous && c.Stops == nil { // a serial date
		c.Stops = []web.Phrase{c.Because()}
	}
	c.Stored = asStored + url.QueryEscape(c.Name)
	if !c.Asks {
		c.Proposed = c.Reading
	}
	c.Chosen = cmp.Or(sheet.Reading(r.answer("column", i)), c.Proposed)
	c.Century = r.answer("century", i)

	r.addValues(&c, i)
	r.addFinal(&c)
	r.addFindings(&c)
	return c
}

// Marked reports whether the column needs a look.
func (c reviewedColumn) Marked() bool {
	return c.Chosen != omitted && (c.Doubtful() && c.Chosen == c.Proposed || c.Values == "" || c.NeedsCentury || c.misfits())
}

// TypeName returns the column's type in the table as people write it.
func (c reviewedColumn) TypeName() string { return cmp.Or(writtenTypes[c.Declared], c.Declared) }

var writtenTypes = map[string]string{"int2": "smallint", "int4": "integer", "int8": "bigint", "float4": "real",
	"float8": "double precision", "bool": "boolean"}

// addFinal adds what depends on the answers and the table.
func (r *review) addFinal(c *reviewedColumn) {
	c.NeedsCentury = slices.ContainsFunc(r.Final.Columns, func(final sheet.Column) bool { return final.Name == c.Name && final.NeedsCentury })
	for _, n := range r.Final.Notes {
		c.HasShortYears = c.HasShortYears || n.Column == c.Name && n.Kind == "century"
	}

	c.Declared = strings.ToLower(r.options.Types[strings.ToLower(c.Name)])
	for _, wider := range r.widenings[c.Name] {
		c.Widenings = append(c.Widenings, field{wider, wider + ":" + url.QueryEscape(c.Name)})
	}
}

// addValues adds the choice between the shown and the stored values of a workbook's column.
func (r *review) addValues(c *reviewedColumn, i int) {
	for _, n := range r.Notes {
		if n.Column != c.Name || !csvtype.OffersChoice(n) {
			continue
		}

		c.Twofold = true
		// The table's rows may have 19% as 19 or as 0.19, and a merged number may be a year or a sum.
		if (n.Kind == "merged-number" || n.Kind == "format" && r.Existing > 0) && r.form.Get(fmt.Sprint("values-", i)) != asShown {
			c.Values = ""
		}
	}

	if slices.Contains(r.options.AsStored, c.Name) {
		c.Values = c.Stored
	}
}

// readings returns the readings that fit some of a column's first values. If the cells leave no doubt
// about the spelling of a number or a date, that is the only one, and has a plain name.
func (r *review) readings(i int) (all []reviewedReading) {
	c := r.Columns[i]
	offered := sheet.Readings()
	if c.Choices[0] != "" {
		offered = c.Answers()
	}

	for _, reading := range offered {
		values := r.Preview(i, reading)
		fits := slices.ContainsFunc(values, func(v *string) bool { return v != nil && *v != "?" })
		isEmpty := !slices.ContainsFunc(values, func(v *string) bool { return v != nil })
		if !fits && !isEmpty && reading != c.Reading && c.Choices[0] == "" {
			continue
		}
		all = append(all, reviewedReading{reading, "sql.read-" + string(reading)})
	}

	family, _, spelled := strings.Cut(string(c.Reading), "-")
	if !spelled || c.Reason != sheet.ByCell {
		return all
	}
	for i := range all {
		if all[i].Reading == c.Reading {
			all[i].Label = map[string]string{"date": "sql.type-date", "decimal": "sql.type-number"}[family]
		}
	}
	return slices.DeleteFunc(all, func(other reviewedReading) bool {
		return other.Reading != c.Reading && strings.HasPrefix(string(other.Reading), family)
	})
}

// Question returns the key of the question about an ambiguous column.
func (c reviewedColumn) Question() string {
	offers := func(r sheet.Reading) bool {
		return slices.ContainsFunc(c.Readings, func(other reviewedReading) bool { return other.Reading == r })
	}

	switch {
	case offers(sheet.DecimalPoint), offers(sheet.DecimalComma):
		return "sql.ask-number"
	case offers(sheet.DayFirst), offers(sheet.MonthFirst), offers(sheet.YearFirst):
		return "sql.ask-date"
	case offers("boolean"):
		return "sql.ask-boolean"
	}
	return "sql.ask-time"
}

// Because exposes [Because] to the template.
func (c reviewedColumn) Because() web.Phrase { return Because(c.Column) }

// PreviewRows returns the first rows as they are read, before the table has seen them. NULL is nil.
func (r *review) PreviewRows() (rows [][]*string) {
	for i, c := range r.Final.Columns {
		for n, value := range r.Final.Preview(i, c.Reading) {
			if i == 0 {
				rows = append(rows, nil)
			}
			if c.Reason == sheet.Ambiguous {
				value = new("?")
			}
			rows[n] = append(rows[n], value)
		}
	}
	return rows
}
