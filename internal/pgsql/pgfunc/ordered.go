package pgfunc

import (
	"math"
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// ordered holds the functions that pick values by their order. The aggregates with WITHIN GROUP get
// the sorted values of a group as their last argument.
var ordered = []entry{
	define(":extreme(text, text, any...) any", func(a Args) any {
		values := slices.DeleteFunc(a[2:], isNull)
		if len(values) == 0 {
			return nil
		} else if a.text(0) == "least" {
			return slices.MinFunc(values, a.kind(1).Compare)
		}
		return slices.MaxFunc(values, a.kind(1).Compare)
	}).withNulls(),
	define(":mode(T[], type) T", func(a Args) (found any) {
		values, t, start, longest := slices.DeleteFunc(a.list(0), isNull), a.kind(1), 0, 0
		for i, v := range values {
			if t.Compare(v, values[start]) != 0 {
				start = i
			}
			if run := i - start + 1; run > longest {
				found, longest = values[start], run
			}
		}
		return found
	}),
	define(":percentile_disc(float8, T[]) T", percentile(discrete)),
	define(":percentile_disc(float8[], T[]) T[]", percentiles(discrete)).needs(percentilesSize),
	define(":percentile_cont(float8, float8[]) float8", percentile(continuous)),
	define(":percentile_cont(float8[], float8[]) float8[]", percentiles(continuous)).
		needs(percentilesSize),
	define(":percentile_cont(float8, interval[]) interval", percentile(func(values Args, f float64) any {
		low, high, part := around(values, f)
		step := values.span(high).Plus(values.span(low).Negated())
		return values.span(low).Plus(pgsql.Must(step.Times(part)))
	})),
}

func isNull(v any) bool { return v == nil }

func fractionOf(v any) float64 {
	f := types.Float(v)
	if !(f >= 0 && f <= 1) {
		fail("22003", "percentile value %v is not between 0 and 1", f)
	}
	return f
}

func percentile(pick func(values Args, fraction float64) any) func(Args) any {
	return func(a Args) any {
		fraction, values := fractionOf(a[0]), slices.DeleteFunc(a.list(1), isNull)
		if len(values) == 0 {
			return nil
		}
		return pick(values, fraction)
	}
}

// maxFractions limits the percentiles of one call.
const maxFractions = 1001

func percentilesSize(a Args) int { return built(elementsIn(a.text(0)) * (len(a.text(1)) + 32)) }

func percentiles(pick func(values Args, fraction float64) any) func(Args) any {
	return func(a Args) any {
		fractions, values := a.list(0), slices.DeleteFunc(a.list(1), isNull)
		bound(len(fractions), maxFractions)
		if len(values) == 0 {
			return nil
		}
		size := 0
		for i, fraction := range fractions {
			if fraction != nil {
				fractions[i] = pick(values, fractionOf(fraction))
			}
			size += len(types.String(fractions[i]))
			bound(size, maxResult)
		}
		return fractions
	}
}

func discrete(values Args, fraction float64) any {
	return values[max(int(math.Ceil(fraction*float64(len(values))))-1, 0)]
}

// around returns the positions of the values on both sides of a fraction, and its place between them.
func around(values Args, fraction float64) (low, high int, part float64) {
	at := fraction * float64(len(values)-1)
	return int(at), int(math.Ceil(at)), at - math.Floor(at)
}

func continuous(values Args, fraction float64) any {
	low, high, part := around(values, fraction)
	return values.float(low) + (values.float(high)-values.float(low))*part
}
