package decimal

import (
	"math/big"
	"math/bits"
)

// Small is a finite number of at most 18 digits. Most numbers are, and computing with them allocates
// nothing. Each operation reports whether its result is small too; if not, use [Number].
type Small struct {
	units int64
	scale int
}

const (
	smallDigits = 18
	smallLimit  = 1e18
)

// ParseSmall reads digits with an optional minus sign and point.
func ParseSmall(text string) (x Small, ok bool) {
	sign, digits, point := int64(1), 0, false
	for i := range len(text) {
		switch c := text[i]; {
		case '0' <= c && c <= '9':
			x.units = 10*x.units + int64(c-'0')
			digits++
		case c == '.' && !point:
			point = true
			x.scale = len(text) - i - 1
		case c == '-' && i == 0:
			sign = -1
		default:
			return x, false
		}
	}
	x.units *= sign
	return x, 0 < digits && digits <= smallDigits
}

// Number returns the same number.
func (x Small) Number() Number { return Number{units: big.NewInt(x.units), scale: x.scale} }

func (x Small) size() uint64 { return uint64(max(x.units, -x.units)) }

// Add returns x + y.
func (x Small) Add(y Small) (Small, bool) {
	if x.scale > y.scale {
		x, y = y, x
	}
	for ; x.scale < y.scale; x.scale++ {
		if x.size() >= smallLimit/10 {
			return x, false
		}
		x.units *= 10
	}
	x.units += y.units
	return x, x.size() < smallLimit
}

// Sub returns x - y.
func (x Small) Sub(y Small) (Small, bool) { return x.Add(Small{-y.units, y.scale}) }

// Mul returns x × y.
func (x Small) Mul(y Small) (Small, bool) {
	high, low := bits.Mul64(x.size(), y.size())
	product := Small{x.units * y.units, x.scale + y.scale}
	return product, high == 0 && low < smallLimit && product.scale <= smallDigits
}

// Append appends the text that [Number.String] would return.
func (x Small) Append(to []byte) []byte {
	var text [smallDigits + len("-0.")]byte
	at := len(text)
	put := func(c byte) {
		at--
		text[at] = c
	}
	for rest, place := x.size(), 0; rest > 0 || place <= x.scale; rest, place = rest/10, place+1 {
		if place == x.scale && place > 0 {
			put('.')
		}
		put('0' + byte(rest%10))
	}
	if x.units < 0 {
		put('-')
	}
	return append(to, text[at:]...)
}
