package collections

import (
	"fmt"
	"math"
	"slices"
)

// Color is a colour that the pages offer. Pages use the CSS class color-NAME, which has enough
// contrast in both themes; devices get Value.
type Color struct{ Name, Value string }

// palette lists the colours. The last one must be grey.
var palette = []Color{
	{"blue", "#3572c6"}, {"teal", "#128a7d"}, {"purple", "#8657c9"}, {"yellow", "#d9b012"},
	{"pink", "#c2478f"}, {"green", "#2e9440"}, {"orange", "#e0701a"}, {"red", "#d42a3a"},
	{"grey", "#787c82"},
}

// nearestColor returns the palette colour closest to one that a device has set.
func nearestColor(value string) Color {
	hues := palette[:len(palette)-1]
	wanted, vivid := hue(value)
	if !vivid {
		return palette[len(hues)]
	}
	distance := func(c Color) int {
		angle, _ := hue(c.Value)
		return int(math.Abs(math.Remainder(angle-wanted, 360)))
	}
	return slices.MinFunc(hues, func(a, b Color) int { return distance(a) - distance(b) })
}

// hue returns the angle of #RRGGBB on the colour wheel, in degrees.
func hue(value string) (angle float64, vivid bool) {
	var r, g, b int
	_, err := fmt.Sscanf(value, "#%2x%2x%2x", &r, &g, &b)
	angle = math.Atan2(math.Sqrt(3)*float64(g-b), float64(2*r-g-b)) * 180 / math.Pi
	return angle, err == nil && max(r, g, b)-min(r, g, b) > 32
}

// unusedColor returns a colour for a new collection, unused if possible.
func unusedColor(all []Shown) Color {
	for _, color := range palette {
		if !slices.ContainsFunc(all, func(c Shown) bool { return c.Color == color }) {
			return color
		}
	}
	return palette[len(all)%len(palette)]
}
