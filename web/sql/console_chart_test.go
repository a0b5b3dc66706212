package sql

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/web"
)

// chartOf draws rows whose columns are called a, b and so on.
func chartOf(kind string, rows ...[]any) *chart {
	sink := &pageSink{rows: rows}
	for i := range rows[0] {
		sink.columns = append(sink.columns, storage.SQLColumn{Name: string(rune('a' + i))})
	}
	return newChart(&query{Chart: kind}, (&execution{}).grid(sink), lineHeight)
}

func wantPrinted(t *testing.T, what string, got any, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("%s: got %v, want %s", what, got, want)
	}
}

func TestBarsBeginAtZero(t *testing.T) {
	c := chartOf("bar", []any{"x", -1.0}, []any{"x", 3.0}, []any{"x", nil}, []any{"x", math.Inf(1)})
	wantPrinted(t, "bars", c.Series[0].Bars, "[{0 25 -1} {25 75 3} {0 0 } {0 0 }]")
}

func TestLinesOfExtremeValues(t *testing.T) {
	for _, values := range [][]float64{{1}, {5, 5, 5}, {-1e300, 1e300}, {0}, {1e-300}} {
		var rows [][]any
		for _, v := range values {
			rows = append(rows, []any{v, v})
		}
		if line := chartOf("line", rows...).Series[0].Lines[0]; strings.ContainsAny(line, "NI") {
			t.Errorf("%v: got the points %s, want finite ones", values, line)
		}
	}
}

func TestAxesHaveTheScaleOfTheirValues(t *testing.T) {
	for _, test := range []struct {
		x              []any
		places, labels string
	}{
		{[]any{"2022-11-01T00:00:00+00:00", "2020-10-01T00:00:00+00:00", "2020-11-01T00:00:00+00:00"}, "[0 4 100]",
			"[2021-01 2021-07 2022-01 2022-07]"},
		{[]any{"2026-01", "2026-02", nil}, "[0 100]", "[2026-01 2026-02]"},
		{[]any{"2026-03-01 08:10", "2026-03-01 08:20", "2026-03-01 09:50"}, "[0 10 100]", "[08:30 09:00 09:30]"},
		{[]any{"2020", "2021", "2024"}, "[0 25 100]", "[2020 2021 2022 2023 2024]"},
		{[]any{int64(2020), int64(2021), int64(2030)}, "[0 10 100]", "[2020 2022 2024 2026 2028 2030]"},
		{[]any{"z", "y", "x"}, "[0 50 100]", "[z y x]"},
	} {
		var rows [][]any
		for _, x := range test.x {
			rows = append(rows, []any{x, 1.0})
		}
		c := chartOf("line", rows...)

		var places []float64
		for _, d := range c.Series[0].Dots {
			places = append(places, math.Round(d.X))
		}
		wantPrinted(t, fmt.Sprint("places of ", test.x), places, test.places)

		var labels []string
		for _, l := range c.Labels {
			labels = append(labels, l.Text)
		}
		wantPrinted(t, fmt.Sprint("labels of ", test.x), labels, test.labels)
	}
}

func TestMonthsHaveTheirNames(t *testing.T) {
	english := &web.Visit{Language: "en"}
	for want, months := range map[string][]any{
		"[Jan Mar] 2026":       {"2026-01", "2026-03"},
		"[Dec 2025 Jan 2026] ": {"2025-12", "2026-01"},
		"[2026-01 later] ":     {"2026-01", "later"},
	} {
		c := chartOf("bar", []any{months[0], 1.0}, []any{months[1], 2.0})
		names := []string{c.NameIn(english, c.Names[0]), c.NameIn(english, c.Names[1])}
		wantPrinted(t, fmt.Sprint("bars of ", months), fmt.Sprint(names, " ", c.Year), want)
	}

	var labels []string
	for _, l := range chartOf("line", []any{"2025-12", 1.0}, []any{"2026-01", 1.0}).Labels {
		labels = append(labels, l.In(english)+" "+l.Below)
	}
	wantPrinted(t, "labels", labels, "[Dec 2025 Jan 2026]")
}

func TestTimesOpenAsALineWithGaps(t *testing.T) {
	c := chartOf(fittingChart, []any{"2026-01", 1.0}, []any{"2026-02", 1.0}, []any{"2026-03", 1.0}, []any{"2026-05", 1.0})
	wantPrinted(t, "kind and lines", []any{c.Kind, len(c.Series[0].Lines)}, "[line 2]")
	wantPrinted(t, "kind for names", chartOf(fittingChart, []any{"a", 1.0}, []any{"b", 2.0}).Kind, "bar")
}

func TestScatteredDaysAreOneLine(t *testing.T) {
	c := chartOf("line", []any{"2026-01-01", 1.0}, []any{"2026-01-02", 2.0}, []any{"2026-01-09", 3.0}, []any{"2026-01-20", 4.0})
	wantPrinted(t, "lines", len(c.Series[0].Lines), "1")
}

func TestEachCategoryIsASeries(t *testing.T) {
	for _, x := range [][2]any{{int64(2021), int64(2022)}, {int64(1), int64(2)}, {"north", "south"}} {
		c := chartOf("bar", []any{x[0], "DE", 1.0}, []any{x[0], "FR", 2.0}, []any{x[1], "FR", 3.0})

		got := []any{c.Names}
		for _, s := range c.Series {
			got = append(got, s.Name, s.values)
		}
		wantPrinted(t, "series", got, fmt.Sprintf("[%v DE map[0:1] FR map[0:2 1:3]]", x))
	}
}

// rowsOf returns a row with a name for each value.
func rowsOf(values []any) (rows [][]any) {
	for i, v := range values {
		rows = append(rows, []any{fmt.Sprint("row ", i), v})
	}
	return rows
}

func TestValuesOfAChartAreFormattedAlike(t *testing.T) {
	for want, values := range map[string][]any{
		"[1,606.30 36,330.00 8,415.00]": {json.Number("1606.30"), json.Number("36330.00"), json.Number("8415.00")},
		"[3 -12,345,678 0]":             {int64(3), int64(-12345678), int64(0)},
		"[0.0004 0.3333]":               {0.0004, 1.0 / 3},
		"[1,234.56 7,654,321.99 2.00]":  {1234.56, 7654321.99, 2.0},
		"[0.3 0.0]":                     {0.30000000000000004, -5e-17},
		"[2.0e20 0.5e20]":               {2e20, 5e19},
		"[1.5e-9 3.0e-9]":               {1.5e-9, 3e-9},
	} {
		var got []figure
		for _, bar := range chartOf("bar", rowsOf(values)...).Series[0].Bars {
			got = append(got, bar.Value)
		}
		wantPrinted(t, "bars", got, want)
	}
}

func TestTicksAreFormattedAlike(t *testing.T) {
	for want, values := range map[string][]any{
		"[1.000001 M 1.000002 M 1.000003 M 1.000004 M]": {1000001.0, 1000004.0},
		"[0 5,000 10,000 15,000]":                       {900.5, 14000.0},
		"[0.0 M 0.5 M 1.0 M 1.5 M]":                     {1.0, 1.4e6},
		"[0.0 0.1 0.2 0.3]":                             {0.01, 0.29},
	} {
		var got []figure
		for _, tick := range chartOf("line", rowsOf(values)...).Ticks {
			got = append(got, tick.Value)
		}
		wantPrinted(t, "ticks", got, want)
	}
}

func TestFiguresHaveTheSeparatorsOfTheLanguage(t *testing.T) {
	wantPrinted(t, "in German", figure("-1,606.30").In(&web.Visit{Language: "de"}), "-1.606,30")
}
