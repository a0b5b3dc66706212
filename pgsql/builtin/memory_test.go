package builtin

import (
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/internal/testkit/need"
)

// sampleSize is about the size of a large argument; slack is what any call may take.
const (
	sampleSize = 64 << 10
	slack      = 128 << 10
)

func repeatedIn(open, element, end string) string {
	return open + strings.Repeat(element+",", sampleSize/(len(element)+1)) + element + end
}

func numbered(open, format, end string) string {
	var parts []string
	for i := range sampleSize / 8 {
		parts = append(parts, fmt.Sprintf(format, i))
	}
	return open + strings.Join(parts, ",") + end
}

// samples are the arguments that cost most for their size, by the types of parameters.
var samples = func() map[string][]any {
	texts := []any{strings.Repeat("a", sampleSize), strings.Repeat("\x01'\xff,", sampleSize/4),
		make([]byte, sampleSize)}
	arrays := []any{repeatedIn("[", "999", "]"), numbered("{", "%d", "}"),
		repeatedIn("{", "\x01", "}"), repeatedIn("[", `"1 day"`, "]"), `["` + texts[0].(string) + `"]`}
	documents := []any{repeatedIn("[", "1", "]"), repeatedIn("[", `{"":{"":1}}`, "]"),
		repeatedIn("[", "[[1]]", "]"), numbered("{", `"%d":1`, "}"), `"` + texts[0].(string) + `"`}
	return map[string][]any{"text": texts, "bytea": texts, "T": texts, "any": append(arrays, texts...),
		"array": arrays, "json": documents, "jsonb": documents}
}()

// largeCalls returns calls of a function in which one argument at a time is large.
func largeCalls(f Function) (calls [][]any) {
	params, _ := f.Signature.Parts()
	small := make([]any, len(params))
	for i, param := range params {
		params[i] = strings.TrimRight(param, ".?")
		if strings.HasSuffix(param, "[]") {
			params[i] = "array"
		}
		small[i] = map[string]any{"array": "[1]", "json": "[1]", "jsonb": "[1]", "text": ",",
			"timestamp": "2026-01-01", "timestamptz": "2026-01-01", "interval": "1 day"}[params[i]]
		if small[i] == nil {
			small[i] = int64(1)
		}
	}
	for i, param := range params {
		large := samples[param]
		if large == nil {
			large = samples["text"][:1]
		}
		for _, v := range large {
			calls = append(calls, slices.Replace(slices.Clone(small), i, i+1, v))
		}
	}
	return calls
}

// growingCalls are those that take much more than their arguments have.
var growingCalls = func() map[string][][]any {
	text, numbers := samples["text"][0], repeatedIn("[", "1", "]")
	casts := [][]any{{numbers, "int4[]", "timestamptz[]"}, {numbers, "numeric(0,99)[]", "text[]"},
		{repeatedIn("[", "1e99", "]"), "numeric[]", "text[]"}, {numbers, "int4[]", "text"},
		{samples["array"][2], "text", "text[]"}, {text, "bytea", "text"}, {text, "text", "bytea"},
		{text, "text", "varchar(99999)"}}
	return map[string][][]any{
		"repeat": {{"abc", int64(1e6)}}, "lpad": {{"a", int64(1e6), "xy"}}, "rpad": {{"a", int64(1e6)}},
		"series":      {{int64(1), int64(50_000)}, {int64(1e18), int64(1e18 + 20_000)}},
		"time_series": {{"2026-01-01 00:00:00.000001", "2026-01-15", "1 min"}},
		"zip":         {{numbers, "[]", "[]", "[]", "[]", "[]", "[]", "[]"}},
		"cast":        casts, "assign": casts,
		"json_of": {{numbers, "numeric(0,99)[]"}, {numbers, "timestamptz[]"},
			{samples["text"][1], "text"}},
		"array_to_string": {{numbers, strings.Repeat("-", 99)}},
		"string_to_array": {{text, "a"}},
		"format":          {{"%L%L", samples["text"][1], samples["text"][1]}},
		"encode":          {{text, "hex"}, {text, "base64"}}, "decode": {{text, "hex"}},
		"parse_ident": {{strings.Repeat("a.", 2000)}},
		"regexp_like": {{"a", strings.Repeat("(?:abcdefghij){1000}", 200)}},
		"regexp_group": {{strings.Repeat("a", 20),
			strings.Repeat("()", 200) + "(?:a?){1000}(?:a?){1000}b"}},
		"regexp_replace": {{strings.Repeat("a", 2000), "a", strings.Repeat("x", 999), "g"},
			{text, ".*", strings.Repeat(`\&`, 20), ""}},
	}
}()

func readMetric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// allocated returns all that f allocates.
func allocated(f func()) int64 {
	before := readMetric("/gc/heap/allocs:bytes")
	f()
	return readMetric("/gc/heap/allocs:bytes") - before
}

// heldBy returns the most that the collector finds alive while f runs.
func heldBy(f func()) int64 {
	const live = "/gc/heap/live:bytes"
	defer debug.SetGCPercent(debug.SetGCPercent(10))
	runtime.GC()
	before, done, peak := readMetric(live), atomic.Bool{}, make(chan int64)
	go func() {
		var most int64
		for ; !done.Load(); runtime.Gosched() {
			most = max(most, readMetric(live))
		}
		peak <- most
	}()
	f()
	done.Store(true)
	return <-peak - before
}

func TestMemoryBoundsEveryFunction(t *testing.T) {
	need.FullRun(t)
	for _, name := range slices.Sorted(maps.Keys(All)) {
		for _, args := range append(largeCalls(All[name]), growingCalls[name]...) {
			call := func() { _, _ = All[name].Call(slices.Clone(args)) }
			counted := Memory(name, args) + slack
			if allocated(call) <= counted {
				continue
			}
			// Garbage counts as alive if it is made during a collection, so one run may mislead.
			held := heldBy(call)
			for try := 0; held > counted && try < 5; try++ {
				held = heldBy(call)
			}
			if held > counted {
				t.Errorf("%s%.20q holds %d bytes, but %d are counted", name, args, held, counted)
			}
		}
	}
}
