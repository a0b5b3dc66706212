package sql

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/web"
)

// grid is a result as a page shows it.
type grid struct {
	Columns []columnHeader
	Rows    [][]cell
	First   int         // number of the first row, from 1; 0: there is none
	More    bool        // more rows follow
	Total   int64       // of all pages; -1: not known
	Of      []reference // rows that refer to a single result row
	Source  *table      // the table that the rows come from, if they can be edited
	from    *table      // the only table of the statement
	columns []storage.SQLColumn
	values  [][]storage.SQLValue

	named    []namedRow // in write mode
	extra    int        // how many rows, at the top, are not of this page
	Open     string     // the place that is being edited
	Added    string     // the name of the row that was just added
	Kept     string     // see keyKept
	NewRow   *rowForm
	Messages map[int]string // URLs of the rows' messages
	places   []messagePlace
}

// Last returns the number of the last row.
func (g *grid) Last() int { return g.First + len(g.Rows) - g.extra - 1 }

// TotalText formats the number of rows, up to the counting limit.
func (g *grid) TotalText() string { return countText(g.Total) }

// columnHeader is a column header.
type columnHeader struct {
	Name    string // unique; see labels
	Title   string // the name in the statement
	Type    string // as declared
	Numbers bool   // it holds only numbers and NULLs
	Right   bool   // right-aligned
	Sorted  string // ascending, descending or none, as aria-sort has it
	Faceted bool
	Of      *column // in the statement's only table; may be nil
}

var shortTypes = strings.NewReplacer(" without time zone", "", " with time zone", "tz", "character varying", "varchar")

// ShortType returns the type's usual abbreviation.
func (h columnHeader) ShortType() string { return shortTypes.Replace(h.Type) }

// cell is a value of a result.
type cell struct {
	Text  string
	More  string // the whole of a text that Text shows as one short line
	Cut   bool   // even More is truncated
	Time  string // Text to the second, if that is a time
	Null  bool
	File  string // download URL of a BLOB
	Right bool
	Link  string // URL of the row that a key refers to
	Name  string // caption of the row that a foreign key refers to

	Place  string  // see keyEdit; empty unless it can be edited
	Editor *editor // if it is being edited
}

// Blank reports whether the cell shows only white space.
func (c cell) Blank() bool { return c.Text != "" && strings.TrimSpace(c.Name+c.Text) == "" }

// Display limits for text, in bytes.
const (
	lineText = 60
	cellText = 160
	nameText = 60 // for a row's caption
	moreText = 20_000
)

// errEnough ends a result that has more rows than are shown.
var errEnough = errors.New("enough rows")

// pageSink buffers up to limit rows.
type pageSink struct {
	columns []storage.SQLColumn
	rows    [][]storage.SQLValue
	limit   int
	more    bool
	warning string
	memory  *answerMemory

	// See [execution.runForEditing].
	named []namedRow
	extra int
}

// Columns implements [storage.SQLSink].
func (s *pageSink) Columns(columns []storage.SQLColumn) error {
	s.columns = slices.Clone(columns)
	return nil
}

// Row implements [storage.SQLSink].
func (s *pageSink) Row(row []storage.SQLValue) error {
	if len(s.rows) == s.limit {
		s.more = true
		return errEnough
	}
	if err := s.memory.keep(s.columns, row); err != nil {
		return err
	}

	row = slices.Clone(row)
	for i, v := range row {
		row[i] = exactNumber(v, s.columns[i])
	}

	s.rows = append(s.rows, row)
	return nil
}

// run runs the statement of q and keeps a page of its rows.
func (e *execution) run(ctx context.Context, limit int) (*pageSink, error) {
	sink := &pageSink{limit: limit, memory: e.memory}
	out, _, err := e.session.Run(ctx, e.statement(limit+1, e.Page*PageRows), sink)
	sink.warning = out.Warning
	if sink.more && errors.Is(err, errEnough) {
		err = nil
	}
	return sink, err
}

// grid builds the displayed table from a page of rows.
func (e *execution) grid(s *pageSink) *grid {
	g := &grid{More: s.more, Total: -1, columns: s.columns, values: s.rows, named: s.named, extra: s.extra}
	if len(s.rows) > s.extra {
		g.First = e.Page*PageRows + 1
	}
	g.from = e.onlyTable()

	for i, label := range labels(s.columns) {
		c := s.columns[i]
		h := columnHeader{Name: label, Title: c.Name, Type: strings.ToLower(c.Declared), Sorted: "none", Faceted: slices.Contains(e.Facets, label), Numbers: numbers(s.rows, i)}
		if e.Sort == label {
			h.Sorted = "ascending"
			if e.Down {
				h.Sorted = "descending"
			}
		}
		if g.from != nil {
			h.Of = g.from.column(c.Name)
		}
		h.Right = h.Numbers
		g.Columns = append(g.Columns, h)
	}

	for _, row := range s.rows {
		cells := make([]cell, len(row))
		for i, v := range row {
			cells[i] = cellOf(v)
			if _, blob := v.([]byte); blob {
				cells[i].File = e.Cell(v, i)
			}
			if strings.HasPrefix(g.Columns[i].Type, "timestamp") && (e.postgreSQL || s.columns[i].PostgreSQL) {
				cells[i].Time = readableTime(text(v))
			}
			cells[i].Right = g.Columns[i].Numbers
			cells[i].Link = e.link(g, row, i)
		}

		g.Rows = append(g.Rows, cells)
	}

	if !s.more {
		g.Total = int64(e.Page*PageRows + len(s.rows) - s.extra)
	}
	return g
}

// readableTime returns a time without its fraction and its zone, which the page names, or else "".
func readableTime(text string) string {
	t, err := parseTime(text)
	if err != nil {
		return ""
	}
	return t.Format(time.DateTime)
}

// numbers reports whether a column has numbers, and nothing else but NULL.
func numbers(rows [][]storage.SQLValue, column int) bool {
	found := false
	for _, row := range rows {
		switch row[column].(type) {
		case int64, float64, json.Number:
			found = true
		case nil:
		default:
			return false
		}
	}
	return found
}

var onOneLine = strings.NewReplacer("\r\n", " ↵ ", "\n", " ↵ ", "\r", " ↵ ").Replace

func cellOf(v storage.SQLValue) cell {
	switch v := v.(type) {
	case nil:
		return cell{Null: true}
	case []byte:
		return cell{Text: "BLOB, " + web.Octets(int64(len(v)))}
	case string:
		all := strings.ToValidUTF8(v, "\ufffd")
		short := onOneLine(textutil.Abbreviate(all, lineText))
		if short == all {
			return cell{Text: all}
		}
		return cell{Text: short, More: textutil.Abbreviate(all, moreText), Cut: len(all) > moreText}
	}
	return cell{Text: plainText(v)}
}

// plainText returns a value as people type it. As in PostgreSQL, only very large and very small
// numbers have an exponent.
func plainText(v storage.SQLValue) string {
	if f, is := v.(float64); is && math.Abs(f) >= 1e-4 && math.Abs(f) < 1e15 {
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	if v == nil {
		return ""
	}
	return fmt.Sprint(v)
}

// total counts the result's rows, up to the counting limit. It returns -1 if that takes too long.
func (e *execution) total(ctx context.Context) int64 {
	ctx, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()

	st := e.statement(0, 0)
	st.SQL = fmt.Sprintf("SELECT count(*) FROM (SELECT 1 FROM (\n%s\n) AS q LIMIT %d) AS q", st.SQL, CountedRows+1)
	total := int64(-1)

	_, _, err := e.session.Run(ctx, st, rowFunc(func(row []storage.SQLValue) { total = number(row[0]) }))
	if err != nil {
		return -1
	}
	return total
}

// facet lists a column's values, the most frequent first.
type facet struct {
	Column  string
	Values  []facetValue
	More    bool
	Late    bool              // they could not be counted in time
	Refusal *storage.SQLError // why they cannot be counted at all
}

type facetValue struct {
	cell
	Pick   string // encoded for a URL
	Count  int64
	Picked bool
}

// facets computes the requested facets. A facet that times out or cannot be grouped does not fail
// the result.
func (e *execution) facets(ctx context.Context, from *table) []facet {
	ctx, cancel := context.WithTimeout(ctx, facetTime)
	defer cancel()

	var all []facet
	for _, name := range e.Facets {
		f := facet{Column: name}
		var values []storage.SQLValue
		column, _ := e.operand(name)
		st := e.selectFiltered(column + ", count(*)")
		st.SQL += fmt.Sprintf(" GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT %d", FacetValues+1)

		_, _, err := e.session.Run(ctx, st, rowFunc(func(row []storage.SQLValue) {
			if _, blob := row[0].([]byte); blob || len(f.Values) == FacetValues {
				f.More = true
				return
			}
			v := facetValue{cell: cellOf(row[0]), Pick: encodeValue(row[0]), Count: number(row[1])}
			v.Picked = slices.Contains(e.Is, filter{name, v.Pick})
			f.Values = append(f.Values, v)
			values = append(values, row[0])
		}))

		if refusal, ok := errors.AsType[*storage.SQLError](err); ok && refusal.State == "0A000" {
			f.Refusal = refusal
		}
		f.Late = err != nil && f.Refusal == nil
		if from != nil && from.column(name) != nil {
			names := e.names(ctx, from.column(name), values)
			for i, v := range values {
				f.Values[i].Name = names[fmt.Sprint(v)]
			}
		}

		all = append(all, f)
	}
	return all
}

// markdown formats the result as a Markdown table.
func (g *grid) markdown() string {
	var b strings.Builder
	line := func(n int, text func(i int) string) {
		for i := range n {
			b.WriteString("| " + text(i) + " ")
		}
		b.WriteString("|\n")
	}

	escape := strings.NewReplacer("|", `\|`, "\n", " ", "\r", "", `\`, `\\`, "<", "&lt;").Replace
	line(len(g.Columns), func(i int) string { return escape(g.Columns[i].Title) })
	line(len(g.Columns), func(i int) string {
		if g.Columns[i].Numbers {
			return "---:"
		}
		return "---"
	})

	for r, row := range g.Rows {
		line(len(row), func(i int) string {
			switch v := g.values[r][i].(type) {
			case nil:
				return "NULL"
			case []byte:
				return fmt.Sprintf("BLOB of %d octets", len(v))
			case string:
				return escape(strings.ToValidUTF8(v, "\ufffd"))
			}
			return row[i].Text
		})
	}
	return b.String()
}
