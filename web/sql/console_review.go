package sql

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/storage/csvtype"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/web"
)

// review shows how a CSV file or a workbook would be read. The node stores nothing in between: the form
// sends the file again, with Token and the answers.
type review struct {
	*sheet.Layout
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

// answered reports whether the form answers every question, for this table.
func (r *review) answered() bool {
	for i := range r.Columns {
		c := r.Column(i)
		if r.form.Get(fmt.Sprint("column-", i)) == "" || c.Twofold && c.Values == "" {
			return false
		}
	}

	existing := r.form.Get("existing")
	return r.Existing == 0 || r.form.Get("into") == r.Table && (existing == "add" || existing == "replace")
}

// The values of a column are taken as shown, or as stored. The latter is followed by the column's name.
const asShown, asStored = "shown", "stored:"

// storedColumns returns the names of the columns for which a form wants the stored values.
func storedColumns(form url.Values) (names []string) {
	for key := range form {
		escaped, stored := strings.CutPrefix(form.Get(key), asStored)
		if name, err := url.QueryUnescape(escaped); stored && err == nil && strings.HasPrefix(key, "values-") {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return names
}

// Remarks returns the notes about a column, or with "" about the rows.
func (r *review) Remarks(column string) (all []web.Phrase) {
	for _, n := range r.Notes {
		if n.Column == column {
			all = append(all, Remark(n))
		}
	}
	return all
}

// reviewedColumn is a column with its questions.
type reviewedColumn struct {
	sheet.Column
	Asks     bool // the user must choose a reading
	Readings []reviewedReading

	Twofold bool   // the sheet shows other values than it stores
	Values  string // asShown or Stored; empty if the user must choose
	Stored  string
}

type reviewedReading struct {
	Reading sheet.Reading
	Label   string // a key of the catalogue
	Values  string // [sheet.Layout.Preview] in JSON, for the script that shows it
}

// Column returns what the page shows of a column.
func (r *review) Column(i int) reviewedColumn {
	c := reviewedColumn{Column: r.Columns[i], Readings: r.readings(i), Values: asShown}
	c.Asks = c.Reason == sheet.Ambiguous
	c.Stored = asStored + url.QueryEscape(c.Name)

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
	return c
}

// readings returns the readings that fit some of a column's first values. If the cells leave no doubt
// about the spelling of a number or a date, that is the only one, and has a plain name.
func (r *review) readings(i int) (all []reviewedReading) {
	c := r.Columns[i]
	offered := sheet.Readings()
	if c.Choices[0] != "" {
		offered = c.Choices[:]
	}

	for _, reading := range offered {
		values := r.Preview(i, reading)
		fits := slices.ContainsFunc(values, func(v *string) bool { return v != nil && *v != "?" })
		isEmpty := !slices.ContainsFunc(values, func(v *string) bool { return v != nil })
		if !fits && !isEmpty && reading != c.Reading && c.Choices[0] == "" {
			continue
		}

		encoded, _ := json.Marshal(values) // strings cannot fail
		all = append(all, reviewedReading{reading, "sql.read-" + string(reading), string(encoded)})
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
	case offers(sheet.DayFirst), offers(sheet.MonthFirst):
		return "sql.ask-date"
	case offers("boolean"):
		return "sql.ask-boolean"
	}
	return "sql.ask-time"
}

// Because exposes [Because] to the template.
func (c reviewedColumn) Because() web.Phrase { return Because(c.Column) }

// PreviewRows returns the first rows as they will be stored. NULL is nil.
func (r *review) PreviewRows() (rows [][]*string) {
	for i, c := range r.Columns {
		for n, value := range r.Preview(i, c.Reading) {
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
