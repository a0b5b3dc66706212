package admin

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// lines is a line chart of the last hours, in viewBox units.
type lines struct {
	Title         string // a key of the catalogue
	Width, Height int
	Lines         []drawn
	Top, Half     string // labels of the top and middle grid lines
	From, To      time.Time
	Empty         bool
}

// line defines one series of a line chart. Its label is the catalogue key "admin.plot-" + name.
type line struct {
	name  string
	value func(Sample) float64
}

type drawn struct {
	Name   string
	Points string
	Last   string
}

const (
	plotWidth  = 600
	plotHeight = 120
)

// roundUp rounds x up to 1, 2 or 5 times a power of ten.
func roundUp(x float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(max(x, 1))))
	for _, step := range []float64{1, 2, 5} {
		if step*power >= x {
			return step * power
		}
	}
	return 10 * power
}

func short(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// newLines builds a line chart from samples, which are ordered oldest first.
func newLines(title string, samples []Sample, all ...line) lines {
	p := lines{Title: title, Width: plotWidth, Height: plotHeight, Empty: len(samples) < 2}
	if p.Empty {
		return p
	}
	highest := 1.0
	for _, s := range samples {
		for _, l := range all {
			highest = max(highest, l.value(s))
		}
	}
	highest = max(roundUp(highest), 2)
	p.Top, p.Half = short(highest), short(highest/2)
	p.From, p.To = samples[0].At, samples[len(samples)-1].At
	for _, l := range all {
		var b strings.Builder
		for i, s := range samples {
			x := float64(i) / float64(len(samples)-1) * plotWidth
			y := plotHeight - l.value(s)/highest*plotHeight
			b.WriteString(strconv.FormatFloat(x, 'f', 1, 64) + "," + strconv.FormatFloat(y, 'f', 1, 64) + " ")
		}
		p.Lines = append(p.Lines, drawn{l.name, strings.TrimSpace(b.String()), short(l.value(samples[len(samples)-1]))})
	}
	return p
}

// columns is a stacked bar chart. Each bar has its good part below its bad part.
type columns struct{ all []column }

type column struct {
	text      string
	good, bad float64
}

func (c *columns) add(text string, good, bad float64) {
	c.all = append(c.all, column{text, good, bad})
}

// Top and Half return the labels of the top and middle grid lines.
func (c columns) Top() string  { return short(c.highest()) }
func (c columns) Half() string { return short(c.highest() / 2) }

func (c columns) highest() float64 {
	highest := 2.0
	for _, one := range c.all {
		highest = max(highest, one.good+one.bad)
	}
	return roundUp(highest)
}

// Width returns the width of the viewBox, whose height is 100.
func (c columns) Width() int { return len(c.all) * columnWidth }

const (
	columnWidth  = 10
	columnGap    = 2
	columnHeight = 100
	leastHeight  = 2 // keeps a non-zero part visible
)

// bar is the geometry of one column.
type bar struct {
	Text                                 string
	X, Width                             int
	GoodTop, GoodHeight, BadTop, BadHigh float64
}

// Bars returns the geometry of all columns.
func (c columns) Bars() []bar {
	highest := c.highest()
	height := func(n float64) float64 {
		if n == 0 {
			return 0
		}
		return math.Round(max(n/highest*columnHeight, leastHeight)*10) / 10
	}
	all := make([]bar, len(c.all))
	for i, one := range c.all {
		good, bad := height(one.good), height(one.bad)
		all[i] = bar{one.text, i*columnWidth + columnGap/2, columnWidth - columnGap, columnHeight - good, good, max(columnHeight-good-bad, 0), bad}
	}
	return all
}
