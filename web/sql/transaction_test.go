package sql

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"trivet/pgwire"
)

// list posts the statements of script with further fields, and returns the status and the answer.
func (f *fixture) list(fields map[string]any, script string) (int, string) {
	f.t.Helper()
	var statements []statement
	for sql := range strings.SplitSeq(script, ";") {
		statements = append(statements, statement{SQL: sql})
	}
	fields["statements"] = statements

	body, err := json.Marshal(fields)
	if err != nil {
		f.t.Fatal(err)
	}
	return f.post("/api/v1/sql", string(body))
}

func TestRequestIsOneTransaction(t *testing.T) {
	const (
		credit    = "UPDATE account SET balance = balance + 20 WHERE id = 2"
		badDebit  = "UPDATE account SET balance = balance - 20 WHERE id = 1"
		unchanged = "[[10],[0]]"
		credited  = "[[10],[20]]"
	)

	f := newFixture(t)
	f.store.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: f.store}).Translate)
	for _, dialect := range []string{"postgresql", "sqlite", "auto"} {
		if _, err := f.store.CreateDatabaseIn(t.Context(), dialect, dialect, "ann@example.org", 0); err != nil {
			t.Fatal(err)
		}

		for _, c := range []struct {
			script           string
			transaction      any
			status           int
			answer, balances string
		}{
			{badDebit + ";" + credit, nil, http.StatusConflict, "23514", unchanged},
			{credit + ";" + badDebit, nil, http.StatusConflict, "23514", unchanged},
			{credit + ";" + badDebit, false, http.StatusOK, "23514", credited},
			{credit + "; SELECT balance FROM account WHERE id = 2", nil, http.StatusOK, "[[20]]", credited},
			{"BEGIN;" + credit + "; COMMIT;" + badDebit, nil, http.StatusOK, "23514", credited},
			{"BEGIN;" + credit + "; ROLLBACK", nil, http.StatusOK, "results", unchanged},
			{credit + "; COMMIT;" + badDebit, nil, http.StatusBadRequest, "25001", unchanged},
			{credit + "; VACUUM", false, http.StatusOK, "results", credited},
			{"VACUUM", nil, http.StatusOK, "results", unchanged},
			{"SELECT 1; SELECT 2", nil, http.StatusOK, "[[2]]", unchanged},
			{"SELECT 1; SELECT nonsense FROM account", nil, http.StatusBadRequest, "nonsense", unchanged},
			{"SELECT 1; WITH n AS (SELECT 1) " + credit, nil, http.StatusOK, `"rows_affected":1`, credited},
		} {
			in := map[string]any{"database": dialect}
			f.list(in, `DROP TABLE IF EXISTS account;
				CREATE TABLE account (id integer PRIMARY KEY, balance integer CHECK (balance >= 0));
				INSERT INTO account VALUES (1, 10), (2, 0)`)

			status, answer := f.list(map[string]any{"database": dialect, "transaction": c.transaction}, c.script)
			if status != c.status || !strings.Contains(answer, c.answer) {
				t.Errorf("%s: %s: got %d %s, want %d with %s", dialect, c.script, status, answer, c.status, c.answer)
			}
			if _, got := f.list(in, "SELECT balance FROM account ORDER BY id"); !strings.Contains(got, c.balances) {
				t.Errorf("%s: after %s: got %s, want %s", dialect, c.script, got, c.balances)
			}
		}
	}
}

func TestVacuumInARequestNamesTheWayOut(t *testing.T) {
	f := newFixture(t)
	if _, err := f.store.CreateDatabaseIn(t.Context(), "sqlite", "lite", "ann@example.org", 0); err != nil {
		t.Fatal(err)
	}

	const want = `\"transaction\": false`
	status, answer := f.list(map[string]any{"database": "lite"}, "CREATE TABLE t (n); VACUUM")
	if status != http.StatusBadRequest || !strings.Contains(answer, want) {
		t.Errorf("got %d %s, want 400 with %s", status, answer, want)
	}
}

func TestRequestOnMailFailsAsAWhole(t *testing.T) {
	f := newFixture(t)
	f.store.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: f.store}).Translate)
	for _, dialect := range []string{"", "postgresql", "sqlite"} {
		for script, want := range map[string]int{
			"SELECT count(*) FROM message; SELECT count(*) FROM my_email": http.StatusOK,
			"SELECT count(*) FROM message; SELECT nonsense FROM message":  http.StatusBadRequest,
		} {
			if status, answer := f.list(map[string]any{"database": "mail", "dialect": dialect}, script); status != want {
				t.Errorf("%q: %s: got %d %s, want %d", dialect, script, status, answer, want)
			}
		}
	}
}
