package builtin

import (
	"context"
	"errors"
	"maps"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// Prefix precedes each function's name, to avoid clashes with SQLite's functions.
const Prefix = "pg_"

// Limits of one call, which cannot be interrupted.
const (
	maxResult = 32 << 20 // bytes
	maxWork   = 1 << 28  // the product of two sizes, for quadratic work
)

// bound aborts unless a size is within its limit.
func bound(size, limit int) {
	if size > limit {
		pgsql.Abort(pgsql.Errorf("54000", "the arguments of a function are too large"))
	}
}

// Signature gives the types of a function's parameters and result: "text int4? -> text". A
// parameter with ? is optional, and one with ... may repeat. T stands for the same type wherever it
// appears. With ->, a NULL argument gives NULL; with =>, the function is called even then.
type Signature string

// Parts returns the parameters and the result.
func (s Signature) Parts() (params []string, result string) {
	words := strings.Fields(string(s))
	return words[:len(words)-2], words[len(words)-1]
}

// Takes reports whether the function accepts count arguments.
func (s Signature) Takes(count int) bool {
	most := strings.Count(string(s), " ") - 1
	repeats := strings.Contains(string(s), "...")
	return count >= most-strings.Count(string(s), "?") && (count <= most || repeats)
}

// Args holds the arguments of a call. An omitted argument is NULL.
type Args []any

// At returns argument i, or nil if it was omitted.
func (a Args) At(i int) any {
	if i < len(a) {
		return a[i]
	}
	return nil
}

// Text returns an argument as a text.
func (a Args) Text(i int) string { return types.String(a.At(i)) }

// Int returns argument i as an integer, clamped to 32 bits.
func (a Args) Int(i int) int { return int(max(min(types.Int(a.At(i)), 1<<31-1), -1<<31)) }

func (a Args) list(i int) []any      { return pgsql.Must(types.Elements(a.At(i))) }
func (a Args) kind(i int) types.Type { return types.Named(a.Text(i)) }
func (a Args) span(i int) types.Span { return pgsql.Must(types.ParseSpan(a.Text(i))) }
func (a Args) float(i int) float64   { return types.Float(a.At(i)) }

// Function is an SQL function. Its body returns a stored value, an int or a bool, or fails through
// [pgsql.Abort].
type Function struct {
	Signature Signature
	Body      func(Args) any
}

// errNull aborts a function whose result is NULL.
var errNull = errors.New("NULL")

// Call calls the function and returns its result as a stored value.
func (f Function) Call(args []any) (result any, err error) {
	defer func() { // a panic must not unwind through SQLite
		if p := recover(); p != nil {
			err = pgsql.Errorf("XX000", "a function failed: %v", p)
		} else if err == errNull {
			err = nil
		}
	}()
	defer pgsql.Recover(&err)
	if !f.Signature.Takes(len(args)) {
		return nil, pgsql.Errorf("42883", "wrong number of arguments for %s", f.Signature)
	}
	for _, v := range args {
		if v == nil && !strings.Contains(string(f.Signature), "=>") {
			return nil, nil
		}
	}
	switch v := f.Body(args).(type) {
	case int:
		return int64(v), nil
	case bool:
		if v {
			return int64(1), nil
		}
		return int64(0), nil
	default:
		return v, nil
	}
}

// All holds every function, keyed by its name without the prefix.
var All = func() map[string]Function {
	all := maps.Clone(numbers)
	for _, group := range []map[string]Function{
		texts, patterns, times, arrays, documents, ranks, folds, rowChecks, exact,
	} {
		maps.Copy(all, group)
	}
	return all
}()

// Install registers functions and [types.Collations]. SQLite keeps only the message of an error, so failed
// receives the error itself. No call begins after ctx has ended.
func Install(
	ctx context.Context, conn *sqlite.Conn, functions map[string]Function, pure bool,
	failed func(error),
) error {
	return InstallMetered(ctx, conn, functions, pure, failed, unmetered{})
}

// InstallMetered is like [Install], but counts the functions' memory with meter.
func InstallMetered(
	ctx context.Context, conn *sqlite.Conn, functions map[string]Function, pure bool,
	failed func(error), meter Meter,
) error {
	for name, order := range types.Collations {
		if err := conn.SetCollation(name, order); err != nil {
			return err
		}
	}
	for name, f := range functions {
		impl := &sqlite.FunctionImpl{NArgs: -1, Deterministic: pure, AllowIndirect: true}
		impl.Scalar = func(_ sqlite.Context, values []sqlite.Value) (sqlite.Value, error) {
			if ctx.Err() != nil {
				failed(pgsql.ErrCanceled)
				return sqlite.Value{}, pgsql.ErrCanceled
			}
			result, err := f.callMetered(name, values, meter)
			if err != nil {
				failed(err)
			}
			return toSQLite(result), err
		}
		if err := conn.CreateFunction(Prefix+name, impl); err != nil {
			return err
		}
	}
	return nil
}

func (f Function) callMetered(name string, values []sqlite.Value, meter Meter) (any, error) {
	var taken int64
	defer func() { meter.Give(taken) }()
	take := func(bytes int64) error {
		err := meter.Take(bytes)
		if err == nil {
			taken += bytes
		}
		return err
	}
	args := make([]any, len(values))
	for i, v := range values {
		args[i] = fromSQLite(v)
		if err := take(rate{perByte: 1}.of(args[i])); err != nil {
			return nil, err
		}
	}
	if err := take(Memory(name, args)); err != nil {
		return nil, err
	}
	return f.Call(args)
}

func fromSQLite(v sqlite.Value) any {
	switch v.Type() {
	case sqlite.TypeInteger:
		return v.Int64()
	case sqlite.TypeFloat:
		return v.Float()
	case sqlite.TypeText:
		return v.Text()
	case sqlite.TypeBlob:
		return v.Blob()
	}
	return nil
}

func toSQLite(v any) sqlite.Value {
	switch v := v.(type) {
	case int64:
		return sqlite.IntegerValue(v)
	case float64:
		return sqlite.FloatValue(v)
	case string:
		return sqlite.TextValue(v)
	case []byte:
		return sqlite.BlobValue(v)
	}
	return sqlite.Value{}
}

// invalid aborts with an invalid-parameter error.
func invalid(format string, args ...any) any {
	pgsql.Abort(pgsql.Errorf("22023", format, args...))
	return nil
}
