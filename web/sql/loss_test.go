package sql

import (
	"encoding/json"
	"strings"
	"testing"

	"trivet/storage/database"
)

const (
	club = `CREATE TABLE member (id INTEGER PRIMARY KEY);
		CREATE TABLE payment (member REFERENCES member ON DELETE CASCADE);
		INSERT INTO member VALUES (1); INSERT INTO payment VALUES (1), (1)`
	rebuild = `CREATE TABLE next (id INTEGER PRIMARY KEY, name); INSERT INTO next SELECT id, 'Ann'
		FROM member; DROP TABLE member; ALTER TABLE next RENAME TO member`
)

// script posts statements as a list, and returns the answer.
func (f *fixture) script(path, script string) string {
	f.t.Helper()
	var body any = strings.Split(script, ";")
	if path == "/api/v1/sql" {
		var statements []map[string]string
		for sql := range strings.SplitSeq(script, ";") {
			statements = append(statements, map[string]string{"sql": sql})
		}
		body = map[string]any{"statements": statements}
	}

	raw, err := json.Marshal(body)
	if err != nil {
		f.t.Fatal(err)
	}

	_, answer := f.post(path, string(raw))
	return answer
}

func TestRebuildKeepsRowsOfOtherTables(t *testing.T) {
	const off = "PRAGMA foreign_keys=OFF;"
	f := newFixture(t)
	for _, path := range []string{"/api/v1/sql", "/db/execute", "/db/request"} {
		for _, c := range []struct{ script, answer, payments string }{
			{off + rebuild + "; SELECT name FROM member", "Ann", "[[2]]"},
			{off + "BEGIN;" + rebuild + "; COMMIT; PRAGMA foreign_keys=ON; SELECT name FROM member",
				"Ann", "[[2]]"},
			{off + "DROP TABLE member", "FOREIGN KEY constraint failed", "[[2]]"},
			{"PRAGMA foreign_keys=OFF", "would have no effect", "[[2]]"},
			{"DROP TABLE member", `DROP TABLE \"member\" would cascade: 2 rows`, "[[2]]"},
		} {
			f.script(path, "DROP TABLE IF EXISTS payment; DROP TABLE IF EXISTS member;"+club)
			if got := f.script(path, c.script); !strings.Contains(got, c.answer) {
				t.Errorf("%s %s: %s, want it to contain %v", path, c.script, got, c.answer)
			}
			if got := f.script(path, "SELECT count(*) FROM payment"); !strings.Contains(got, c.payments) {
				t.Errorf("%s after %s: %s, want it to contain %v", path, c.script, got, c.payments)
			}
		}
	}
}

func TestRowsOfAnAnswerCountAsMemory(t *testing.T) {
	f := newFixture(t)
	var others database.Reservation
	for others.Take(1<<20) == nil {
	}
	defer others.Release()

	script := strings.Repeat("SELECT zeroblob(1000000);", 19) + "SELECT 1"
	for _, path := range []string{"/api/v1/sql", "/db/execute", "/db/request"} {
		if got := f.script(path, script); !strings.Contains(got, "need more than 512 MiB") {
			t.Errorf("%s keeps an answer of %d bytes", path, len(got))
		}
	}
}

func TestNothingOfARequestIsDroppedSilently(t *testing.T) {
	const api, insert = "/api/v1/sql", `{"sql": "INSERT INTO t VALUES (1)"}`
	f := newFixture(t)
	f.script(api, "CREATE TABLE t (a UNIQUE)")

	for _, c := range [][3]string{
		{api, `{"statements": [{"sql": "BEGIN"}, ` + insert + `]}`, "ended within a transaction"},
		{"/db/request", `["BEGIN", "INSERT INTO t VALUES (1)"]`, "ended within a transaction"},
		{"/db/request", `["BEGIN", "SELECT 1; INSERT INTO t VALUES (1)", "COMMIT"]`, "more than one"},
		{"/db/request", `["BEGIN", "INSERT OR ROLLBACK INTO t VALUES (1), (1)", "COMMIT"]`,
			"the transaction was rolled back"},
		{api, `{"sql": "SELECT 1"}` + insert, "more follows"},
	} {
		if _, got := f.post(c[0], c[1]); !strings.Contains(got, c[2]) {
			t.Errorf("%s: got %s, want %s", c[1], got, c[2])
		}
	}

	_, got := f.post(api, `{"sql": "SELECT 1 AS id, 2 AS id"}`, "Accept", "application/x-ndjson")
	if got != `{"id":2,"id:1":1}` {
		t.Errorf("two columns with one name: %s, want %q", got, `{"id":2,"id:1":1}`)
	}
}

func TestConsoleWarnsBeforeADropCascades(t *testing.T) {
	f := newConsoleFixture(t)
	if _, err := f.store.CreateDatabaseIn(t.Context(), "sqlite", "club", "ann@example.org", 0); err != nil {
		t.Fatal(err)
	}

	c := f.as("ann")
	page := c.post("/sql/club", 200, "sql", club+"; DROP TABLE member")
	c.has(page, `cascaded: 2 rows deleted in table "payment"`, "Nothing is changed yet")
}
