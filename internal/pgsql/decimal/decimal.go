// Package decimal implements PostgreSQL's type numeric: exact decimal numbers that remember how
// many places they show, with NaN and the infinities. Operations fail through [pgsql.Abort].
package decimal

import (
	"cmp"
	"math"
	"math/big"
	"strconv"
	"strings"

	"trivet/pgsql"
)

// PostgreSQL's limits.
const (
	maxWhole         = 131072 // digits before the point
	maxScale         = 16383  // digits after it
	maxComputedScale = 1000   // of an inexact result
	significant      = 16     // the digits that an inexact result has at least
)

var errOverflow = pgsql.Errorf("22003", "value overflows numeric format")

// ErrDivision is the error of a division by zero.
var ErrDivision = pgsql.Errorf("22012", "division by zero")

// Number is an immutable decimal number.
type Number struct {
	units   *big.Int // the number times 10^scale; nil if it is not finite
	scale   int
	special float64 // NaN or an infinity
}

// FromInt returns n without decimal places.
func FromInt(n int64) Number { return Number{units: big.NewInt(n)} }

// FromFloat returns f with at most the given number of significant digits.
func FromFloat(f float64, digits int) Number {
	n, _ := Parse(strconv.FormatFloat(f, 'g', digits, 64)) // every float is in range
	return n
}

// Parse reads a number in PostgreSQL's text format.
func Parse(text string) (n Number, err error) {
	if small, ok := ParseSmall(text); ok {
		return small.Number(), nil
	}
	defer pgsql.Recover(&err)
	mantissa, power := strings.ToLower(strings.TrimSpace(text)), int64(0)
	switch mantissa {
	case "nan":
		return Number{special: math.NaN()}, nil
	case "inf", "+inf", "infinity", "+infinity":
		return Number{special: math.Inf(1)}, nil
	case "-inf", "-infinity":
		return Number{special: math.Inf(-1)}, nil
	}
	mantissa, exponent, scientific := strings.Cut(mantissa, "e")
	if scientific {
		power, err = strconv.ParseInt(exponent, 10, 32)
	}
	negative := strings.HasPrefix(mantissa, "-")
	if negative || strings.HasPrefix(mantissa, "+") {
		mantissa = mantissa[1:]
	}
	whole, places, _ := strings.Cut(mantissa, ".")
	digits, scale := whole+places, len(places)-int(power)
	if err != nil || digits == "" || strings.ContainsFunc(digits, isNotDigit) {
		return n, pgsql.Errorf("22P02", "invalid input syntax for type numeric: %.60q", text)
	} else if scale > maxScale || len(strings.TrimLeft(digits, "0"))-scale > maxWhole {
		return n, errOverflow
	}
	n = Number{units: new(big.Int), scale: scale}
	n.units.SetString(digits, 10)
	if negative {
		n.units.Neg(n.units)
	}
	return n.Round(max(scale, 0)), nil
}

func isNotDigit(r rune) bool { return r < '0' || r > '9' }

// String returns the number as PostgreSQL prints it.
func (x Number) String() string {
	switch {
	case x.IsNaN():
		return "NaN"
	case x.special > 0:
		return "Infinity"
	case x.special < 0:
		return "-Infinity"
	}
	digits, sign := x.digits(), ""
	if len(digits)-x.scale > maxWhole {
		pgsql.Abort(errOverflow)
	}
	if x.Sign() < 0 {
		sign = "-"
	}
	if x.scale == 0 {
		return sign + digits
	}
	digits = strings.Repeat("0", max(x.scale+1-len(digits), 0)) + digits
	return sign + digits[:len(digits)-x.scale] + "." + digits[len(digits)-x.scale:]
}

func (x Number) digits() string { return strings.TrimPrefix(x.units.String(), "-") }

// Finite reports whether x is neither NaN nor an infinity.
func (x Number) Finite() bool { return x.units != nil }

// IsNaN reports whether x is NaN.
func (x Number) IsNaN() bool { return math.IsNaN(x.special) }

// Scale returns the number of decimal places that x shows.
func (x Number) Scale() int { return x.scale }

// Magnitude returns the smallest n for which a finite, non-zero x is less than 10^n in size.
func (x Number) Magnitude() int { return len(x.digits()) - x.scale }

// Sign returns -1, 0 or 1. NaN counts as positive, since it is greater than all numbers.
func (x Number) Sign() int {
	if x.Finite() {
		return x.units.Sign()
	} else if x.special < 0 {
		return -1
	}
	return 1
}

// Float returns the nearest float.
func (x Number) Float() float64 {
	f, _ := strconv.ParseFloat(x.String(), 64) // too large a number is infinite
	return f
}

// Int returns x rounded to an integer, and whether that fits.
func (x Number) Int() (int64, bool) {
	if x = x.Round(0); !x.Finite() {
		return 0, false
	}
	return x.units.Int64(), x.units.IsInt64()
}

// Compare orders two numbers as [Number.String] writes them, without allocating. It is a total
// order of all texts, as an index needs.
func Compare(a, b string) int {
	class := classOf(a)
	if order := cmp.Compare(class, classOf(b)); order != 0 {
		return order
	}
	wholeA, placesA, _ := strings.Cut(a, ".")
	wholeB, placesB, _ := strings.Cut(b, ".")
	order := cmp.Or(cmp.Compare(len(wholeA), len(wholeB)), strings.Compare(wholeA, wholeB),
		strings.Compare(strings.TrimRight(placesA, "0"), strings.TrimRight(placesB, "0")))
	if class < 0 {
		return -order
	}
	return order
}

func classOf(text string) int {
	switch {
	case text == "-Infinity":
		return -2
	case text == "Infinity":
		return 2
	case text == "NaN":
		return 3
	case strings.HasPrefix(text, "-"):
		return -1
	}
	return 1
}
