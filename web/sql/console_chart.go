package sql

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"trivet/storage"
)

// chart is a result drawn as a chart. Horizontal positions are percentages, so that the chart fits
// its container without scaling its text. Heights are in pixels.
type chart struct {
	Kind    string // bar or line
	X       string // the column on the x axis
	By      string // the column of the categories, or empty
	Columns []string
	Numbers []string // columns that can be drawn
	Series  []*series
	Names   []string // labels of the drawn rows
	Zero    float64  // position of the value 0
	Ticks   []tick
	Labels  []label
	Cut     bool // there are more rows than are drawn
	Nothing bool // no column has numbers

	LineHeight    int    // of the coordinate space of a series' Lines
	Year          string // of the bars, if they are months of one year
	OmittedSeries int
	monthly       bool         // Names are months
	drawn         []string     // the columns of the values
	format        numberFormat // of the values
	byKey         map[seriesKey]*series
}

// series has the numbers of one column, or of one category in it. All series of a chart have one scale.
type series struct {
	Name   string
	Colour int      // index into the style sheet's palette, from 1
	Bars   []bar    // one for each row
	Lines  []string // polyline points, within LineWidth by LineHeight
	Dots   []dot
	weight float64         // the sum of the absolute values
	values map[int]float64 // by the index in the chart's Names
}

type bar struct {
	X, Width float64
	Value    figure
}

// End returns where the bar's value is written. Start and Length place the bar, in percent of that.
func (b bar) End() float64    { return b.X + b.Width }
func (b bar) Start() float64  { return b.X / cmp.Or(b.End(), 1) * 100 }
func (b bar) Length() float64 { return 100 - b.Start() }

type dot struct {
	X, Y  float64
	Label string
	Value figure
}

// tick is a horizontal grid line with its label.
type tick struct {
	At    float64
	Value figure
}

type label struct {
	X     float64
	Text  string
	Below string // the date under a time of day, or the year under a month
	Minor bool   // a narrow chart omits it

	isNumber bool
	month    time.Month // 0 unless the label is one
}

// In returns the label's text in a visitor's language.
func (l label) In(language translator) string {
	switch {
	case l.isNumber:
		return figure(l.Text).In(language)
	case l.month != 0:
		return monthName(language, l.month)
	}
	return l.Text
}

// Measures of charts.
const (
	lineWidth       = 1000
	lineHeight      = 280
	panelLineHeight = 170 // four panels fit a laptop's screen
	lineTop         = 20  // above the highest value, for its tick
	MaxBars         = 60
	maxSeries       = 6
	maxDots         = 60
)

// LineWidth returns the width of the coordinate space of a series' Lines.
func (c *chart) LineWidth() int { return lineWidth }

// Widest returns the longest value of a bar, for which the chart leaves room.
func (c *chart) Widest() (widest figure) {
	for _, s := range c.Series {
		for _, b := range s.Bars {
			if len(b.Value) > len(widest) {
				widest = b.Value
			}
		}
	}
	return widest
}

// fittingChart asks for a line over times, and for bars otherwise. A link that names no kind means bars.
const fittingChart = "auto"

// newChart draws a result as bars or as lines.
func newChart(q *query, g *grid, height int) *chart {
	c := &chart{Kind: "bar", LineHeight: height, Cut: g.More, byKey: map[seriesKey]*series{}}
	for _, h := range g.Columns {
		c.Columns = append(c.Columns, h.Name)
	}

	g = g.withMonths(q)
	columns := chooseColumns(q, g)
	if q.Chart == "line" || q.Chart == fittingChart && len(g.Rows) > 1 && (g.times(columns.x) != nil || g.hasYears(columns.x)) {
		c.Kind = "line"
	}

	rows := c.read(g, columns)
	c.Nothing = len(rows) == 0
	if c.Nothing {
		return c
	}

	c.nameColumns(g, columns)
	c.format = valueFormat(c.values(), g.hasCents(columns.values))
	x := c.placeRows(g, columns.x, rows)
	if c.Kind == "line" {
		c.drawLines(x)
	} else {
		c.drawBars()
		c.Year = c.commonYear()
	}
	return c
}

// nameColumns fills in what the form of the chart's options shows.
func (c *chart) nameColumns(g *grid, columns chartColumns) {
	for i, h := range g.Columns {
		if h.Numbers {
			c.Numbers = append(c.Numbers, h.Name)
		}
		if slices.Contains(columns.values, i) {
			c.drawn = append(c.drawn, h.Name)
		}
	}

	c.X = g.Columns[columns.x].Name
	if columns.category >= 0 {
		c.By = g.Columns[columns.category].Name
	}
}

// placeRows names some rows after column x, and returns the axis that suits its type.
func (c *chart) placeRows(g *grid, x int, rows []int) *axis {
	times := g.times(x)
	layout := shortestLayout(times)
	c.monthly = times != nil && layout == monthLayout

	var places []float64
	for _, r := range rows {
		name := g.Rows[r][x].caption()
		place := float(g.values[r][x])
		if times != nil && !g.Rows[r][x].Null {
			name = times[r].Format(layout)
			place = float64(times[r].UnixMilli())
		}

		c.Names = append(c.Names, name)
		places = append(places, place)
	}

	switch {
	case times != nil:
		return timeAxis(places, layout)
	case g.Columns[x].Right:
		return numberAxis(places)
	}
	return textAxis(c.Names)
}

// Draws reports whether a column's numbers are drawn.
func (c *chart) Draws(column string) bool { return slices.Contains(c.drawn, column) }

// Y returns the names of those columns, separated by commas.
func (c *chart) Y() string { return strings.Join(c.drawn, ", ") }

// values returns the numbers of all series.
func (c *chart) values() (all []float64) {
	for _, s := range c.Series {
		all = slices.AppendSeq(all, maps.Values(s.values))
	}
	return all
}

// extent returns the lowest and the highest value of all series, or zeros if there is none.
func (c *chart) extent() (low, high float64) {
	all := c.values()
	if all == nil {
		return 0, 0
	}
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

// drawBars sets the bars of each series, on a common scale that includes 0.
func (c *chart) drawBars() {
	low, high := c.extent()
	low, high = min(0, low), max(0, high)

	at := func(v float64) float64 { return (v/2 - low/2) / max(high/2-low/2, math.SmallestNonzeroFloat64) * 100 } // halved, because the difference could overflow
	c.Zero = at(0)
	for _, s := range c.Series {
		s.Bars = make([]bar, len(c.Names))
		for i, v := range s.values {
			s.Bars[i] = bar{min(at(v), c.Zero), math.Abs(at(v) - c.Zero), c.format.of(v)}
		}
	}
}

// drawLines chooses a vertical scale with round bounds, and sets the ticks, the lines and the labels.
func (c *chart) drawLines(x *axis) {
	low, high := c.extent()
	if low > 0 && low < high/2 {
		low = 0
	}
	step := niceStep(cmp.Or(high/4-low/4, math.Abs(high)/4))
	low, high = math.Floor(low/step)*step, math.Ceil(high/step)*step
	if high == low {
		high = low + step
	}

	height := float64(c.LineHeight)
	at := func(v float64) float64 { return height - (v/2-low/2)/(high/2-low/2)*(height-lineTop) }
	var marks []float64
	for i := range 7 {
		if v := (math.Round(low/step) + float64(i)) * step; v <= high+step/2 {
			marks = append(marks, v)
		}
	}

	format := axisFormat(marks)
	for _, v := range marks {
		c.Ticks = append(c.Ticks, tick{at(v), format.of(v)})
	}

	for _, s := range c.Series {
		c.drawLine(s, x, at)
	}

	c.Labels = x.labels
	for i := range c.Labels {
		c.Labels[i].Minor = i%2 == 1 && len(c.Labels) > textLabels
	}
}

// drawLine connects the values of a series from left to right, except across gaps. height returns a value's
// vertical position.
func (c *chart) drawLine(s *series, x *axis, height func(float64) float64) {
	leftToRight := func(a, b int) int { return cmp.Or(cmp.Compare(x.places[a], x.places[b]), a-b) }

	var run []dot
	var last float64
	for _, i := range slices.SortedFunc(maps.Keys(s.values), leftToRight) {
		if math.IsNaN(x.places[i]) {
			c.Cut = true
			continue
		}

		if run != nil && isGap(x.places[i]-last, x.step) {
			s.connect(run)
			run = nil
		}
		run = append(run, dot{x.percent(x.places[i]), height(s.values[i]), c.Names[i], c.format.of(s.values[i])})
		last = x.places[i]
	}
	s.connect(run)
}

func (s *series) connect(run []dot) {
	if len(s.values) <= maxDots || len(run) == 1 {
		s.Dots = append(s.Dots, run...)
	}

	var points []string
	for _, point := range run {
		points = append(points, fmt.Sprintf("%.1f,%.1f", point.X*lineWidth/100, point.Y))
	}
	s.Lines = append(s.Lines, strings.Join(points, " "))
}
