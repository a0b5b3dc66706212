package docs

import (
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"trivet/internal/testkit/reference"
)

// TestReferenceOfChart checks that the chart shows the first table of performance.md.
func TestReferenceOfChart(t *testing.T) {
	const file = "images/performance.svg"
	want := chartOf(comparisons(t))

	if reference.Rewriting() {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); string(got) != want {
		t.Errorf("%s differs from its table (%v); run 'make reference'", file, err)
	}
}

// comparison is a row of that table.
type comparison struct {
	load, peer string
	speed      float64
}

var comparisonRow = regexp.MustCompile(`(?m)^\| (.+) \| (.+) \| [\d,]+ \| [\d,]+ \| ([\d.]+) \|$`)

func comparisons(t *testing.T) (all []comparison) {
	page, err := os.ReadFile("performance.md")
	if err != nil {
		t.Fatal(err)
	}

	_, section, _ := strings.Cut(string(page), "\n## ")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, row := range comparisonRow.FindAllStringSubmatch(section, -1) {
		speed, err := strconv.ParseFloat(row[3], 64)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, comparison{load: row[1], peer: row[2], speed: speed})
	}
	return all
}

// The chart's measures, in pixels. Its scale is logarithmic, so that half and twice the speed have equal bars.
const (
	leastWidth = 720
	labelWidth = 60 // of a speed, with its margins
	rowHeight  = 22
	axisX      = 460
	doubling   = 85
)

const chartFrame = `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13" fill="#1c2128">
  <rect width="%[1]d" height="%[2]d" rx="8" fill="#fff"/>
  <text x="%[3]d" y="22" dx="-10" text-anchor="end">Trivet is slower</text>
  <text x="%[3]d" y="22" dx="10">Trivet is faster (logarithmic scale)</text>
  <path d="M%[3]d 8V%[2]d" stroke="#8a929c"/>
%[4]s</svg>
`

func chartOf(all []comparison) string {
	var rows strings.Builder
	width, y := leastWidth, rowHeight
	for i, c := range all {
		if i == 0 || c.peer != all[i-1].peer {
			y += rowHeight + 6
			fmt.Fprintf(&rows, `  <text x="16" y="%d" font-weight="bold">beside %s</text>`+"\n", y, c.peer)
		}

		y += rowHeight
		rows.WriteString(c.bar(y))
		width = max(width, int(c.end())+labelWidth)
	}
	return fmt.Sprintf(chartFrame, width, y+rowHeight, axisX, rows.String())
}

// end returns the x at which the bar ends.
func (c comparison) end() float64 { return axisX + doubling*math.Log2(c.speed) }

// bar returns the label, the bar and the figure on the baseline y.
func (c comparison) bar(y int) string {
	end := c.end()
	colour := "#2b5fa8"
	if c.speed < 1 {
		colour = "#b23c0b"
	}

	return fmt.Sprintf(`  <text x="16" y="%d">%s</text>`, y, c.load) +
		fmt.Sprintf(`<path d="M%d %dH%.0f" stroke="%s" stroke-width="14"/>`, axisX, y-4, end, colour) +
		fmt.Sprintf(`<text x="%.0f" y="%d">%g×</text>`+"\n", max(end, axisX)+6, y, c.speed)
}
