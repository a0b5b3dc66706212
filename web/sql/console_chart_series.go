package sql

import (
	"cmp"
	"math"
	"slices"

	"trivet/internal/base/textutil"
)

// noCategory is the value of keyBy for a chart whose rows are not split into series.
const noCategory = "-"

// chartColumns are the positions of the columns that a chart uses.
type chartColumns struct {
	x        int
	category int // its values split the rows into series; -1 for none
	values   []int
}

// chooseColumns returns the requested columns, and the likeliest ones where none are requested.
func chooseColumns(q *query, g *grid) chartColumns {
	named := func(name string) int {
		return slices.IndexFunc(g.Columns, func(h columnHeader) bool { return h.Name == name })
	}

	chosen := chartColumns{x: named(q.X), category: named(q.By)}
	if chosen.x < 0 {
		chosen.x = g.usualAxis()
	}
	if chosen.category < 0 && q.By != noCategory {
		chosen.category = g.usualCategory(chosen.x)
	}

	var usual, last []int
	for i, h := range g.Columns {
		if !h.Numbers {
			continue
		}

		if slices.Contains(q.Y, h.Name) {
			chosen.values = append(chosen.values, i)
		}
		if i != chosen.x && i != chosen.category && g.Rows[0][i].Link == "" && !g.groups(i) {
			usual = append(usual, i)
		}
		last = []int{i}
	}

	if chosen.values == nil {
		chosen.values = usual
	}
	if chosen.values == nil {
		chosen.values = last
	}
	return chosen
}

// usualAxis returns the first column of times or years, or else the first by which rows are grouped.
func (g *grid) usualAxis() int {
	for i := range g.Columns {
		if g.times(i) != nil || g.hasYears(i) {
			return i
		}
	}

	for i := range g.Columns {
		if g.groups(i) {
			return i
		}
	}
	return 0
}

// usualCategory returns the column that identifies a row together with x, or -1.
func (g *grid) usualCategory(x int) int {
	for i := range g.Columns {
		few := len(g.Columns) == 3 && g.distinct(i, i) <= maxSeries && g.repeats(i) && (g.hasYears(x) || g.times(x) != nil)
		if i != x && g.groups(i) && (g.repeats(x) || few) && g.distinct(x, i) == len(g.Rows) {
			return i
		}
	}
	return -1
}

// groups reports whether a column names its rows, rather than measuring them.
func (g *grid) groups(column int) bool {
	if !g.Columns[column].Right || g.hasYears(column) {
		return true
	}
	if column == 1 && len(g.Columns) == 3 && g.Columns[2].Numbers && g.hasYears(0) && g.repeats(0) {
		return true // it divides the years, as a quarter or a branch does
	}
	// A number that repeats, before a text and a measure, is a month, a week or the like.
	return column == 0 && len(g.Columns) > 2 && !g.Columns[1].Right && g.repeats(0)
}

// hasYears reports whether a column before the last numeric one has only years.
func (g *grid) hasYears(column int) bool {
	for _, row := range g.values {
		if year := float(row[column]); year < 1900 || year > 2100 || year != math.Trunc(year) {
			return false
		}
	}
	return slices.ContainsFunc(g.Columns[column+1:], func(h columnHeader) bool { return h.Numbers })
}

func (g *grid) repeats(column int) bool { return g.distinct(column, column) < len(g.Rows) }

// distinct counts the different pairs of values in two columns.
func (g *grid) distinct(a, b int) int {
	seen := map[[2]string]bool{}
	for _, row := range g.values {
		seen[[2]string{encodeValue(row[a]), encodeValue(row[b])}] = true
	}
	return len(seen)
}

// caption returns what a chart calls a value.
func (c cell) caption() string {
	if c.Null {
		return nullValue
	}
	return textutil.Abbreviate(cmp.Or(c.Name, c.Text), nameText)
}

// read distributes the numbers over the series. For each place on the x axis, it returns a row with its value.
func (c *chart) read(g *grid, columns chartColumns) (rows []int) {
	type place struct {
		x          string
		occurrence int // a repeated row gets a place of its own
	}
	places := map[place]int{}
	occurrences := map[[2]string]int{}

	for r, row := range g.values {
		hasValue := slices.ContainsFunc(columns.values, func(i int) bool { return !math.IsNaN(float(row[i])) })
		if !hasValue && (c.Kind != "bar" || columns.values == nil) { // a bar without a value keeps its label
			continue
		}

		pair := [2]string{encodeValue(row[columns.x])}
		if columns.category >= 0 {
			pair[1] = encodeValue(row[columns.category])
		}
		occurrences[pair]++

		at := place{pair[0], occurrences[pair]}
		if _, known := places[at]; !known {
			if c.Kind == "bar" && len(rows) == MaxBars {
				c.Cut = true
				continue
			}
			places[at] = len(rows)
			rows = append(rows, r)
		}

		for _, i := range columns.values {
			c.seriesFor(seriesKey{i, pair[1]}, columns.seriesName(g, r, i)).set(places[at], float(row[i]))
		}
	}

	c.keepLargestSeries()
	return rows
}

// seriesName returns the name of the series to which a value belongs.
func (columns chartColumns) seriesName(g *grid, row, column int) string {
	if columns.category < 0 {
		return g.Columns[column].Name
	}

	name := g.Rows[row][columns.category].caption()
	if len(columns.values) > 1 {
		name += ": " + g.Columns[column].Name
	}
	return name
}

type seriesKey struct {
	column   int
	category string
}

// seriesFor returns a series, and adds it if it is new.
func (c *chart) seriesFor(key seriesKey, name string) *series {
	if c.byKey[key] == nil {
		c.byKey[key] = &series{Name: name, values: map[int]float64{}}
		c.Series = append(c.Series, c.byKey[key])
	}
	return c.byKey[key]
}

func (s *series) set(place int, value float64) {
	if !math.IsNaN(value) {
		s.values[place] = value
		s.weight += math.Abs(value)
	}
}

// keepLargestSeries drops the series that the palette has no colour for.
func (c *chart) keepLargestSeries() {
	if len(c.Series) > maxSeries {
		slices.SortStableFunc(c.Series, func(a, b *series) int { return cmp.Compare(b.weight, a.weight) })
		c.OmittedSeries = len(c.Series) - maxSeries
		c.Series = c.Series[:maxSeries]
	}

	for i, s := range c.Series {
		s.Colour = i + 1
	}
}
