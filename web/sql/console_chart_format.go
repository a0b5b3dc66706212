package sql

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
)

// figure is a formatted number with English separators.
type figure string

type translator interface {
	T(key string, args ...any) string
}

// In returns the figure with the separators of a visitor's language.
func (f figure) In(language translator) string {
	return strings.NewReplacer(",", language.T("number.group"), ".", language.T("number.point")).Replace(string(f))
}

// numberFormat writes numbers that stand together alike: in one unit, and with as many decimals each.
type numberFormat struct {
	power    int // of ten, in which the numbers are counted
	decimals int
	grouped  bool
}

const (
	exactDigits = 12 // further ones are the noise of binary fractions
	centDigits  = 2

	// Beyond these powers of ten, numbers get an exponent.
	leastPlainPower = -6
	mostPlainPower  = 14
)

// unitNames has the powers of ten that are written without an exponent.
var unitNames = map[int]string{0: "", 6: " M", 9: " G", 12: " T"}

// valueFormat keeps the cents of each value, and six significant digits, or four of a value below 1.
func valueFormat(values []float64, hasCents bool) numberFormat {
	f, top := plainFormat(values)
	if hasCents {
		f.decimals = centDigits
	}

	for _, v := range values {
		digits, power := 6, magnitude(v)-f.power
		if power < 0 {
			digits = 4
		}
		f.widen(v, max(centDigits, min(digits-1-power, exactDigits-1-top+f.power)))
	}
	return f
}

// axisFormat writes the round marks of an axis exactly, and millions briefly.
func axisFormat(marks []float64) numberFormat {
	f, top := plainFormat(marks)
	if _, named := unitNames[top/3*3]; named {
		f.power = top / 3 * 3
	}

	for _, v := range marks {
		f.widen(v, exactDigits-1-top+f.power)
	}
	return f
}

// plainFormat returns a format without decimals, and the magnitude of the largest value.
func plainFormat(values []float64) (f numberFormat, top int) {
	largest := 0.0
	for _, v := range values {
		largest = max(largest, math.Abs(v))
	}

	f.grouped = true
	top = magnitude(largest)
	if top < leastPlainPower || top > mostPlainPower {
		f.power = top
	}
	return f, top
}

// magnitude returns the power of ten of a number's first digit, and 0 for zero.
func magnitude(v float64) int {
	_, exponent, _ := strings.Cut(strconv.FormatFloat(v, 'e', exactDigits-1, 64), "e")
	power, _ := strconv.Atoi(exponent) // infinity has none
	return power
}

// widen adds the decimals that v has after rounding to at most so many.
func (f *numberFormat) widen(v float64, most int) {
	_, fraction, _ := strings.Cut(f.digits(v, most), ".")
	f.decimals = max(f.decimals, len(strings.TrimRight(fraction, "0")))
}

func (f numberFormat) digits(v float64, decimals int) string {
	return strconv.FormatFloat(math.Abs(v)/math.Pow10(f.power), 'f', decimals, 64)
}

func (f numberFormat) of(v float64) figure {
	text := f.digits(v, f.decimals)
	whole, _, _ := strings.Cut(text, ".")
	for i := len(whole) - 3; f.grouped && i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}

	if v < 0 && strings.Trim(text, "0.") != "" {
		text = "-" + text
	}

	unit, named := unitNames[f.power]
	if !named {
		unit = "e" + strconv.Itoa(f.power)
	}
	return figure(text + unit)
}

// hasCents reports whether one of the columns has exact numbers with two decimals, as money has.
func (g *grid) hasCents(columns []int) bool {
	for _, row := range g.values {
		for _, column := range columns {
			exact, _ := row[column].(json.Number)
			if _, fraction, _ := strings.Cut(string(exact), "."); len(fraction) == centDigits {
				return true
			}
		}
	}
	return false
}
