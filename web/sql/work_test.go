package sql

import (
	"math"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"trivet/internal/storage/sqlhook"
)

// work is a cost that can be counted without a clock.
type work struct {
	bytes   uint64 // allocated
	steps   uint64 // of SQLite, also for the queries that read the schema
	entries uint64 // of the log
}

// workSoFar returns the work of the whole process.
func (f *fixture) workSoFar() work {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return work{memory.TotalAlloc, uint64(sqlhook.Steps.Load()), f.store.Machine().Applied()}
}

// leastWork repeats a request, and returns the minimum of each count. That leaves out filling caches,
// and the work of other goroutines.
func (f *fixture) leastWork(body string) work {
	least := work{math.MaxUint64, math.MaxUint64, math.MaxUint64}
	handler := f.server.Handlers()["POST /db/execute"]
	for range 30 {
		r := httptest.NewRequest(http.MethodPost, "/db/execute?db=shop", strings.NewReader(body))
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("Authorization", "Bearer "+f.token)
		w := httptest.NewRecorder()
		before := f.workSoFar()
		handler.ServeHTTP(w, r)
		after := f.workSoFar()

		if answer := w.Body.String(); !strings.Contains(answer, `"rows_affected":1`) || strings.Contains(answer, "error") {
			f.t.Fatalf("got %v, want one affected row and no error", answer)
		}

		least.bytes = min(least.bytes, after.bytes-before.bytes)
		least.steps = min(least.steps, after.steps-before.steps)
		least.entries = min(least.entries, after.entries-before.entries)
	}
	return least
}

// The work is that of the request, its commit and applying it. The race stage omits this test, because a
// sync.Pool drops items at random there.
func TestWorkOfInsert(t *testing.T) {
	const insert = `["INSERT INTO item (k, v) VALUES ($1, $2)", "key", "value"]`
	for _, c := range []struct {
		dialect string
		rows    int
		most    work
	}{
		{"auto", 1, work{bytes: 11_500, steps: 25, entries: 1}}, // each request looks up the dialect
		{"auto", 100, work{bytes: 320_000, steps: 1500, entries: 10}},
		{"postgresql", 1, work{bytes: 85_000, steps: 400, entries: 1}}, // each request translates its statements
	} {
		f := newFixture(t)
		key := "INTEGER"
		if c.dialect == "postgresql" {
			makePostgreSQL(t, f.store)
			key = "serial"
		}

		f.post("/db/execute", `["CREATE TABLE item (id `+key+` PRIMARY KEY, k text, v text)"]`)
		got := f.leastWork("[" + strings.Repeat(insert+",", c.rows-1) + insert + "]")
		if got.bytes > c.most.bytes || got.steps > c.most.steps || got.entries > c.most.entries {
			t.Errorf("%d rows in the dialect %s cost %+v, want at most %+v", c.rows, c.dialect, got, c.most)
		}
	}
}
