package pgfunc

import (
	"cmp"
	"math"
	"strings"

	"trivet/internal/pgsql/decimal"
	"trivet/pgsql/types"
)

// Accumulator is the state of an aggregate in Go. Its size does not grow with the number of rows.
// Its methods fail through [pgsql.Abort].
type Accumulator interface {
	// Add adds a row in which no argument is NULL.
	Add(Args)
	// Result returns a stored value. More rows may follow.
	Result() any
}

// Accumulators holds the aggregates in Go, by their names in SQLite without the prefix pg_.
var Accumulators = map[string]func() Accumulator{}

// Moving follows the name of an aggregate in Go that is called over a window. That form keeps the
// rows of the frame, because it must start again when one of them leaves.
const Moving = "_moving"

// accumulate adds an aggregate in Go to [Accumulators], and returns its entry.
func accumulate(id, signatures string, create func() Accumulator) entry {
	Accumulators[id] = create
	return inline(signatures, "@pg_"+id).as(Aggregate)
}

func aggregates() []entry {
	all := []entry{
		inline("count() int8; count(any) int8", "@count"),
		inline("sum(int2) int8; sum(int4) int8", "@sum"),
		inline("min(T) T", "@min"), inline("max(T) T", "@max"),
		inline("bool_and every(bool) bool", "@min"), inline("bool_or(bool) bool", "@max"),
		inline("string_agg(text, text) text", "@group_concat"),
		inline("string_agg(bytea, bytea) bytea", "CAST(@group_concat AS BLOB)"),
		inline("array_agg(T) T[]", "nullif(@json_group_array COLLATE BINARY, '[]')"),
		inline("json_agg(document) json", "pg_json_agg_texts(@json_group_array)"),
		inline("jsonb_agg(document) jsonb", asJSONB("pg_json_agg_texts(@json_group_array)")),
		inline("json_object_agg(document, document) json", objectAggregate),
		inline("jsonb_object_agg(document, document) jsonb", asJSONB(objectAggregate)),
	}
	for i := range all {
		all[i].kind = Aggregate
	}
	for _, name := range strings.Fields("sum avg var_samp var_pop stddev_samp stddev_pop") {
		names := name + map[string]string{"var_samp": " variance", "stddev_samp": " stddev"}[name]
		exact, rough := "int2 int4 int8 numeric", "(float4) float8; ?(float8) float8"
		if name == "sum" {
			exact, rough = "int8 numeric", "(float8) float8"
		}
		all = append(all,
			accumulate(name+"_numeric", forEach(exact, names+"(?) numeric"),
				func() Accumulator { return newDecimalSums(name) }),
			accumulate(name+"_float8", names+strings.Replace(rough, "?", names, 1),
				func() Accumulator { return &floatSums{result: floatStatistics[name]} }))
	}
	for name, result := range regressions {
		e := accumulate(name+"_float8", name+"(float8, float8) float8",
			func() Accumulator { return &floatSums{result: result} })
		if name == "regr_count" {
			e.signatures, e.sql = name+"(float8, float8) int8", "coalesce("+e.sql+", 0)"
		}
		all = append(all, e)
	}
	for name, combine := range folds {
		all = append(all, accumulate(name, combine.signatures,
			func() Accumulator { return &fold{combine: combine.f} }))
	}
	return append(append(all, windows...),
		accumulate("avg_interval", "avg(interval) interval", func() Accumulator { return &meanSpan{} }))
}

const objectAggregate = "pg_json_object_agg_json(@json_group_object)"

var windows = []entry{
	inline("row_number() int8", "@row_number").as(Window),
	inline("rank() int8", "@rank").as(Window),
	inline("dense_rank() int8", "@dense_rank").as(Window),
	inline("percent_rank() float8", "@percent_rank").as(Window),
	inline("cume_dist() float8", "@cume_dist").as(Window),
	inline("ntile(int4) int4", "@ntile").as(Window),
	inline("lag(T) T; lag(T, int4) T; lag(T, int4, T) T", "@lag").as(Window),
	inline("lead(T) T; lead(T, int4) T; lead(T, int4, T) T", "@lead").as(Window),
	inline("first_value(T) T", "@first_value").as(Window),
	inline("last_value(T) T", "@last_value").as(Window),
	inline("nth_value(T, int4) T", "@nth_value").as(Window),

	// The aggregates of JSON collect their arguments, which are documents, as strings.
	define(":json_agg(text[]) json", func(a Args) any {
		elements := documentsIn(a.list(0))
		if len(elements) == 0 {
			return nil
		} else if first := elements[0]; first.is('\n') { // rows and arrays begin a line
			elements[0] = document(strings.TrimSpace(string(first)))
		}
		return normal.array(elements).value()
	}),
	define(":json_object_agg(json) json", func(a Args) any {
		var items []document
		for _, m := range a.members(0) {
			items = append(items, document(m.key), document(types.String(m.value.text())))
		}
		object := spaced.object(paired(items))
		if items != nil {
			return "{ " + string(object[1:len(object)-1]) + " }"
		}
		return nil
	}),
}

// decimalSums computes the statistics of exact numbers.
type decimalSums struct {
	name         string
	n            int64
	sum, squares decimal.Number
	recent       decimal.Small // not yet added to sum
	spreads      bool          // squares is needed
}

func newDecimalSums(name string) Accumulator {
	return &decimalSums{name: name, sum: decimal.FromInt(0), squares: decimal.FromInt(0), spreads: strings.Contains(name, "_")}
}

func (s *decimalSums) Add(a Args) {
	x := a.number(0)
	s.n++
	s.sum = s.sum.Add(x)
	if s.spreads {
		s.squares = s.squares.Add(x.Mul(x))
	}
}

func (s *decimalSums) settle() {
	s.sum = s.sum.Add(s.recent.Number())
	s.recent = decimal.Small{}
}

func (s *decimalSums) Result() any {
	s.settle()
	n, freedom := decimal.FromInt(s.n), s.n-int64(count(strings.HasSuffix(s.name, "_samp")))
	switch {
	case freedom <= 0:
		return nil
	case s.name == "sum":
		return s.sum.String()
	case s.name == "avg":
		return s.sum.Quo(n).String()
	}
	spread := n.Mul(s.squares).Sub(s.sum.Mul(s.sum))
	if spread.Sign() <= 0 {
		return "0"
	}
	variance := spread.Quo(n.Mul(decimal.FromInt(freedom)))
	if strings.HasPrefix(s.name, "stddev") && variance.Finite() {
		return variance.SqrtTo(variance.Scale()).String()
	}
	return variance.String()
}

// floatSums computes the statistics of one or two variables by the method of Youngs and Cramer.
// With one variable, x and y are the same.
type floatSums struct {
	n, x, y, xx, yy, xy float64
	result              func(s *floatSums) any
}

func (s *floatSums) Add(a Args) {
	y, x, before := a.float(0), a.float(len(a)-1), s.x
	s.n, s.x, s.y = s.n+1, s.x+x, s.y+y
	if math.IsInf(s.x, 0) && !math.IsInf(x, 0) && !math.IsInf(before, 0) {
		fail("22003", "value out of range: overflow")
	}
	dx, dy, scale := x*s.n-s.x, y*s.n-s.y, 1/(s.n*max(s.n-1, 1))
	s.xx, s.yy, s.xy = s.xx+dx*dx*scale, s.yy+dy*dy*scale, s.xy+dx*dy*scale
}

func (s *floatSums) Result() any {
	if s.n == 0 {
		return nil
	}
	return stored(s.result(s), types.Type{})
}

// ratio returns NULL for a division by zero.
func ratio(x, y float64) any {
	if y == 0 {
		return nil
	}
	return x / y
}

func root(v any) any {
	if v == nil {
		return nil
	}
	return math.Sqrt(types.Float(v))
}

var (
	floatStatistics = map[string]func(s *floatSums) any{
		"sum":         func(s *floatSums) any { return s.x },
		"avg":         func(s *floatSums) any { return s.x / s.n },
		"var_pop":     func(s *floatSums) any { return s.xx / s.n },
		"var_samp":    func(s *floatSums) any { return ratio(s.xx, s.n-1) },
		"stddev_pop":  func(s *floatSums) any { return root(s.xx / s.n) },
		"stddev_samp": func(s *floatSums) any { return root(ratio(s.xx, s.n-1)) },
	}
	regressions = map[string]func(s *floatSums) any{
		"corr":           func(s *floatSums) any { return ratio(s.xy, math.Sqrt(s.xx*s.yy)) },
		"covar_pop":      func(s *floatSums) any { return s.xy / s.n },
		"covar_samp":     func(s *floatSums) any { return ratio(s.xy, s.n-1) },
		"regr_count":     func(s *floatSums) any { return int64(s.n) },
		"regr_avgx":      func(s *floatSums) any { return s.x / s.n },
		"regr_avgy":      func(s *floatSums) any { return s.y / s.n },
		"regr_sxx":       func(s *floatSums) any { return s.xx },
		"regr_syy":       func(s *floatSums) any { return s.yy },
		"regr_sxy":       func(s *floatSums) any { return s.xy },
		"regr_slope":     func(s *floatSums) any { return ratio(s.xy, s.xx) },
		"regr_intercept": func(s *floatSums) any { return ratio(s.y*s.xx-s.x*s.xy, s.xx*s.n) },
		"regr_r2": func(s *floatSums) any {
			return cmp.Or(ratio(s.xy*s.xy, s.xx*s.yy), ratio(s.xx, s.xx))
		},
	}
)

// fold combines the values of a group two at a time.
type fold struct {
	value   any
	combine func(Args) any
}

var folds = map[string]struct {
	signatures string
	f          func(Args) any
}{
	"bit_and": {forEach("int2 int4 int8", "bit_and(?) ?"), func(a Args) any {
		return a.int64(0) & a.int64(1)
	}},
	"bit_or": {forEach("int2 int4 int8", "bit_or(?) ?"), func(a Args) any {
		return a.int64(0) | a.int64(1)
	}},
	"bit_xor": {forEach("int2 int4 int8", "bit_xor(?) ?"), func(a Args) any {
		return a.int64(0) ^ a.int64(1)
	}},
	"sum_float4": {"sum(float4) float4", func(a Args) any {
		return stored(a.float(0)+a.float(1), typeNamed("float4"))
	}},
	"sum_interval": {"sum(interval) interval", func(a Args) any {
		return a.span(0).Plus(a.span(1)).String()
	}},
}

func (f *fold) Add(a Args) {
	if f.value == nil {
		f.value = a[0]
	} else {
		f.value = f.combine(Args{f.value, a[0]})
	}
}

func (f *fold) Result() any { return f.value }

type meanSpan struct {
	sum types.Span
	n   float64
}

func (m *meanSpan) Add(a Args) { m.sum, m.n = m.sum.Plus(a.span(0)), m.n+1 }

func (m *meanSpan) Result() any {
	if m.n == 0 {
		return nil
	}
	return divided(m.sum, m.n).String()
}
