package pgfunc

import (
	"fmt"
	"math"
	"math/big"

	"trivet/internal/pgsql/decimal"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// checked returns the SQL that refuses an integer outside of a type's range.
func checked(name, sql string) string { return "pg_checked_" + name + "(" + sql + ")" }

// integers lets SQLite compute, and checks the result. SQLite's result is a float if it overflows.
func integers() (all []entry) {
	names := []string{"int2", "int4", "int8"}
	for i, x := range names {
		t := types.Named(x)
		all = append(all, define(":checked("+x+") "+x, func(a Args) any {
			if n, whole := a[0].(int64); !whole || t.CheckRange(n) != nil {
				fail("22003", "%s out of range", t)
			}
			return a[0]
		}))
		for j, y := range names {
			result := names[max(i, j)]
			for op, sql := range map[string]string{
				"+": checked(result, "$1 + $2"), "-": checked(result, "$1 - $2"),
				"*": checked(result, "$1 * $2"), "/": checked(result, "pg_quotient_int8_int8($1, $2)"),
			} {
				all = append(all, inline(fmt.Sprintf("%s(%s, %s) %s", op, x, y, result), sql))
			}
		}
		bits := 8 * int(t.Info().Size)
		all = append(all,
			inline(forEach(x, "% mod(?, ?) ?"), "pg_remainder_int8_int8($1, $2)"),
			inline(forEach(x, "&(?, ?) ?"), "($1 & $2)"),
			inline(forEach(x, "|(?, ?) ?"), "($1 | $2)"),
			inline(forEach(x, "~(?) ?"), "(~ $1)"),
			inline(forEach(x, "-(?) ?"), checked(x, "- $1")),
			inline(forEach(x, "abs @(?) ?"), checked(x, "pg_abs_int8($1)")),
			define(forEach(x, "#(?, ?) ?"), func(a Args) any { return a.int64(0) ^ a.int64(1) }),
			define(forEach(x, "<<(?, int4) ?"), func(a Args) any {
				return a.int64(0) << (a.int(1) & (max(bits, 32) - 1)) << (64 - bits) >> (64 - bits)
			}),
			inline(forEach(x, ">>(?, int4) ?"), fmt.Sprintf("($1 >> ($2 & %d))", max(bits, 32)-1)))
	}
	return append(all,
		inline(forEach("int2 int4 int8 float4 float8 numeric", "+(?) ?"), "$1"),
		// A divisor of zero is an error only if the dividend is not NULL, as in sum(x) / count(x).
		define(":quotient(int8, int8) any", func(a Args) any {
			if a.int64(0) == math.MinInt64 && a.int64(1) == -1 {
				return -a.float(0)
			}
			return a.int64(0) / a.divisor()
		}),
		define(":remainder(int8, int8) int8", func(a Args) any { return a.int64(0) % a.divisor() }),
		define(":abs(int8) any", func(a Args) any {
			if a.int64(0) == math.MinInt64 {
				return -a.float(0)
			}
			return max(a.int64(0), -a.int64(0))
		}),
		inline("gcd(int4, int4) int4", checked("int4", "pg_gcd_int8_int8($*)")),
		inline("lcm(int4, int4) int4", checked("int4", "pg_lcm_int8_int8($*)")),
		define("gcd(int8, int8) int8", func(a Args) any { return asInt8(gcd(a)) }),
		define("lcm(int8, int8) int8", func(a Args) any {
			product := new(big.Int).Mul(big.NewInt(a.int64(0)), big.NewInt(a.int64(1)))
			if product.Sign() == 0 {
				return 0
			}
			return asInt8(product.Abs(product.Quo(product, gcd(a))))
		}))
}

func (a Args) divisor() int64 {
	if a.int64(1) == 0 {
		pgsql.Abort(decimal.ErrDivision)
	}
	return a.int64(1)
}

func gcd(a Args) *big.Int {
	return new(big.Int).GCD(nil, nil, big.NewInt(a.int64(0)), big.NewInt(a.int64(1)))
}

func asInt8(n *big.Int) int64 {
	if !n.IsInt64() {
		fail("22003", "bigint out of range")
	}
	return n.Int64()
}

const degree = math.Pi / 180

// floatFunctions holds the functions of one float8 that every feature level has. A new one needs its
// own entry in [floats], marked with since.
var floatFunctions = map[string]func(float64) float64{
	"cbrt ||/": math.Cbrt, "ceil ceiling": math.Ceil, "floor": math.Floor, "trunc": math.Trunc,
	"round": math.RoundToEven, "sin": math.Sin, "cos": math.Cos, "tan": math.Tan,
	"asin": math.Asin, "acos": math.Acos, "atan": math.Atan, "sinh": math.Sinh, "cosh": math.Cosh,
	"tanh": math.Tanh, "asinh": math.Asinh, "acosh": math.Acosh, "atanh": math.Atanh,
	"cot":       func(x float64) float64 { return 1 / math.Tan(x) },
	"degrees":   func(x float64) float64 { return x / degree },
	"radians":   func(x float64) float64 { return x * degree },
	"sind":      func(x float64) float64 { return tidy(math.Sin(math.Mod(x, 360) * degree)) },
	"cosd":      func(x float64) float64 { return tidy(math.Cos(math.Mod(x, 360) * degree)) },
	"tand":      func(x float64) float64 { return tidy(math.Tan(math.Mod(x, 360) * degree)) },
	"asind":     func(x float64) float64 { return tidy(math.Asin(x) / degree) },
	"acosd":     func(x float64) float64 { return tidy(math.Acos(x) / degree) },
	"atand":     func(x float64) float64 { return tidy(math.Atan(x) / degree) },
	"sign":      func(x float64) float64 { return float64(count(x > 0) - count(x < 0)) },
	"exp":       func(x float64) float64 { return nonzero(math.Exp(x), x, 1) },
	"ln":        func(x float64) float64 { return math.Log(positive(x)) },
	"log log10": log10,
	"sqrt |/": func(x float64) float64 {
		if x < 0 {
			pgsql.Abort(decimal.ErrRoot)
		}
		return math.Sqrt(x)
	},
}

// tidy removes the error of converting degrees from results such as sind(30).
func tidy(x float64) float64 {
	if half := math.Round(2*x) / 2; math.Abs(x-half) < 1e-15*max(1, math.Abs(x)) {
		return half + 0
	}
	return x
}

func log10(x float64) float64 {
	if whole := math.Round(math.Log10(positive(x))); math.Pow(10, whole) == x {
		return whole
	}
	return math.Log10(x)
}

func positive(x float64) float64 {
	if x <= 0 {
		pgsql.Abort(decimal.ErrLogarithm)
	}
	return x
}

// nonzero refuses a result that is zero only because it is too small.
func nonzero(result, x, y float64) float64 {
	if result == 0 && x != 0 && y != 0 && !math.IsInf(x, 0) && !math.IsInf(y, 0) {
		fail("22003", "value out of range: underflow")
	}
	return result
}

var floatOperators = map[string]func(x, y float64) float64{
	"+": func(x, y float64) float64 { return x + y },
	"-": func(x, y float64) float64 { return x - y },
	"*": func(x, y float64) float64 { return nonzero(x*y, x, y) },
	"/": func(x, y float64) float64 {
		if y == 0 && !math.IsNaN(x) {
			pgsql.Abort(decimal.ErrDivision)
		}
		return nonzero(x/y, x, y)
	},
}

func floats() (all []entry) {
	for names, f := range floatFunctions {
		all = append(all, define(names+"(float8) float8", func(a Args) any {
			result := f(a.float(0))
			if math.IsNaN(result) && !math.IsNaN(a.float(0)) {
				fail("22003", "input is out of range")
			}
			return result
		}))
	}
	for op, f := range floatOperators {
		all = append(all, define(forEach(op, "?(float4, float4) float4; ?(float8, float8) float8;"+
			"?(float4, float8) float8; ?(float8, float4) float8"),
			func(a Args) any { return f(a.float(0), a.float(1)) }))
	}
	return append(all,
		define(forEach("float4 float8", "-(?) ?"), func(a Args) any { return -a.float(0) }),
		define(forEach("float4 float8", "abs @(?) ?"), func(a Args) any {
			return math.Abs(a.float(0))
		}),
		define("atan2(float8, float8) float8", func(a Args) any {
			return math.Atan2(a.float(0), a.float(1))
		}),
		define("power pow ^(float8, float8) float8", floatPower),
		define("width_bucket(float8, float8, float8, int4) int4;"+
			"width_bucket(numeric, numeric, numeric, int4) int4", widthBucket),
		inline("pi() float8", "pi()"),
		inline("random() float8", "((random() >> 11) / 9007199254740992.0 + 0.5)"))
}

func floatPower(a Args) any {
	x, y := a.float(0), a.float(1)
	if x == 0 && y < 0 {
		pgsql.Abort(decimal.ErrZeroPower)
	} else if x < 0 && y != math.Floor(y) && !math.IsNaN(y) {
		pgsql.Abort(decimal.ErrComplex)
	}
	return nonzero(math.Pow(x, y), x, y)
}

func widthBucket(a Args) any {
	offset, width := a.number(0).Sub(a.number(1)), a.number(2).Sub(a.number(1))
	if a.int(3) <= 0 || width.Sign() == 0 || !width.Finite() || offset.IsNaN() {
		fail("2201G", "width_bucket needs a positive count, and finite bounds that differ")
	}
	if offset.Sign() == -width.Sign() {
		return 0
	} else if offset.Abs().Sub(width.Abs()).Sign() >= 0 {
		return a.int(3) + 1
	}
	bucket, _ := offset.Mul(decimal.FromInt(a.int64(3))).Div(width).Int() // it is below the count
	return bucket + 1
}

func ofNumber(names string, f func(decimal.Number) decimal.Number) entry {
	return define(names+"(numeric) numeric", func(a Args) any { return f(a.number(0)) })
}

func ofNumbers(names string, f func(x, y decimal.Number) decimal.Number) entry {
	return define(names+"(numeric, numeric) numeric", func(a Args) any {
		return f(a.number(0), a.number(1))
	})
}

// maxFactorial is the greatest number whose factorial is a numeric.
const maxFactorial = 32177

var numerics = []entry{
	ofNumbers("+", decimal.Number.Add), ofNumbers("-", decimal.Number.Sub),
	ofNumbers("*", decimal.Number.Mul), ofNumbers("/", decimal.Number.Quo),
	ofNumbers("mod %", decimal.Number.Mod), ofNumbers("div", decimal.Number.Div),
	ofNumbers("power pow ^", decimal.Number.Pow),
	ofNumbers("log", func(base, x decimal.Number) decimal.Number { return x.Log(base) }),
	inline("log log10(numeric) numeric", "pg_log_numeric_numeric('10', $1)"),
	ofNumber("-", decimal.Number.Neg), ofNumber("abs @", decimal.Number.Abs),
	ofNumber("ceil ceiling", decimal.Number.Ceil), ofNumber("floor", decimal.Number.Floor),
	ofNumber("sqrt", decimal.Number.Sqrt), ofNumber("exp", decimal.Number.Exp),
	ofNumber("ln", decimal.Number.Ln), ofNumber("trim_scale", decimal.Number.Trimmed),
	ofNumber("sign", func(x decimal.Number) decimal.Number {
		if x.IsNaN() {
			return x
		}
		return decimal.FromInt(int64(x.Sign()))
	}),
	define("round(numeric, int4=0) numeric", func(a Args) any { return a.number(0).Round(a.int(1)) }),
	define("trunc(numeric, int4=0) numeric", func(a Args) any { return a.number(0).Trunc(a.int(1)) }),
	inline("min_scale(numeric) int4", "pg_scale_numeric(pg_trim_scale_numeric($1))"),
	define("scale(numeric) int4", func(a Args) any {
		if x := a.number(0); x.Finite() {
			return x.Scale()
		}
		return nil
	}),
	define("factorial(int8) numeric", func(a Args) any {
		if a.int64(0) < 0 || a.int64(0) > maxFactorial {
			fail("22003", "factorial needs a number from 0 to %d", maxFactorial)
		}
		return new(big.Int).MulRange(1, a.int64(0)).String()
	}),
	define("pg_size_pretty(int8) text; pg_size_pretty(numeric) text", func(a Args) any {
		size, unit := a.number(0), 0
		for limit := 10240.0; unit < 5 && math.Abs(size.Float()) >= limit; limit = 10239.5 {
			size, unit = size.Quo(decimal.FromInt(1024)), unit+1
		}
		if unit > 0 {
			size = size.Round(0)
		}
		return size.String() + " " + []string{"bytes", "kB", "MB", "GB", "TB", "PB"}[unit]
	}),
}
