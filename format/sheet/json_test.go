package sheet

import (
	"io"
	"runtime"
	"strings"
	"testing"
)

var asJSON = Options{Dialect: Dialect{JSON: true}}

var jsonSamples = map[string]string{
	`[{"a": 1, "b": "x"}, {"c": true, "a": 2.5}]`:                      "REAL|TEXT|BOOLEAN: 1|x| 2.5||1",
	"\ufeff{\"a\": \"007\"}\r\n\r\n{\"a\": \"8\"}\r\n":                 "TEXT: 007 8",
	`{"a": {"b": [1, 2]}} {"a": "x"}`:                                  `JSON: {"b":[1,2]} "x"`,
	`{"day": "2026-03-14"}`:                                            "DATE: 2026-03-14",
	`{"columns":["a","b"],"types":["int","blob"],"rows":[[1,"AP8="]]}`: `INTEGER|BLOB: 1|\x00ff`,
	`{"results":[{"columns":["a"],"rows":[[1]],"rows_affected":0}]}`:   "INTEGER: 1",
	`{"columns":["a"],"rows":[[1]]} {"columns":["a"],"rows":[[2]]}`:    "more follows",
	`[{"a": 1}] [{"a": 2}]`:                                            "more follows",
	`[{"a": 1}, {"a": 2}`:                                              "record 3 is not valid JSON",
	`{"a": 1} {"a": `:                                                  "record 2 is not valid JSON",
	`{"a": 1, "a": 2}`:                                                 "duplicate",
	`[1, 2]`:                                                           "record 1: it is no object",
	`[]`:                                                               "names no column",
	`{"a": 1} {"error": {"message": "timeout", "sqlstate": "57014"}}`:  "the export has failed",
}

func TestJSON(t *testing.T) {
	for file, want := range jsonSamples {
		if got := outcome(t, file, asJSON); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", file, got, want)
		}
	}
}

func FuzzJSON(f *testing.F) {
	for file := range jsonSamples {
		f.Add(file)
	}

	f.Fuzz(func(t *testing.T, file string) {
		l, err := Inspect(strings.NewReader(file), asJSON)
		if err != nil {
			return
		}

		rows := 0
		err = l.Each(strings.NewReader(file), func([]string) error { rows++; return nil })
		if err != nil || rows != l.Rows {
			t.Errorf("%d rows, %v; want the %d that were inspected", rows, err, l.Rows)
		}
	})
}

// watchedFile records the most memory that is in use while it is read.
type watchedFile struct {
	io.ReadSeeker
	unwatched int // bytes
	most      uint64
}

func (w *watchedFile) Read(p []byte) (int, error) {
	if w.unwatched += len(p); w.unwatched > 1<<20 {
		w.unwatched = 0
		w.most = max(w.most, liveHeap())
	}
	return w.ReadSeeker.Read(p)
}

func liveHeap() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

func TestJSONIsReadInBoundedMemory(t *testing.T) {
	const records, allowed = 16_000, 2 << 20
	record := `{"id": 1, "text": "` + strings.Repeat("x", 1000) + `"}`
	list := "[" + strings.Repeat(record+",", records) + record + "]"

	for key, text := range map[string]string{"": list, "orders": `{"orders": ` + list + `, "others": ` + list + "}"} {
		file := &watchedFile{ReadSeeker: strings.NewReader(text)}
		before := liveHeap()

		if _, err := Inspect(file, withList(key)); err != nil {
			t.Fatal(err)
		}
		if file.most == 0 || file.most > before+allowed {
			t.Errorf("under %q, the heap grew from %d to %d bytes, want at most %d more", key, before, file.most, allowed)
		}
	}
}
