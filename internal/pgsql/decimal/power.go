package decimal

import (
	"math"
	"math/big"

	"trivet/pgsql"
)

// maxExponent is the greatest x for which PostgreSQL computes e^x.
const maxExponent = 6000

// Errors of arguments for which a function has no real result.
var (
	ErrRoot      = pgsql.Errorf("2201F", "cannot take square root of a negative number")
	ErrLogarithm = pgsql.Errorf("2201E", "cannot take logarithm of zero or a negative number")
	ErrZeroPower = pgsql.Errorf("2201F", "zero raised to a negative power is undefined")
	ErrComplex   = pgsql.Errorf("2201F",
		"a negative number raised to a non-integer power yields a complex result")
)

// Sqrt returns the square root with at least 16 significant digits.
func (x Number) Sqrt() Number {
	if x.Sign() < 0 {
		pgsql.Abort(ErrRoot)
	} else if !x.Finite() {
		return x
	}
	weight, _ := x.leading()
	return x.SqrtTo(inexactScale(2*weight+1, x, x))
}

// SqrtTo returns the square root of a finite, non-negative number, rounded to a scale.
func (x Number) SqrtTo(scale int) Number {
	places := max(scale+1, x.scale)
	return Number{units: new(big.Int).Sqrt(x.shifted(2 * places)), scale: places}.Round(scale)
}

// Exp returns e^x.
func (x Number) Exp() Number {
	if !x.Finite() {
		return FromFloat(math.Exp(x.special), 1)
	}
	return exponential(x.Float(), x, x, x.binary)
}

// exponential returns e to the power of exponent, which is about rough, for the operands x and y.
func exponential(rough float64, x, y Number, exponent func(bits uint) *big.Float) Number {
	if rough >= maxExponent {
		pgsql.Abort(errOverflow)
	} else if rough <= -maxExponent {
		return FromInt(0).Round(maxComputedScale)
	}
	weight := int(rough * math.Log10E)
	scale := inexactScale(weight, x, y)
	return fromBinary(exp(exponent(bitsFor(max(weight, 0)+scale))), scale)
}

// Ln returns the natural logarithm.
func (x Number) Ln() Number {
	x.checkPositive()
	if !x.Finite() {
		return x
	}
	scale := inexactScale(x.lnWeight(), x, x)
	return fromBinary(ln(x.binary(bitsFor(scale))), scale)
}

// Log returns the logarithm to a base.
func (x Number) Log(base Number) Number {
	base.checkPositive()
	x.checkPositive()
	if !x.Finite() || !base.Finite() {
		return FromFloat(x.rough()/base.rough(), 1)
	}
	scale := inexactScale(x.lnWeight()-base.lnWeight(), x, base)
	bits := bitsFor(scale + 2*min(base.scale, maxComputedScale))
	divisor := ln(base.binary(bits))
	if divisor.Sign() == 0 {
		pgsql.Abort(ErrDivision)
	}
	return fromBinary(divisor.Quo(ln(x.binary(bits)), divisor), scale)
}

func (x Number) checkPositive() {
	if x.Sign() <= 0 {
		pgsql.Abort(ErrLogarithm)
	}
}

// lnWeight estimates the power of ten of the first digit of x's logarithm.
func (x Number) lnWeight() int {
	if off := x.Sub(FromInt(1)); off.Sign() == 0 {
		return 0
	} else if math.Abs(off.Float()) <= 0.1 {
		return off.Magnitude() - 1
	}
	return int(math.Log10(math.Abs(x.roughLn())))
}

func (x Number) roughLn() float64 {
	f, _ := ln(x.Abs().binary(bitsFor(0))).Float64()
	return f
}

// Pow returns x^y.
func (x Number) Pow(y Number) Number {
	whole := !y.Finite() || y.Trimmed().scale == 0
	switch n, fits := y.Int(); {
	case x.Sign() == 0 && y.Sign() < 0:
		pgsql.Abort(ErrZeroPower)
	case x.Sign() < 0 && !whole:
		pgsql.Abort(ErrComplex)
	case !x.Finite() || !y.Finite():
		return FromFloat(math.Pow(x.Float(), y.Float()), 1)
	case whole && fits && n == int64(int32(n)):
		return x.powInt(int(n))
	case x.Sign() == 0:
		return FromInt(0).Round(significant)
	}
	return x.powByLogarithm(y)
}

func (x Number) powByLogarithm(y Number) Number {
	power := exponential(x.roughLn()*y.Float(), x, y, func(bits uint) *big.Float {
		bits += bitsFor(min(max(y.Magnitude(), 0), maxComputedScale))
		product := ln(x.Abs().binary(bits))
		return product.Mul(product, y.binary(bits))
	})
	if x.Sign() < 0 && y.Mod(FromInt(2)).Sign() != 0 {
		return power.Neg()
	}
	return power
}

func (x Number) powInt(n int) Number {
	scale, count := inexactScale(0, x, x), max(n, -n)
	if count*max(len(x.digits()), x.scale) > 2*maxWhole { // too long to compute exactly
		if x.Sign() == 0 {
			return x.Round(scale)
		}
		weight := x.roughLn() * float64(n) * math.Log10E
		if weight > maxWhole {
			pgsql.Abort(errOverflow)
		} else if weight < -maxComputedScale-1 {
			return FromInt(0).Round(scale)
		}
		return fromBinary(raise(x.binary(bitsFor(max(int(weight), 0)+scale)), n), scale)
	}
	power := Number{units: new(big.Int).Exp(x.units, big.NewInt(int64(count)), nil),
		scale: x.scale * count}
	if n < 0 {
		return FromInt(1).quo(power, scale)
	}
	return power.Round(scale)
}

// bitsFor returns a precision at which results are right to so many decimal digits.
func bitsFor(digits int) uint { return uint(digits)*10/3 + 192 }

func (x Number) binary(bits uint) *big.Float {
	f := new(big.Float).SetPrec(bits).SetInt(x.units)
	return f.Quo(f, new(big.Float).SetInt(pow10(x.scale)))
}

func fromBinary(f *big.Float, scale int) Number {
	const guard = 20 // places that absorb the error of a result that ends in exactly one half
	units, _ := f.Mul(f, new(big.Float).SetInt(pow10(scale+guard))).Int(nil)
	return Number{units: units, scale: scale + guard}.Round(scale + guard/2).Round(scale)
}

// raise returns f^n, and overwrites f.
func raise(f *big.Float, n int) *big.Float {
	power := big.NewFloat(1).SetPrec(f.Prec())
	if n < 0 {
		f, n = f.Quo(power, f), -n
	}
	for ; n > 0; n >>= 1 {
		if n&1 == 1 {
			power.Mul(power, f)
		}
		f.Mul(f, f)
	}
	return power
}

// halvings is how often the arguments of series are halved, so that the series converge quickly.
const halvings = 24

// exp returns e^f by Taylor's series.
func exp(f *big.Float) *big.Float {
	small := new(big.Float).SetMantExp(f, -halvings)
	sum, term := big.NewFloat(1).SetPrec(f.Prec()), big.NewFloat(1).SetPrec(f.Prec())
	for i := 1.0; term.Sign() != 0 && term.MantExp(nil) > -int(f.Prec()); i++ {
		sum.Add(sum, term.Quo(term.Mul(term, small), big.NewFloat(i)))
	}
	return raise(sum, 1<<halvings)
}

// ln returns the logarithm of f by the series of 2 artanh((f-1)/(f+1)), and overwrites f.
func ln(f *big.Float) *big.Float {
	for range halvings {
		f.Sqrt(f)
	}
	one := big.NewFloat(1)
	power := new(big.Float).Sub(f, one)
	power.Quo(power, f.Add(f, one))
	sum, square := new(big.Float).Set(power), new(big.Float).Mul(power, power)
	for i := 3.0; power.Sign() != 0 && power.MantExp(nil) > -int(f.Prec()); i += 2 {
		sum.Add(sum, f.Quo(power.Mul(power, square), big.NewFloat(i)))
	}
	return sum.SetMantExp(sum, halvings+1)
}
