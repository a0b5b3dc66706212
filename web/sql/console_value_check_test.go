package sql

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// inEachDialect runs a test on a table of invoices, in a database of each dialect.
func inEachDialect(t *testing.T, test func(ann *consoleFixture, name, path string)) {
	for _, name := range []string{"sqlite", "auto", "postgresql"} {
		t.Run(name, func(t *testing.T) {
			ann := newAutoFixture(t)
			if _, err := ann.store.CreateDatabaseIn(t.Context(), name, "books", "ann@example.org", 0); err != nil {
				t.Fatal(err)
			}
			ann.has(ann.post("/sql/books", http.StatusOK, "_dialect", name, "commit", "1", "expected", "2", "sql", `
				CREATE TABLE IF NOT EXISTS inv (id integer PRIMARY KEY, due date, n numeric(10, 2), note text);
				INSERT INTO inv VALUES (1, '2026-01-07', 5, 'first'), (2, '2026-08-01', 2000, 'second')`), `class="notice ok"`)
			test(ann, name, "/sql/books")
		})
	}
}

func TestPagesRefuseMisreadValues(t *testing.T) {
	inEachDialect(t, func(ann *consoleFixture, name, path string) {
		for text, column := range map[string]string{"01.07.2026": "due", "1/7/2026": "due", "1,000": "n", "5,50": "n", "$5": "n"} {
			want, warned := column+" has ", true
			if name == "postgresql" && column == "n" {
				want, warned = "invalid input", false
			}

			const refused = http.StatusBadRequest
			row := path + "/row?_table=inv&_write=1&_dialect=" + name
			ann.has(ann.get(path, refused, "_dialect", name, "_table", "inv", "_has."+column, ">= "+text), want)
			ann.has(ann.get(path, refused, "_dialect", name, "x", text, "sql", "SELECT sum(n) FROM inv i WHERE i."+column+">=:x"), want)
			ann.has(ann.post(path, refused, "_dialect", name, "x", text, "sql", "UPDATE inv SET "+column+"=:x"), want)
			if column == "due" { // TestTypedNumbers has the amounts
				ann.has(ann.post(row, 0, "table", "inv", "match", "id=1", "column", column, "value", text), want)
				ann.has(ann.post(row, 0, "table", "inv", "do", "insert", "value.id", "3", "value."+column, text), want)
			}

			if warned {
				ann.has(ann.post(path, 0, "_dialect", name, "x", text, "sql", "INSERT INTO inv (id, "+column+") VALUES (3, :x)"), "may be misread")
			}
			if page := ann.get(path, http.StatusOK, "_dialect", name, "x", text, "sql", "SELECT * FROM inv WHERE note = :x"); strings.Contains(page, "misread") {
				ann.t.Errorf("%s in a column of text: got a warning, want none", text)
			}
		}
	})
}

func TestPagesJudgeLooseColumnsByTheirValues(t *testing.T) {
	ann := newAutoFixture(t)
	ann.exec("CREATE TABLE copied AS SELECT CAST(2000 AS numeric) AS n, CAST('2026-08-01' AS text) AS due")
	for column, text := range map[string]string{"n": "1,000", "due": "01.07.2026"} {
		ann.has(ann.get("/sql/shop", http.StatusBadRequest, "x", text, "sql", "SELECT * FROM copied WHERE "+column+" > :x"), column+" has ")
	}
}

func TestPagesAcceptClearValues(t *testing.T) {
	inEachDialect(t, func(ann *consoleFixture, name, path string) {
		ann.post(path, http.StatusOK, "_dialect", name, "commit", "1", "expected", "2", "sql", "UPDATE inv SET note = '2026-01-01'")

		clear := map[string]string{"note = :x": "10.0.0.5", "note = replace(:x, ',', '.')": "5,50"}
		if name == "postgresql" {
			clear["due < :x"] = "12/31/2026"
			clear["due = to_date(:x, 'DD.MM.YYYY')"] = "01.07.2026"
		}
		for condition, text := range clear {
			ann.lacks(ann.get(path, http.StatusOK, "_dialect", name, "x", text, "sql", "SELECT * FROM inv WHERE "+condition), "may be misread")
		}
	})
}

func TestDownloadOfMisreadValues(t *testing.T) {
	inEachDialect(t, func(ann *consoleFixture, name, path string) {
		for _, query := range []string{"_table=inv&_has.due=%3E01.07.2026", "x=01.07.2026&sql=" + url.QueryEscape("SELECT * FROM inv WHERE due > :x")} {
			response, rows := ann.read(ann.client.Get(ann.url + path + "?_format=csv&_dialect=" + name + "&" + query))
			if name != "postgresql" { // the comparison of texts would always be wrong
				ann.has(rows, "does not read 01.07.2026 as a date")
				continue
			}

			ann.has(rows, ",second")
			ann.has(response.Header.Get("Trivet-Warning"), "01.07.2026")
		}
	})
}

func TestPreviewShowsReturnedRows(t *testing.T) {
	inEachDialect(t, func(ann *consoleFixture, name, path string) {
		ann.has(ann.post(path, http.StatusOK, "_dialect", name, "sql", "UPDATE inv SET n = 1 RETURNING upper(note)"), "FIRST", "SECOND")

		page := ann.post("/sql/shop", http.StatusOK, "sql", "UPDATE item SET price = 1 RETURNING upper(name)")
		ann.has(page, "Rows returned: 250.", `name="expected" value="250"`)
		if got := strings.Count(page, "<bdi>THING"); got != PageRows {
			ann.t.Errorf("got %d rows, want %d", got, PageRows)
		}
	})
}

func TestCommittedDefinitionShowsNoError(t *testing.T) {
	inEachDialect(t, func(ann *consoleFixture, name, path string) {
		for _, sql := range []string{"CREATE TABLE fresh (a int)", "DROP TABLE fresh"} {
			page := ann.post(path, http.StatusOK, "_dialect", name, "sql", sql, "commit", "1", "expected", "0")
			ann.has(page, "Committed")
			ann.lacks(page, `id="problem"`)
		}
	})
}
