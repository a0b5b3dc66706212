package sql

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"trivet/pgwire"
)

// newAutoFixture adds a table of each dialect to the auto database shop, and logs Ann in from Tokyo.
func newAutoFixture(t *testing.T) *consoleFixture {
	c := newConsoleFixture(t)
	c.store.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: c.store}).Translate)
	ann := c.as("ann")
	address, _ := url.Parse(c.url)
	ann.client.Jar.SetCookies(address, []*http.Cookie{{Name: "trivet-zone", Value: "Asia/Tokyo"}})

	ann.has(ann.post("/sql/shop", http.StatusOK, "_dialect", "auto", "commit", "1", "expected", "4", "sql", `
		CREATE TABLE typed (id serial PRIMARY KEY, name text, total numeric(10, 2), ok boolean, day date, at timestamptz);
		CREATE TABLE loose (id INTEGER PRIMARY KEY, name TEXT, total REAL, ok BOOLEAN, day DATE, at DATETIME);
		INSERT INTO typed VALUES (1, 'Pat', 9.5, true, '2025-03-01', '2025-03-01 10:00:00'), (2, '007', 1500, false, '2026-03-01', NULL);
		INSERT INTO loose SELECT * FROM typed`), `class="notice ok"`)
	return ann
}

func TestAutoDialectFiltersAndBinds(t *testing.T) {
	ann := newAutoFixture(t)
	for _, table := range []string{"typed", "loose"} {
		for _, name := range []string{"auto", "sqlite"} {
			all := "SELECT *, total * 1 AS computed FROM " + table
			ask := func(status int, sql string, pairs ...string) string {
				return ann.get("/sql/shop", status, append(pairs, "_dialect", name, "sql", sql)...)
			}

			for _, c := range [][3]string{
				{"", "_has.total", "< 100"}, {"", "_has.computed", "< 100"}, {"", "_has.id", "< 1.5"}, {"", "_has.name", "pa"},
				{"", "_has.day", "<= 2025"}, {"", "_has.day", "2025-03"}, {"", "_has.at", "= 2025-03-01 10"}, {"", "_has.at", "01 10"},
				{"", "_is.total", "9.5"}, {" WHERE total * 1 < :p", "p", "100.0"}, {" WHERE lower(name) <> :p", "p", "007"},
				{" WHERE day < :p", "p", "2026-01-01"}, {" ORDER BY id LIMIT :p", "p", "1"}, {" WHERE id = :p", "p", "1"},
			} {
				rows := ask(http.StatusOK, all+c[0], c[1], c[2], "_format", "csv")
				if !strings.Contains(rows, "Pat") || strings.Contains(rows, "007") {
					t.Errorf("%s in %s, %q: got %.300s, want only Pat", table, name, c, rows)
				}
			}

			ann.has(ask(http.StatusBadRequest, all, "_has.total", "> 1,000.00"), "is no number")
			ann.has(ask(http.StatusBadRequest, all, "_has.computed", "> 1,000.00"), "is no number")
			ann.has(ask(http.StatusBadRequest, all, "_has.day", "> 01.02.2026"), "is no date")
			ann.has(ask(http.StatusOK, all, "_view", "plan"), "SCAN")
			ann.has(ask(http.StatusOK, "PRAGMA table_info("+table+")"), "dflt_value")
		}
	}
}

func TestFilterFindsTextAmongNumbers(t *testing.T) {
	ann := newAutoFixture(t)
	ann.has(ann.get("/sql/shop", http.StatusOK, "sql", "SELECT 1 AS room UNION ALL SELECT '12a'", "_has.room", "= 12a", "_format", "csv"), "12a")
}

var matchField = regexp.MustCompile(`name="match" value="([^"]*)"`)

func TestAutoDialectEditsRows(t *testing.T) {
	ann := newAutoFixture(t)
	for table, stored := range map[string]string{"typed": "2025-04-01 03:00:00", "loose": "2025-04-01 12:00:00"} {
		all := "SELECT * FROM " + table
		for column, value := range map[string]string{"name": "12", "total": "2.25", "ok": "0", "day": "2025-04-01", "at": "2025-04-01 12:00:00"} {
			page := ann.get("/sql/shop", http.StatusOK, "sql", all, "_dialect", "auto", "_zone", "Asia/Tokyo", "_write", "1", "_edit", "id=1/"+column)
			ann.post("/sql/shop/row?_dialect=auto&_zone=Asia/Tokyo", http.StatusOK, "table", table,
				"match", matchField.FindStringSubmatch(page)[1], "column", column, "value", value)
		}
		ann.has(ann.rows(all), "1,12,2.25,0,2025-04-01,"+stored)
	}
}

func TestOnlyTheUserChangesDialectAndZone(t *testing.T) {
	ann := newAutoFixture(t)
	const tokyo = "&_zone=Asia%2FTokyo"
	for from, next := range map[string]string{
		"shop":                        "shop?_dialect=auto" + tokyo,
		"shop?sql=SELECT+1":           "shop?_dialect=auto" + tokyo,
		"shop?sql=SELECT+1&_zone=UTC": "shop?_dialect=auto&_zone=UTC",
		"mail.postgresql":             "mail?_dialect=postgresql" + tokyo,
		"mail?sql=SELECT+1":           "mail?_dialect=mail" + tokyo,

		"mail?sql=SELECT+1&_dialect=sqlite":            "mail?_dialect=sqlite" + tokyo,
		"mail?sql=SELECT+1&_dialect=sqlite&_saved=Old": "mail?_dialect=mail" + tokyo,
	} {
		_, page := ann.read(ann.client.Get(ann.url + "/sql/" + from))
		ann.has(page, `data-empty="/sql/`+next+`"`)
	}

	ann.console.queries["mail.postgresql"] = []NamedQuery{{Name: "One", SQL: "VALUES(1)"}}
	ann.has(ann.get("/sql/mail", http.StatusOK), `?_dialect=mail`+tokyo+"&sql=VALUES")
	ann.has(ann.get("/sql/shop", http.StatusBadRequest, "_dialect", "auto", "sql", "SET timezone = 'CET'"), "beside Run")
	ann.has(ann.get("/sql/shop", http.StatusBadRequest, "_zone", "Moon"), "unknown time zone")
}

func TestConsoleOffersToConvert(t *testing.T) {
	c := newConsoleFixture(t)
	c.has(c.as("ann").get("/sql/shop", http.StatusOK), "An administrator can convert it.")
	c.lacks(c.as("bob").get("/sql/shop", http.StatusOK), "guesses")
	c.has(c.asAdministrator().get("/sql/shop", http.StatusOK), `href="/admin/databases/shop"`)
}
