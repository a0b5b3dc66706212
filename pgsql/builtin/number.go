package builtin

import (
	"cmp"
	"math"
	"math/big"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

var numbers = map[string]Function{
	"cast": {"any text text text? -> any", func(a Args) any {
		return pgsql.Must(types.Cast(a[0], a.kind(1).In(a.zone(3)), a.kind(2).In(a.zone(3))))
	}},
	"assign": {"any text text text? -> any", func(a Args) any {
		return pgsql.Must(types.Assign(a[0], a.kind(1).In(a.zone(3)), a.kind(2).In(a.zone(3))))
	}},
	"round": {"numeric int4? -> numeric", func(a Args) any {
		return types.Round(a[0], a.Int(1))
	}},
	"rint":     {"float8 -> float8", func(a Args) any { return math.RoundToEven(a.float(0)) }},
	"decimal":  {"numeric text numeric -> numeric", decimal},
	"divisor":  {"T -> T", func(a Args) any { return divisor(a[0]) }},
	"greatest": {"T... => T", func(a Args) any { return extreme(a, 1) }},
	"least":    {"T... => T", func(a Args) any { return extreme(a, -1) }},
}

func divisor(v any) any {
	if types.Float(v) == 0 {
		pgsql.Abort(pgsql.Errorf("22012", "division by zero"))
	}
	return v
}

// decimal computes x operator y in exact decimal arithmetic.
func decimal(a Args) any {
	number := func(v any) *big.Rat {
		r := cmp.Or(types.Decimal(v), types.Decimal(types.Float(v)))
		if r == nil {
			invalid("%v is not a finite number", v)
		}
		return r
	}
	x, y := number(a[0]), number(a[2])
	switch operator := a.Text(1); {
	case operator == "+":
		x.Add(x, y)
	case operator == "-":
		x.Sub(x, y)
	case operator == "*":
		x.Mul(x, y)
	case y.Sign() == 0:
		return nil
	case operator == "/":
		x.Quo(x, y)
	default:
		times := new(big.Rat).Quo(x, y)
		times.SetInt(new(big.Int).Quo(times.Num(), times.Denom()))
		x.Sub(x, times.Mul(times, y))
	}
	return types.FromDecimal(x)
}

// extreme returns the greatest value that is not NULL, or with a negative sign the least.
func extreme(values []any, sign int) (found any) {
	for _, v := range values {
		if v != nil && (found == nil || compare(v, found)*sign > 0) {
			found = v
		}
	}
	return found
}

func compare(a, b any) int {
	if types.OfValue(a).IsNumber() && types.OfValue(b).IsNumber() {
		rough := cmp.Compare(types.Float(a), types.Float(b))
		return cmp.Or(rough, cmp.Compare(types.Int(a), types.Int(b)))
	}
	return cmp.Compare(types.String(a), types.String(b))
}
