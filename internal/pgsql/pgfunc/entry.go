package pgfunc

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"trivet/internal/pgsql/decimal"
	"trivet/internal/pgsql/hstore"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// Kind says how a function relates to rows.
type Kind uint8

// The kinds of functions.
const (
	Scalar    Kind = iota
	Aggregate      // it may also be used over a window
	Window
	Set // it returns rows; its SQL has one array for each column, separated by semicolons
)

// Overload is one form of a function or operator.
type Overload struct {
	Kind     Kind
	Params   []Param
	Variadic bool // the last parameter repeats
	Results  []Param
	// SQL has $1 to $9 for the arguments, $* for all of them, $z for the time zone and $t for the
	// name of T. @name stands for the call as it was written, with its clauses, under that name.
	SQL string
	// Late marks a function that came after users could define their own. A user's function of the same name
	// comes first, so that calls in stored definitions keep their meaning.
	Late bool
}

// Param is a parameter or a result.
type Param struct {
	Word   string     // the type as the signature has it
	Type   types.Type // unknown for T and the like
	Column string     // the name of a result, if it has one
}

// Body is a function in Go.
type Body struct {
	Params []string // the words of the signature
	Nulls  bool     // it is called even with NULL arguments
	Call   func(Args) any
	Extra  func(Args) int // the memory that it needs out of proportion to its arguments; may be nil
}

// entry is a row of the catalogue.
type entry struct {
	signatures string
	kind       Kind
	sql        string
	body       Body
	isLate     bool
}

func inline(signatures, sql string) entry { return entry{signatures: signatures, sql: sql} }

func define(signatures string, call func(Args) any) entry {
	return entry{signatures: signatures, body: Body{Call: call}}
}

func (e entry) as(kind Kind) entry               { e.kind = kind; return e }
func (e entry) withNulls() entry                 { e.body.Nulls = true; return e }
func (e entry) needs(extra func(Args) int) entry { e.body.Extra = extra; return e }

// late returns the entry with [Overload.Late].
func (e entry) late() entry {
	e.isLate = true
	return e
}

// late returns the entries with [Overload.Late].
func late(groups ...[]entry) (all []entry) {
	for _, e := range slices.Concat(groups...) {
		all = append(all, e.late())
	}
	return all
}

// forEach repeats signatures for each of several words, which replace the character ?.
func forEach(words, signatures string) string {
	var all []string
	for word := range strings.FieldsSeq(words) {
		all = append(all, strings.ReplaceAll(signatures, "?", word))
	}
	return strings.Join(all, ";")
}

var (
	overloads = map[string][]Overload{}
	// Bodies holds the functions in Go, by their names in SQLite without the prefix pg_.
	Bodies = map[string]Body{}
)

func init() {
	for _, e := range slices.Concat(conversions, integers(), floats(), numerics, texts, binaries,
		patterns, times, formats, arrays, late(hstores), documents(), networks, similarities, ordered, aggregates(),
		searches(), passwords, partitionHashes, invertedIndexes, nestedArrays,
		late(bitStrings, composites, jsonPaths, inputsAndOutputs())) {
		for signature := range strings.SplitSeq(e.signatures, ";") {
			e.register(signature)
		}
	}
}

// operatorNames gives the operators names that SQLite accepts for a function.
var operatorNames = strings.NewReplacer("+", "plus", "-", "minus", "*", "star", "/", "slash",
	"%", "percent", "^", "caret", "|", "bar", "&", "and", "#", "hash", "<", "lt", ">", "gt",
	"=", "eq", "@", "at", "?", "has", "~", "tilde", "[]", "s", "...", "", ":", "")

func (e entry) register(signature string) {
	head, rest, _ := strings.Cut(signature, "(")
	list, results, _ := strings.Cut(rest, ")")
	names, o := strings.Fields(head), Overload{Kind: e.kind, SQL: e.sql, Late: e.isLate}
	var words, args, defaults []string
	for item := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		word, otherwise, optional := strings.Cut(strings.TrimSpace(item), "=")
		words = append(words, word)
		if word == "zone" || word == "type" {
			args = append(args, "$"+word[:1])
			continue
		} else if optional {
			defaults = append(defaults, otherwise)
		}
		word, o.Variadic = strings.CutSuffix(word, "...")
		o.Params = append(o.Params, Param{Word: word, Type: types.NamedExactly(word)})
		args = append(args, fmt.Sprint("$", len(o.Params)))
	}
	for result := range strings.SplitSeq(results, ",") {
		parts := append([]string{""}, strings.Fields(result)...)
		word := parts[len(parts)-1]
		o.Results = append(o.Results, Param{word, types.NamedExactly(word), parts[len(parts)-2]})
	}
	if e.body.Call != nil {
		if o.Variadic {
			args = []string{"$*"}
		}
		id := operatorNames.Replace(strings.Join(append(names[:1:1], words...), "_"))
		o.SQL = "pg_" + id + "(" + strings.Join(args, ", ") + ")"
		Bodies[id] = e.body.returning(o.Results[0].Type, words)
	}
	o.add(names, defaults)
}

// add adds the overload under each name, and again without each parameter that has a default.
func (o Overload) add(names, defaults []string) {
	for _, name := range names {
		overloads[name] = append(overloads[name], o)
	}
	if last := len(defaults) - 1; last >= 0 {
		o.SQL = strings.ReplaceAll(o.SQL, fmt.Sprint("$", len(o.Params)), defaults[last])
		o.Params = o.Params[:len(o.Params)-1]
		o.add(names, defaults[:last])
	}
}

// returning returns the body with its result converted to the stored form of t.
func (b Body) returning(t types.Type, params []string) Body {
	call := b.Call
	b.Params, b.Call = params, func(a Args) any {
		result := call(a)
		if f, ok := result.(float64); ok && math.IsInf(f, 0) && t.Known() &&
			!slices.ContainsFunc(a, isInfinite) {
			fail("22003", "value out of range: overflow")
		}
		return stored(result, t)
	}
	return b
}

func isInfinite(v any) bool { return math.IsInf(types.Float(v), 0) }

func stored(result any, t types.Type) any {
	switch v := result.(type) {
	case decimal.Number:
		return v.String()
	case types.Span:
		return v.String()
	case hstore.Map:
		return v.String()
	case time.Time:
		return pgsql.Must(t.Stored(v.UTC()))
	case []any:
		return types.ArrayOf(v)
	case []string:
		return types.ArrayOf(v)
	case float64:
		if math.IsNaN(v) {
			return "NaN"
		} else if t.Is(types.Float4) {
			return pgsql.Must(types.Cast(v, types.Of(types.Float8), t))
		}
	}
	return result
}

// Limits of one call, which cannot be interrupted.
const (
	maxResult = 32 << 20 // bytes
	maxWork   = 1 << 28  // the product of two sizes, for quadratic work
	maxFormat = 4000     // bytes of a pattern or a format
)

func fail(state, format string, args ...any) any {
	pgsql.Abort(pgsql.Errorf(state, format, args...))
	return nil
}

// bound aborts unless a size is within its limit.
func bound(size, limit int) {
	if size > limit {
		fail("54000", "the arguments of a function are too large")
	}
}

// built returns the memory needed to build a result of the given size by appending.
func built(size int) int { return 3 * min(max(size, 0), maxResult) }

// Args holds the arguments of a call, as stored values.
type Args []any

func (a Args) text(i int) string           { return types.String(a[i]) }
func (a Args) int64(i int) int64           { return types.Int(a[i]) }
func (a Args) int(i int) int               { return int(max(min(a.int64(i), 1<<31-1), -1<<31)) }
func (a Args) bool(i int) bool             { return a.int64(i) != 0 }
func (a Args) float(i int) float64         { return types.Float(a[i]) }
func (a Args) span(i int) types.Span       { return pgsql.Must(types.ParseSpan(a.text(i))) }
func (a Args) list(i int) []any            { return pgsql.Must(types.Elements(a[i])) }
func (a Args) kind(i int) types.Type       { return typeNamed(a.text(i)) }
func (a Args) zone(i int) *time.Location   { return pgsql.Must(types.NamedZone(a.text(i))) }
func (a Args) number(i int) decimal.Number { return pgsql.Must(decimal.Parse(a.text(i))) }

// time returns a date, a time or a timestamp, in UTC. A time is in the year 0.
func (a Args) time(i int) time.Time {
	at, ok := types.Of(types.Time).Moment(a.text(i))
	if !ok && a.endless(i) {
		pgsql.Abort(pgsql.Unsupported("computing with infinity", "leave out these rows"))
	} else if !ok {
		fail("22007", "invalid input syntax for a time: %.60q", a.text(i))
	}
	return at
}

func (a Args) endless(i int) bool { return strings.HasSuffix(a.text(i), "infinity") }
