package builtin

import (
	"math"
	"strings"

	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// Meter counts memory against the limits of a statement.
type Meter interface {
	// Take counts more bytes, or fails if they exceed a limit.
	Take(bytes int64) error
	// Give returns bytes that were taken.
	Give(bytes int64)
}

type unmetered struct{}

func (unmetered) Take(int64) error { return nil }
func (unmetered) Give(int64)       {}

// Memory returns an upper bound of the bytes that a call holds at a time, with its result but
// without its arguments. Go cannot refuse an allocation, so callers count this much beforehand.
// TestMemoryBoundsEveryFunction compares it with what the functions allocate.
func Memory(name string, args []any) (bytes int64) {
	params := paramRates[name]
	for i, v := range args {
		if len(params) > 0 {
			bytes += params[min(i, len(params)-1)].of(v)
		}
	}
	more := growth[name]
	if extra := pgfunc.Bodies[name].Extra; extra != nil {
		more = func(a Args) int { return extra(pgfunc.Args(a)) }
	}
	if more != nil && All[name].Signature.Takes(len(args)) {
		var refused error // the call rejects the same arguments before it allocates
		defer pgsql.Recover(&refused)
		bytes += int64(more(args))
	}
	return bytes
}

// rate gives the bytes that a function needs for each part of an argument.
type rate struct{ perByte, perElement, perObject, perEscape int }

var (
	textRate     = rate{perByte: 4}
	scanRate     = rate{perByte: 6}
	encodingRate = rate{perByte: 8}
	// An array becomes a slice of values, and often a text again.
	arrayRate = rate{perByte: 5, perElement: 64, perEscape: 20}
	setRate   = rate{perByte: 5, perElement: 192, perEscape: 20}
	// A document becomes a tree of maps and slices.
	documentRate = rate{perByte: 8, perElement: 160, perObject: 512, perEscape: 20}
)

func (r rate) of(v any) int64 {
	text, isText := v.(string)
	if blob, ok := v.([]byte); ok { // each use copies it, and it may be printed in hex
		return int64(len(blob) * (4*r.perByte + r.perElement/2 + r.perObject/2 + r.perEscape))
	} else if !isText || r.perElement == 0 {
		return int64(len(text) * r.perByte)
	}
	objects := strings.Count(text, "{") + strings.Count(text, "[")
	return int64(len(text)*r.perByte + commas(text)*r.perElement + objects*r.perObject +
		types.Escapes(text)*r.perEscape)
}

// commas returns an upper bound of the elements in text, capped at the limit that functions accept.
func commas(text string) int { return min(strings.Count(text, ","), types.MaxElements) + 1 }

// ownRates holds the rates of the functions whose signatures do not imply them.
var ownRates = map[string][]rate{
	"jsonb_contains": {scanRate, documentRate}, "jsonb_typeof": {scanRate}, "json_typeof": {scanRate},
	"array_contains": {setRate, arrayRate}, "array_overlaps": {setRate, arrayRate},
	"array_append": {arrayRate}, "string_to_array": {arrayRate, textRate}, "zip": {arrayRate},
	"statistic": {textRate, arrayRate}, "sorted_mode": {arrayRate},
	"sorted_percentile_cont": {arrayRate}, "sorted_percentile_disc": {arrayRate},
	"json_path": {setRate}, "parse_ident": {{perByte: 128}}, "unicode_classes": {{perByte: 32}},
	"encode": {encodingRate}, "format": {encodingRate}, "translate": {encodingRate},
	"quote_literal": {encodingRate}, "quote_ident": {encodingRate},
	"to_char": {textRate, {perByte: 32}, textRate},
}

// paramRates are the rates of each function's parameters. The last one repeats.
var paramRates = func() map[string][]rate {
	all := map[string][]rate{}
	for name, f := range All {
		if all[name] = ownRates[name]; all[name] != nil {
			continue
		}
		params, _ := f.Signature.Parts()
		for _, param := range params {
			r := textRate
			if exact[name].Body != nil {
				r = exactRate(param)
			} else if strings.HasPrefix(param, "json") {
				r = documentRate
			} else if strings.Contains(param, "[]") {
				r = arrayRate
			}
			all[name] = append(all[name], r)
		}
	}
	return all
}()

// built returns the memory needed to build a result of the given size by appending.
func built(size int) int { return 3 * min(max(size, 0), maxResult) }

// growth gives the extra memory of functions whose result or state may be much larger than their
// arguments.
var growth = map[string]func(Args) int{
	"repeat": func(a Args) int { return min(len(a.Text(0))*max(a.Int(1), 0), maxResult) },
	"lpad":   padding, "rpad": padding,
	"array_to_string": func(a Args) int {
		return built(commas(a.Text(0)) * (len(a.Text(1)) + len(a.Text(2)) + numberSize))
	},
	"string_to_array": func(a Args) int {
		return min(strings.Count(a.Text(0), a.Text(1)), types.MaxElements) * arrayRate.perElement
	},
	"zip": func(a Args) (bytes int) { // short arrays are filled with NULL
		for i := range a {
			bytes = max(bytes, built(min(commas(a.Text(i))*len(a), 2*types.MaxElements)*len("null,")))
		}
		return bytes
	},
	"series": func(a Args) int {
		step := 1.0
		if len(a) > 2 {
			step = a.float(2)
		}
		return seriesSize(a.float(1)-a.float(0), step, max(math.Abs(a.float(0)), math.Abs(a.float(1))))
	},
	"time_series": func(a Args) int {
		span := a.moment(1).UnixMicro() - a.moment(0).UnixMicro()
		if step := a.span(2); step.Months*step.Days >= 0 && (step.Months+step.Days)*step.Micros >= 0 {
			return seriesSize(float64(span), float64(step.Length()), 0)
		}
		return built(maxResult) // a step with opposing parts may never reach the end
	},
	"cast": conversion, "assign": conversion,
	"json_of": func(a Args) int {
		return converted(a[0], a.kind(1), types.Type{}) + built(6*types.Escapes(a.Text(0)))
	},
	"like": likeState, "ilike": likeState,
	"regexp_like":  func(a Args) int { return matchState(a.Text(1), a.Text(2)) },
	"regexp_group": func(a Args) int { return matchState(a.Text(1), "") },
	"regexp_replace": func(a Args) int {
		text, template := len(a.Text(0)), a.Text(2)
		matches := min(text, maxWork/(text+1)) + 2
		return matchState(a.Text(1), a.Text(3)) + matches*(128+32*strings.Count(a.Text(1), "(")) +
			built(text*(1+strings.Count(template, `\`))+(text+2)*len(template))
	},
}

// numberSize bounds a number or a time as an element of a stored array.
const numberSize = 32

func padding(a Args) int { return built(max(len(a.Text(2)), 1) * a.Int(1)) }

// seriesSize returns the memory of a series. Adding a step that is small beside the values may
// leave them as they are, until the series is too long.
func seriesSize(span, step, magnitude float64) int {
	count := math.Abs(span/step) + 2
	if !(count < types.MaxElements) || magnitude/math.Abs(step) > 1e15 {
		count = types.MaxElements
	}
	return built(int(count) * numberSize)
}

func conversion(a Args) int {
	if !strings.HasSuffix(a.Text(1), "]") && !strings.HasSuffix(a.Text(2), "]") {
		return 0
	}
	return converted(a[0], a.kind(1), a.kind(2))
}

// converted returns the memory of writing an array of one type as another.
func converted(v any, from, to types.Type) int {
	if !from.IsArray() && !to.IsArray() {
		return 0
	}
	return built(from.Array().FormatSize(v)+to.Array().FormatSize(v)) + 2*from.FormatSize(v)
}

// stepSize is the matcher's memory for each instruction of a pattern without groups, in bytes.
const stepSize = 512

func likeState(a Args) int { return min(len(a.Text(1)), maxPattern) * 4 * stepSize }

func matchState(pattern, flags string) int { return compile(pattern, flags, "").Memory() }
