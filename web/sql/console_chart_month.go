package sql

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
)

func monthName(language translator, month time.Month) string {
	return strings.Fields(language.T("date.months"))[month-1]
}

// NameIn returns one of the chart's Names in a visitor's language.
func (c *chart) NameIn(language translator, name string) string {
	t, err := time.Parse(monthLayout, name)
	switch {
	case !c.monthly || err != nil:
		return name
	case c.Year != "":
		return monthName(language, t.Month())
	}
	return monthName(language, t.Month()) + t.Format(" 2006")
}

// commonYear returns the year in which all of the chart's months lie, or "".
func (c *chart) commonYear() string {
	if !c.monthly {
		return ""
	}

	year, _, _ := strings.Cut(c.Names[0], "-")
	for _, name := range c.Names {
		if !strings.HasPrefix(name, year+"-") {
			return ""
		}
	}
	return year
}

// monthColumn matches the name of a column of months, or the expression that SQLite names it after.
var monthColumn = regexp.MustCompile(`(?i)month|monat|mois|شهر|%m|(^|[^a-z])(mes|mon?|mm?)($|[^a-z])`)

// namesMonths reports whether a column is said to have months. Other numbers up to 12 may be quarters or branches.
func (q *query) namesMonths(column string) bool {
	if column == "extract" || column == "date_part" { // PostgreSQL names a column after its function
		return strings.Contains(strings.ToLower(q.SQL), "month")
	}
	return monthColumn.MatchString(column)
}

// withMonths returns a result whose columns of year and month are one column of months, or else g itself. That column
// has the name of the year's, and is left alone if the chart is to be split by either or has months as its labels.
func (g *grid) withMonths(q *query) *grid {
	for year := range g.Columns {
		for _, month := range []int{year + 1, year - 1} {
			if !g.hasYears(year) || !g.hasMonths(month, year) || !q.namesMonths(g.Columns[month].Name) {
				continue
			}

			name := g.Columns[month].Name
			if q.X == name || q.By == name || q.By == g.Columns[year].Name || slices.Contains(q.Y, name) {
				return g
			}
			return g.joinMonths(year, month)
		}
	}
	return g
}

// hasMonths reports whether a column has only the numbers 1 to 12, divides the years of another, and precedes a measure.
func (g *grid) hasMonths(column, year int) bool {
	if column < 0 || column >= len(g.Columns) || !g.repeats(year) {
		return false
	}

	for _, row := range g.values {
		if month := float(row[column]); month < 1 || month > 12 || month != math.Trunc(month) {
			return false
		}
	}
	return slices.ContainsFunc(g.Columns[max(column, year)+1:], func(h columnHeader) bool { return h.Numbers })
}

func (g *grid) joinMonths(year, month int) *grid {
	joined := &grid{More: g.More, Columns: slices.Clone(g.Columns)}
	joined.Columns[year].Numbers, joined.Columns[year].Right = false, false
	joined.Columns = slices.Delete(joined.Columns, month, month+1)

	for r := range g.values {
		values, cells := slices.Clone(g.values[r]), slices.Clone(g.Rows[r])
		values[year] = fmt.Sprintf("%04.0f-%02.0f", float(values[year]), float(values[month]))
		cells[year] = cellOf(values[year])
		joined.values = append(joined.values, slices.Delete(values, month, month+1))
		joined.Rows = append(joined.Rows, slices.Delete(cells, month, month+1))
	}
	return joined
}
