package sql

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage"
)

// chart is a result drawn as a chart. Horizontal positions are percentages, so that the chart fits
// its container without scaling its text. Heights are in pixels.
type chart struct {
	Kind    string // bar or line
	X       string // the column on the x axis
	Columns []string
	Numbers []string // columns that can be drawn
	Series  []*series
	Names   []string // labels of the drawn rows
	Zero    float64  // position of the value 0
	Ticks   []tick
	Labels  []label
	Cut     bool // there are more rows than are drawn
	Nothing bool // no column has numbers
}

// series is a column of numbers. All series of a chart have one scale.
type series struct {
	Name   string
	Colour int    // index into the style sheet's palette, from 1
	Bars   []bar  // one for each row
	Line   string // polyline points, within LineWidth by LineHeight
	Dots   []dot
	column int
	values []float64 // NaN: the row has no number
}

type bar struct {
	X, Width float64
	Value    string
}

type dot struct {
	X, Y         float64
	Label, Value string
}

// tick is a horizontal grid line with its label.
type tick struct {
	At    float64
	Value string
}

type label struct {
	X      float64
	Anchor string // start, middle or end
	Text   string
}

// Measures of charts.
const (
	lineWidth   = 1000
	lineHeight  = 280
	lineTop     = 20 // above the highest value, for its tick
	MaxBars     = 60
	chartLabels = 3
	maxSeries   = 6
	maxDots     = 60
)

// LineWidth and LineHeight return the size of the coordinate space of a series' Line.
func (c *chart) LineWidth() int  { return lineWidth }
func (c *chart) LineHeight() int { return lineHeight }

// newChart draws a result: bars, or a line through the values in the order of the rows.
func newChart(q *query, g *grid) *chart {
	c := &chart{Kind: q.Chart, Cut: g.More}
	for _, h := range g.Columns {
		c.Columns = append(c.Columns, h.Name)
		if h.Numbers {
			c.Numbers = append(c.Numbers, h.Name)
		}
	}
	x := slices.Index(c.Columns, q.X)
	if x < 0 {
		x = max(0, slices.IndexFunc(g.Columns, func(h head) bool { return !h.Right }))
	}
	for i, column := range seriesColumns(q, g, x) {
		c.Series = append(c.Series, &series{Name: c.Columns[column], Colour: i + 1, column: column})
	}
	if c.Kind != "line" {
		c.Kind = "bar"
	}
	c.read(g, x)
	if c.Nothing = len(c.Names) == 0; c.Nothing {
		return c
	}
	if c.X = c.Columns[x]; c.Kind == "line" {
		c.drawLines()
	} else {
		c.drawBars()
	}
	return c
}

// seriesColumns returns the columns to draw: the requested ones; else the numeric ones other than
// keys and the x axis; else the last numeric one.
func seriesColumns(q *query, g *grid, x int) []int {
	var execution, usual, last []int
	for i, h := range g.Columns {
		if !h.Numbers {
			continue
		}
		if slices.Contains(q.Y, h.Name) {
			execution = append(execution, i)
		}
		if i != x && g.Rows[0][i].Link == "" {
			usual = append(usual, i)
		}
		last = []int{i}
	}
	for _, columns := range [][]int{execution, usual} {
		if columns != nil {
			return columns[:min(len(columns), maxSeries)]
		}
	}
	return last
}

// read takes the rows that have a number for some series.
func (c *chart) read(g *grid, x int) {
	for r, row := range g.values {
		has := func(s *series) bool { return !math.IsNaN(float(row[s.column])) }
		if !slices.ContainsFunc(c.Series, has) {
			continue
		}
		if c.Kind == "bar" && len(c.Names) == MaxBars {
			c.Cut = true
			return
		}
		name := cmp.Or(g.Rows[r][x].Name, g.Rows[r][x].Text)
		if g.Rows[r][x].Null {
			name = "NULL"
		}
		c.Names = append(c.Names, textutil.Abbreviate(name, nameText))
		for _, s := range c.Series {
			s.values = append(s.values, float(row[s.column]))
		}
	}
}

// Draws reports whether a column is one of the series.
func (c *chart) Draws(column string) bool {
	return slices.ContainsFunc(c.Series, func(s *series) bool { return s.Name == column })
}

// Y returns the names of the series, separated by commas.
func (c *chart) Y() string {
	var names []string
	for _, s := range c.Series {
		names = append(names, s.Name)
	}
	return strings.Join(names, ", ")
}

func (c *chart) extent() (low, high float64) {
	var all []float64
	for _, s := range c.Series {
		all = append(all, s.values...)
	}
	all = slices.DeleteFunc(all, math.IsNaN)
	return slices.Min(all), slices.Max(all)
}

// float converts a value to a float64, or to NaN if it cannot be drawn.
func float(v storage.SQLValue) float64 {
	switch v := v.(type) {
	case int64:
		return float64(v)
	case json.Number:
		if f, err := v.Float64(); err == nil {
			return f
		}
	case float64:
		if !math.IsInf(v, 0) {
			return v
		}
	}
	return math.NaN()
}

func (c *chart) drawBars() {
	low, high := c.extent()
	low, high = min(0, low), max(0, high)
	at := func(v float64) float64 { return (v/2 - low/2) / max(high/2-low/2, math.SmallestNonzeroFloat64) * 100 } // halved, because the difference could overflow
	c.Zero = at(0)
	for _, s := range c.Series {
		s.Bars = make([]bar, len(s.values))
		for i, v := range s.values {
			if !math.IsNaN(v) {
				s.Bars[i] = bar{min(at(v), c.Zero), math.Abs(at(v) - c.Zero), short(v)}
			}
		}
	}
}

func (c *chart) drawLines() {
	low, high := c.extent()
	if low > 0 && low < high/2 {
		low = 0
	}
	step := niceStep(high/4 - low/4)
	low, high = math.Floor(low/step)*step, math.Ceil(high/step)*step
	if high == low {
		high = low + step
	}
	at := func(v float64) float64 { return lineHeight - (v/2-low/2)/(high/2-low/2)*(lineHeight-lineTop) }
	for i := range 7 {
		if v := low + float64(i)*step; v <= high+step/2 {
			c.Ticks = append(c.Ticks, tick{at(v), short(v)})
		}
	}
	for _, s := range c.Series {
		var points []string
		for i, v := range s.values {
			if math.IsNaN(v) {
				continue
			}
			points = append(points, fmt.Sprintf("%.1f,%.1f", c.along(i)*lineWidth/100, at(v)))
			if len(s.values) <= maxDots {
				s.Dots = append(s.Dots, dot{c.along(i), at(v), c.Names[i], short(v)})
			}
		}
		s.Line = strings.Join(points, " ")
	}
	c.drawLabels()
}

// along returns a row's position on the x axis, in percent of the width.
func (c *chart) along(row int) float64 {
	return float64(row) / float64(max(len(c.Names)-1, 1)) * 100
}

func (c *chart) drawLabels() {
	n, last := min(chartLabels, len(c.Names)), len(c.Names)-1
	for i := range n {
		row, anchor := i*last/max(n-1, 1), "middle"
		if row == 0 {
			anchor = "start"
		} else if row == last {
			anchor = "end"
		}
		c.Labels = append(c.Labels, label{c.along(row), anchor, textutil.Abbreviate(c.Names[row], 14)})
	}
}

// niceStep rounds n up to 1, 2 or 5 times a power of ten.
func niceStep(n float64) float64 {
	if n <= 0 || math.IsInf(n, 0) {
		return 1
	}
	power := math.Pow(10, math.Floor(math.Log10(n)))
	for _, factor := range []float64{1, 2, 5} {
		if n <= factor*power {
			return factor * power
		}
	}
	return 10 * power
}

// short formats a number compactly, with k, M, G or T for large ones.
func short(v float64) string {
	for _, unit := range []struct {
		size float64
		name string
	}{{1e12, "T"}, {1e9, "G"}, {1e6, "M"}, {1e4, "k"}} {
		if math.Abs(v) >= unit.size {
			if unit.name == "k" {
				unit.size = 1e3
			}
			return strconv.FormatFloat(v/unit.size, 'f', 1, 64) + " " + unit.name
		}
	}
	return strconv.FormatFloat(math.Round(v*1000)/1000, 'f', -1, 64)
}
