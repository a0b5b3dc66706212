package decimal

import (
	"math"
	"math/big"
	"strconv"
	"strings"

	"trivet/pgsql"
)

func pow10(n int) *big.Int {
	if n <= 18 {
		return big.NewInt(int64(math.Pow10(n)))
	}
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
}

// shifted returns x's units at a scale that is not smaller than its own.
func (x Number) shifted(scale int) *big.Int {
	if scale == x.scale || x.units.Sign() == 0 {
		return x.units
	}
	return new(big.Int).Mul(x.units, pow10(scale-x.scale))
}

// rough stands for x in an operation with a number that is not finite, where only signs matter.
func (x Number) rough() float64 {
	if x.Finite() {
		return float64(x.Sign())
	}
	return x.special
}

// Neg returns -x.
func (x Number) Neg() Number {
	if !x.Finite() {
		return Number{special: -x.special}
	}
	return Number{units: new(big.Int).Neg(x.units), scale: x.scale}
}

// Abs returns x without its sign.
func (x Number) Abs() Number {
	if x.Sign() < 0 {
		return x.Neg()
	}
	return x
}

// Add returns x + y.
func (x Number) Add(y Number) Number {
	if !x.Finite() || !y.Finite() {
		return Number{special: x.rough() + y.rough()}
	}
	scale := max(x.scale, y.scale)
	return Number{units: new(big.Int).Add(x.shifted(scale), y.shifted(scale)), scale: scale}
}

// Sub returns x - y.
func (x Number) Sub(y Number) Number { return x.Add(y.Neg()) }

// Mul returns x × y.
func (x Number) Mul(y Number) Number {
	if !x.Finite() || !y.Finite() {
		return Number{special: x.rough() * y.rough()}
	}
	product := Number{units: new(big.Int).Mul(x.units, y.units), scale: x.scale + y.scale}
	return product.Round(min(product.scale, maxScale))
}

// Quo returns x / y with at least 16 significant digits.
func (x Number) Quo(y Number) Number {
	if special, ok := x.specialQuo(y); ok {
		return special
	}
	weightX, firstX := x.leading()
	weightY, firstY := y.leading()
	weight := weightX - weightY
	if firstX <= firstY {
		weight--
	}
	return x.quo(y, inexactScale(4*weight, x, y))
}

func (x Number) specialQuo(y Number) (Number, bool) {
	if y.Sign() == 0 && !x.IsNaN() {
		pgsql.Abort(ErrDivision)
	}
	if x.Finite() && y.Finite() {
		return x, false
	}
	return FromFloat(x.rough()/y.rough(), 1), true
}

func (x Number) quo(y Number, scale int) Number {
	return x.cutQuo(y, scale+1).Round(scale)
}

// cutQuo divides finite numbers, and drops the places after scale.
func (x Number) cutQuo(y Number, scale int) Number {
	common := max(x.scale, y.scale)
	return Number{units: new(big.Int).Quo(x.shifted(common+scale), y.shifted(common)), scale: scale}
}

// Div returns the whole part of x / y.
func (x Number) Div(y Number) Number {
	if special, ok := x.specialQuo(y); ok {
		return special
	}
	return x.cutQuo(y, 0)
}

// Mod returns the remainder of [Number.Div].
func (x Number) Mod(y Number) Number {
	times := x.Div(y)
	if x.Finite() && !y.Finite() && !y.IsNaN() {
		return x
	}
	return x.Sub(times.Mul(y))
}

// inexactScale returns the scale of a result whose first digit stands for about 10^weight.
func inexactScale(weight int, x, y Number) int {
	return min(max(significant-weight, x.scale, y.scale), maxComputedScale)
}

// leading returns the position and the value of x's first digit in base 10,000. PostgreSQL computes
// in that base, and chooses the scale of a result by it.
func (x Number) leading() (weight, first int) {
	if x.Sign() == 0 {
		return 0, 0
	}
	digits := x.digits()
	power := len(digits) - x.scale - 1
	first, _ = strconv.Atoi((digits[:min(len(digits), 4)] + "000")[:power&3+1]) // they are digits
	return power >> 2, first
}

// Round rounds half away from zero, to a number of places that may be negative.
func (x Number) Round(places int) Number {
	return x.rescale(places, func(rest, unit *big.Int) bool {
		return rest.Lsh(rest, 1).CmpAbs(unit) >= 0
	})
}

// Trunc rounds towards zero.
func (x Number) Trunc(places int) Number {
	return x.rescale(places, func(_, _ *big.Int) bool { return false })
}

// Ceil rounds up to an integer.
func (x Number) Ceil() Number {
	return x.rescale(0, func(rest, _ *big.Int) bool { return rest.Sign() > 0 })
}

// Floor rounds down to an integer.
func (x Number) Floor() Number { return x.Neg().Ceil().Neg() }

// rescale drops the digits after places. away decides by them whether to round away from zero.
func (x Number) rescale(places int, away func(rest, unit *big.Int) bool) Number {
	places = max(min(places, maxScale), -maxWhole-1)
	if !x.Finite() {
		return x
	} else if places >= x.scale {
		return Number{units: x.shifted(places), scale: places}
	}
	unit := pow10(x.scale - places)
	units, rest := new(big.Int).QuoRem(x.units, unit, new(big.Int))
	if away(rest, unit) {
		units.Add(units, big.NewInt(int64(x.Sign())))
	}
	return Number{units: units, scale: places}.Round(max(places, 0))
}

// Trimmed returns x without trailing zeros after the point.
func (x Number) Trimmed() Number {
	_, places, _ := strings.Cut(x.String(), ".")
	return x.Round(len(strings.TrimRight(places, "0")))
}
