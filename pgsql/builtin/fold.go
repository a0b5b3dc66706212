package builtin

import (
	"math"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// folds implements aggregates as functions of the array of a group's values.
var folds = map[string]Function{
	"statistic":              {"text any -> float8", statistic},
	"sorted_mode":            {"any -> any", mode},
	"sorted_percentile_cont": {"any float8 -> float8", interpolate},
	"sorted_percentile_disc": {"any float8 -> any", func(a Args) any {
		values := a.group(0)
		return values[max(int(math.Ceil(a.fraction(1)*float64(len(values))))-1, 0)]
	}},
}

// group returns the non-NULL elements of an array argument. If there are none, it makes the
// function return NULL.
func (a Args) group(i int) []any {
	values := slices.DeleteFunc(a.list(i), equalTo(nil))
	if len(values) == 0 {
		pgsql.Abort(errNull)
	}
	return values
}

func (a Args) fraction(i int) float64 {
	f := a.float(i)
	if !(f >= 0 && f <= 1) {
		pgsql.Abort(pgsql.Errorf("22003", "percentile value %v is not between 0 and 1", f))
	}
	return f
}

// number converts v to a float, and aborts for non-numeric text, which a SQLite column may hold.
func number(v any) float64 {
	if text, ok := v.(string); ok {
		v = pgsql.Must(types.Of(types.Float8).Parse(text))
	}
	return types.Float(v)
}

// statistic computes the variance or standard deviation named by its first argument, by Welford's
// method.
func statistic(a Args) any {
	var count, mean, squares float64
	for _, v := range a.group(1) {
		x := number(v)
		count++
		step := x - mean
		mean += step / count
		squares += step * (x - mean)
	}
	if !strings.HasSuffix(a.Text(0), "_pop") {
		count--
	}
	switch {
	case count == 0:
		return nil
	case strings.HasPrefix(a.Text(0), "stddev"):
		return math.Sqrt(squares / count)
	}
	return squares / count
}

func interpolate(a Args) any {
	values := a.group(0)
	at := a.fraction(1) * float64(len(values)-1)
	low, high := number(values[int(at)]), number(values[int(math.Ceil(at))])
	return low + (high-low)*(at-math.Floor(at))
}

// mode returns the first of the most frequent values.
func mode(a Args) (found any) {
	values, start, longest := a.group(0), 0, 0
	for i, v := range values {
		if compare(v, values[start]) != 0 {
			start = i
		}
		if run := i - start + 1; run > longest {
			found, longest = v, run
		}
	}
	return found
}
