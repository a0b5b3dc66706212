package sql

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"trivet/internal/storage/question"
	"trivet/storage"
)

const (
	slipTables = `CREATE TABLE customer (id int PRIMARY KEY, name text, "Town" text);
		CREATE TABLE orders (id int PRIMARY KEY, customer_id int, total numeric, placed date);
		INSERT INTO customer VALUES (1, 'Ann'), (2, 'Bob');
		INSERT INTO orders VALUES (1, 1, 20), (2, 1, 100), (3, 2, 30)`
	openJoinSQL = "SELECT sum(total) FROM orders JOIN customer"
	joinProblem = "join of customer has no ON or USING"
)

// newSlipFixture makes shop a postgresql database with slipTables, and logs Ann in.
func newSlipFixture(t *testing.T) *consoleFixture {
	c := newConsoleFixture(t)
	makePostgreSQL(t, c.store)
	ann := c.as("ann")
	ann.has(ann.post("/sql/shop", http.StatusOK, "commit", "1", "expected", "5", "sql", slipTables), `class="notice ok"`)
	return ann
}

func TestConsoleRefusesAJoinWithoutCondition(t *testing.T) {
	ann := newSlipFixture(t)
	ann.has(ann.get("/sql/shop", http.StatusBadRequest, "sql", openJoinSQL+" WHERE :n > 0", "n", "1"),
		joinProblem, "<mark>JOIN</mark>", "CROSS JOIN")

	for _, format := range []string{"csv", "ndjson", "json", "xlsx", "md"} {
		response, body := ann.read(ann.client.Get(ann.url + query{Database: "shop", SQL: openJoinSQL, Format: format}.url()))
		if response.StatusCode != http.StatusBadRequest || !strings.Contains(body, joinProblem) {
			t.Errorf("%s: got %d with %.200s, want the error of the join", format, response.StatusCode, body)
		}
	}

	for _, write := range []string{
		"UPDATE orders SET total = 0; DELETE FROM orders WHERE id IN (SELECT o.id FROM orders o JOIN customer WHERE name = 'Bob')",
		"CREATE VIEW sale AS " + openJoinSQL,
	} {
		ann.has(ann.post("/sql/shop", http.StatusBadRequest, "sql", write, "commit", "1", "expected", "6"), joinProblem, "CROSS JOIN")
	}
	ann.has(ann.get("/sql/shop", http.StatusOK, "sql", "SELECT sum(total) FROM orders"), ">150<")
}

func TestScheduleRefusesASlipAndWarnsOfADate(t *testing.T) {
	ann := newSlipFixture(t)
	session, err := ann.store.OpenSQL(t.Context(), storage.SQLUser{Operator: true}, "shop", "")
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()

	var saved storage.TeamQuery
	saved.SQL = openJoinSQL
	report := &question.WarnedSink{SQLSink: &storage.SQLRows{}}
	if err := RunSaved(t.Context(), session, saved, report); err == nil || !strings.Contains(err.Error(), joinProblem) {
		t.Errorf("got %v, want the error of the join", err)
	}

	saved.SQL = "SELECT id FROM orders WHERE placed > '01.11.2026'"
	if err := RunSaved(t.Context(), session, saved, report); err != nil || !strings.Contains(report.Warning, "11 January") {
		t.Errorf("got %v with the warning %q, want that of the date", err, report.Warning)
	}
}

func TestAPIRefusesASlip(t *testing.T) {
	f := newFixture(t)
	makePostgreSQL(t, f.store)
	for _, step := range []struct{ path, body, want string }{
		{"/api/v1/sql", `{"sql": "SELECT 7 FROM (SELECT 1) a JOIN (SELECT 2) customer"}`, joinProblem},
		{"/db/query", `["SELECT 7 FROM (SELECT 1) a JOIN (SELECT 2) customer"]`, joinProblem},
		{"/api/v1/sql", `{"sql": "SELECT 7", "args": [1]}`, "1 values were sent"},
	} {
		if _, got := f.post(step.path, step.body); !strings.Contains(got, step.want) || strings.Contains(got, "[[7]]") {
			t.Errorf("%s: got %s, want only the error %q", step.body, got, step.want)
		}
	}
}

func TestConsoleWarnsOfDatesWithTheDayFirst(t *testing.T) {
	ann := newSlipFixture(t)
	for condition, warns := range map[string]bool{
		"placed > '01.11.2026'": true, "placed BETWEEN '2026-01-01' AND '1/11/26'": true, "placed > '2026-11-01'": false,
		"name = '01.11.2026'": false, "placed > to_date('01.11.2026', 'DD.MM.YYYY')": false, "placed > '11/30/2026'": false,
		"placed > '01.11.2026 09:30'": true, "inet '10.1.10.5' IS NULL": false, "length('06 12 34 56 78') > 0": false,
	} {
		page := ann.get("/sql/shop", http.StatusOK, "sql", "SELECT 1 FROM orders, customer WHERE "+condition)
		if got := strings.Contains(page, "since the month comes first"); got != warns || warns && !strings.Contains(page, "11 January") {
			t.Errorf("%s: got a warning: %v, want %v", condition, got, warns)
		}
	}
}

var problemNotice = regexp.MustCompile(`(?s)id="problem".*?</div>`)

func TestConsoleErrorsLeadOn(t *testing.T) {
	ann := newSlipFixture(t)
	for name, owner := range map[string]string{"books": "ann@example.org", "secret": "bob@example.org"} {
		if _, err := ann.store.CreateDatabaseIn(t.Context(), "sqlite", name, owner, 0); err != nil {
			t.Fatal(err)
		}
	}
	ann.post("/sql/books", http.StatusOK, "commit", "1", "expected", "0", "sql", "CREATE TABLE invoice (amount, due)")
	ann.as("bob").post("/sql/secret", http.StatusOK, "commit", "1", "expected", "0", "sql", "CREATE TABLE invoice (amount)")

	for _, c := range [][3]string{
		{"shop", "SELECT nmae FROM customer", "Perhaps you meant the column name of customer"},
		{"shop", "SELECT c.town FROM customer c", `write "Town" with the double quotes`},
		{"shop", "UPDATE orders SET totl = :n", "Perhaps you meant the column total"},
		{"shop", "SELECT nmae AS minus FROM customer", "the column name of customer"},
		{"shop", "SELECT 1 FROM customer WHERE name = ‘Ann’", "straight quotes"},
		{"shop", "SELECT name FROM orders", "that is a column of customer; join that table"},
		{"shop", `SELECT 1 FROM customer WHERE name = "Ann"`, "single quotes: 'Ann'"},
		{"shop", "SELECT total * 2 AS twice FROM orders WHERE twice > 1", "repeat its expression"},
		{"shop", "SELECT orders.id FROM orders o", "the alias o"},
		{"shop", "SELECT * FROM customers", "Perhaps you meant the table customer"},
		{"shop", "SELECT * FROM my_email", "mail.my_email"},
		{"shop", "SELECT subjetc FROM mail.my_email", "the column subject"},
		{"shop", "SELECT * FROM invoice", "in the database books; open"},
		{"shop", "SELECT lenght(name) FROM customer", "Perhaps you meant the function length"},
		{"shop", "SELECT cout(*) FROM customer", "Perhaps you meant the function count"},
		{"shop", "SELECT ifnull(name, '') FROM customer", "coalesce"},
		{"shop", "SELECT year(placed) FROM orders", "extract(year"},
		{"shop", "DESCRIBE orders", "information_schema.columns"},
		{"shop", "SHOW TABLES", "information_schema.tables"},
		{"shop", "SELECT TOP 3 * FROM orders", "LIMIT"},
		{"shop", "SELECT `name` FROM customer", "double quotes"},
		{"shop", "SELECT 1 FROM orders WHERE placed > 2026-11-01", "in quotes: '2026-11-01'"},
		{"shop", "SELCT 1", "SELECT for SELCT"},
		{"shop", "SELECT id FORM orders", "FROM for FORM"},
		{"shop", "SELECT id, FROM orders", "omit the comma before FROM"},
		{"shop", "SELECT id FROM orders ORDER id", "write ORDER BY"},
		{"shop", "SELECT sum(total FROM orders", "parenthesis is missing"},
		{"books", "SELECT amuont FROM invoice", "the column amount of invoice"},
		{"books", "SELECT * FROM invoices", "the table invoice"},
		{"books", "SELECT * FROM orders", "in the database shop"},
		{"books", "SELECT * FROM my_email", "mail.my_email"},
		{"books", "SELECT rond(amount) FROM invoice", "the function round"},
		{"books", "SELECT year(due) FROM invoice", "strftime"},
		{"books", "DESCRIBE invoice", "PRAGMA table_info"},
		{"mail", "SELECT subjetc FROM my_email", "the column subject"},
		{"mail", "SELECT * FROM orders", "in the database shop"},
	} {
		problem := html.UnescapeString(problemNotice.FindString(ann.get("/sql/"+c[0], http.StatusBadRequest, "sql", c[1])))
		if !strings.Contains(problem, c[2]) || strings.Contains(problem, "secret") || strings.Contains(problem, "SQL of SQLite") {
			t.Errorf("%s in %s: got %s, want %q", c[1], c[0], problem, c[2])
		}
	}
}
