package builtin

import (
	"strings"
	"testing"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// The results of the functions are compared with those of PostgreSQL in ../testdata.

// FuzzCall: a client may call any function with anything.
func FuzzCall(f *testing.F) {
	f.Add("", "", int64(0))
	f.Add(`{"a":[1,null]}`, `[[1],{},"x"]`, int64(-1))
	f.Add("2026-03-01 10:00+01", "1 mon", int64(3))
	f.Add(`{a,"b\"",NULL}`, "numeric(1,999)[]", int64(2))
	f.Add(`%\`, "FMDay", int64(-7))
	f.Fuzz(func(t *testing.T, a, b string, n int64) {
		for name, function := range All {
			for _, args := range [][]any{{a, b, n}, {b, a, b}, {a, n, nil}, {[]byte(a), 0.5, b}} {
				for count := range len(args) + 1 {
					_, err := function.Call(args[:count:count])
					if e, ok := err.(*pgsql.Error); err != nil && (!ok || e.State == "XX000") {
						t.Errorf("%s%q: %v", name, args[:count], err)
					}
				}
			}
		}
	})
}

func TestBounds(t *testing.T) {
	long := pgsql.Must(All["repeat"].Call([]any{"1,", int64(types.MaxElements + 1)}))
	ones := "{1" + strings.Repeat(",1", 40_000) + "}"
	for name, args := range map[string][]any{
		"repeat": {"abc", int64(1 << 40)}, "lpad": {"a", int64(1 << 40)},
		"regexp_like": {long, ".{1000}"}, "string_to_array": {long, ","}, "cardinality": {long},
		"jsonb_contains": {long, long}, "translate": {long, long, ""},
		"array_to_string": {"{NULL" + strings.Repeat(",NULL", 99) + "}", "", make([]byte, 1<<20)},
		"regexp_group":    {strings.Repeat("a", 10_000), strings.Repeat("(a?)", 999)},
		"regexp_replace":  {strings.Repeat("a", 10_000), "a*c|a|b{999}", "", "g"},
		"cast":            {ones, "numeric(0,999)[]", "text[]"},
		"json_of":         {ones, "numeric(0,999)[]"},
	} {
		if _, err := All[name].Call(args); err == nil || err.(*pgsql.Error).State != "54000" {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestSharedBodiesKeepReleasedResults covers the arguments for which package pgfunc differs. Indexes
// store these results.
func TestSharedBodiesKeepReleasedResults(t *testing.T) {
	for _, c := range []struct {
		name string
		args []any
		want any // a result, or an SQLSTATE
	}{
		{"regexp_replace", []any{"abab", "a|ab", `<\0\\0$>`, "g"}, `<a\0$>b<a\0$>b`},
		{"parse_ident", []any{`Shop."Item"`}, `["Shop","Item"]`},
		{"string_to_array", []any{"a,,b", ","}, `["a","","b"]`},
		{"array_to_string", []any{`[1,null,2.5]`, "-", "?"}, "1-?-2.5"},
		{"date_trunc", []any{"Decades", "2026-03-29 01:30", "Europe/Berlin"}, "2019-12-31 23:00:00"},
		{"date_trunc", []any{"century", "2026-03-29"}, "22023"},
		{"date_part", []any{"millennium", "2026-03-29"}, "22023"},
		{"date_part", []any{"epoch", "01:00", "Europe/Berlin"}, 3600.0},
		{"to_char", []any{"0987-06-05 00:03:02.01", "IYYY yYyY FMMS HH a.m. DDth"}, "987 0987 10 12 a.m. 05th"},
		{"to_char", []any{"2026-03-29", "J"}, "0A000"},
	} {
		got, err := All[c.name].Call(c.args)
		if err != nil {
			got = err.(*pgsql.Error).State
		}
		if got != c.want {
			t.Errorf("%s%q = %v, want %v", c.name, c.args, got, c.want)
		}
	}
}
