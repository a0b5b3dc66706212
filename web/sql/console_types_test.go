package sql

import (
	"net/http"
	"testing"
)

// sales has a computed number, and texts that look like numbers.
const sales = `WITH sale (customer, code, total) AS (VALUES ('Ann', '007', 40.75), ('Bob', '7', 12.5), ('Cy', '1.10', 40.5),
	('Dee', NULL, 3.0)) `

func TestFiltersTakeTheTypeOfTheirColumn(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		const sql = sales + "SELECT code, CAST(sum(total) * 4 AS integer) + 0 AS n FROM sale GROUP BY 1 ORDER BY 2"
		for _, test := range []struct{ key, value, want string }{
			{"_has.n", "> 162.50", "007,163"},
			{"_has.n", "< 40.00", ",12"},
			{"_has.n", "= 050", "7,50"},
			{"_has.n", "= +5e1", "7,50"},
			{"_has.code", "= 007", "007,163"},
			{"_has.code", "= 7", "7,50"},
			{"_has.code", "= 1.10", "1.10,162"},
			{"_is.code", "NULL", ",12"},
			{"_notnull", "code", "7,50 1.10,162 007,163"},
		} {
			if got, want := ann.csv(sql, test.key, test.value), "code,n "+test.want; got != want {
				ann.t.Errorf("%s %s: got %s, want %s", test.key, test.value, got, want)
			}
		}
	})
}

func TestParametersTakeTheTypeOfTheOtherOperand(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	for _, test := range []struct{ rest, value, want string }{
		{"GROUP BY 1 HAVING sum(total) > :x", "40.50", "Ann"},
		{"GROUP BY 1 HAVING :x < sum(total) ORDER BY 1", "40.50", "Ann"},
		{"WHERE total>:x", "40.50", "Ann"},
		{"WHERE total * 2 BETWEEN :x AND :x", "25.00", "Bob"},
		{"WHERE round(total, 2) NOT IN (3, :x, 40.75)", "12.50", "Cy"},
		{"WHERE CASE WHEN total > 20 THEN total END = :x", "40.50", "Cy"},
		{"WHERE total < :x + 1", "2.50", "Dee"},
		{"WHERE code = :x", "007", "Ann"},
		{"WHERE code = :x", "1.10", "Cy"},
		{"WHERE substr(code, 1, 1) = :x", "7", "Bob"},
		{"WHERE code LIKE :x || '%'", "00", "Ann"},
		{"LIMIT :x", "1", "Ann"},
	} {
		if got := ann.csv(sales+"SELECT customer FROM sale "+test.rest, "x", test.value); got != "customer "+test.want {
			t.Errorf("%s with %s: got %s, want %s", test.rest, test.value, got, test.want)
		}
	}

	if got, want := ann.csv("SELECT 1+1>:x", "x", "1.50"), "1+1>:x 1"; got != want {
		t.Errorf("a column without a name: got %s, want %s", got, want)
	}

	const update = "UPDATE item SET name = :x, picture = :x WHERE price * 1 = :x"
	ann.post("/sql/shop", http.StatusOK, "sql", update, "x", "1.50", "commit", "1", "expected", "1")
	if got, want := ann.csv("SELECT name FROM item WHERE id = 3"), "name 1.50"; got != want {
		t.Errorf("after an assignment: got %s, want %s", got, want)
	}
}

func TestParametersKeepNamesAndIndexes(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	ann.exec("CREATE TABLE span (start real UNIQUE, end real, offset real); INSERT INTO span VALUES (2.5, 9, 9)")

	for _, condition := range []string{"end > :x", "end - start > :x", "offset * 2 > :x", "start IN (1, 2.5) = :x"} {
		if got := ann.csv("SELECT start FROM span WHERE "+condition, "x", "1"); got != "start 2.5" {
			t.Errorf("%s: got %s, want the row", condition, got)
		}
	}

	plan := ann.get("/sql/shop", http.StatusOK, "sql", "SELECT * FROM span WHERE start = :x", "x", "2.50", "_view", "plan")
	ann.has(plan, "SEARCH span")
}

func TestOnlyTheUserChangesTheDialect(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	makePostgreSQL(t, ann.store)
	const selected = `"mail" selected`

	ann.has(ann.get("/sql/mail", http.StatusOK), selected)
	ann.has(ann.get("/sql/mail", http.StatusOK, "sql", "SELECT 1"), selected)

	refused := ann.get("/sql/mail", http.StatusBadRequest, "sql", "SELECT 1::text", "_dialect", "sqlite")
	ann.has(refused, `"sqlite" selected`)
	ann.lacks(refused, selected)
}

func TestPreviewsOfDropsScriptsAndParameters(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec("DROP VIEW IF EXISTS over_gone") // SQLite alters no table beside a broken view
		ann.exec("CREATE TABLE memo (n integer, body text); INSERT INTO memo VALUES (1, 'a'), (2, NULL), (3, 'c')")

		dropping := ann.post("/sql/shop", http.StatusOK, "sql", "alter table memo drop column body")
		ann.has(dropping, "Column body of memo is dropped. Values that are lost: 2.")
		ann.lacks(dropping, "0 rows will change")

		ann.has(ann.post("/sql/shop", http.StatusOK, "sql", "SELECT * FROM memo; DELETE FROM memo"), "3 rows will change")
		ann.has(ann.get("/sql/shop", http.StatusOK, "sql", "SELECT * FROM memo WHERE n > :n LIMIT :m"), "Fill in the parameters")
		ann.has(ann.post("/sql/shop", http.StatusOK, "sql", "DELETE FROM memo WHERE n > :n"), "Fill in the parameters")
	})
}
