package sql

import (
	"net/http"
	"regexp"
	"testing"
)

// match opens a cell, and returns what its form identifies the row by.
func (c *consoleFixture) match(sql, place string) string {
	c.t.Helper()
	body := c.get("/sql/shop", http.StatusOK, "sql", sql, "_write", "1", "_edit", place)

	found := regexp.MustCompile(`name="match" value="(.*?)"`).FindStringSubmatch(body)
	if found != nil {
		return found[1]
	}
	return ""
}

func (c *consoleFixture) rows(sql string) string {
	c.t.Helper()
	return c.get("/sql/shop", http.StatusOK, "sql", sql, "_format", "csv")
}

func TestEditCells(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	edit := func(c *consoleFixture, status int, match, column, value, do string) string {
		t.Helper()
		return c.post("/sql/shop/row", status,
			"table", "item", "match", match, "column", column, "value", value, "do", do)
	}

	name := ann.match("SELECT * FROM item", "id=3/name")
	price := ann.match("select * from item", "id=3/price")
	edit(ann.as("bob"), http.StatusBadRequest, name, "name", "read only", "")
	edit(ann.as("eve"), http.StatusNotFound, name, "name", "no grant", "")
	ann.has(edit(ann, http.StatusBadRequest, name, "name", "thing 1", ""), "UNIQUE")
	edit(ann, http.StatusOK, name, "name", "007", "")
	ann.has(edit(ann, http.StatusConflict, name, "name", "lost update", ""), "changed meanwhile")
	ann.has(edit(ann, http.StatusBadRequest, price, "price", "1,5,0", ""), "takes a number")
	edit(ann, http.StatusOK, price, "price", "", "null")
	ann.has(ann.rows("SELECT quote(name), quote(price) FROM item WHERE id = 3"), "'007',NULL")
	ann.has(edit(ann, http.StatusBadRequest, "maker=1", "", "", "delete"), "Several rows")
	edit(ann, http.StatusOK, ann.match("SELECT * FROM item", "id=3/name"), "", "", "delete")
	ann.has(ann.rows("SELECT count(*) FROM item"), "249")

	for _, sql := range []string{
		"SELECT id + 1 AS id, name FROM maker",
		"SELECT * FROM maker WHERE 0 UNION SELECT id, name FROM item",
		"SELECT * FROM maker, item",
	} {
		if ann.match(sql, "id=1/name") != "" {
			t.Errorf("%s can be edited", sql)
		}
	}
}

func TestTableByForm(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	form := []string{"name", "order", "name0", `a "b"`, "type0", "number", "required0", "on",
		"name1", "due", "type1", "date", "name2", "item", "type2", "link:item"}
	ann.has(ann.post("/sql/shop/table", http.StatusOK, append(form, "add", "")...), "name3", "due")
	ann.as("bob").post("/sql/shop/table", http.StatusBadRequest, form...)
	ann.has(ann.post("/sql/shop/table", http.StatusOK, form...), "Add a row", "→ item")
	ann.has(ann.post("/sql/shop/table", http.StatusBadRequest, form...), "already exists")

	for due, status := range map[string]int{"soon": http.StatusBadRequest, "2027-01-31": 200} {
		ann.post("/sql/shop/row", status,
			"table", "order", "do", "insert", `value.a "b"`, "2.5", "value.due", due)
	}
	ann.has(ann.rows(`SELECT * FROM "order"`), "1,2.5,2027-01-31,")
}

func TestSharedQueriesAndDashboard(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	bob := ann.as("bob")
	const save, dashboard = "/sql/shop/saved?_view=chart", "/sql/shop/dashboard"
	for name, sql := range map[string]string{
		"Prices": "SELECT name, price AS net, price * 2 AS gross FROM item LIMIT 3",
		"Broken": "SELECT absent",
		"Writes": "WITH x AS (SELECT 1) DELETE FROM item RETURNING name, price",
	} {
		bob.post(save, 0, "name", name, "sql", sql, "shared", "on")
	}

	bob.post(save, http.StatusOK, "name", "Secret", "sql", "SELECT 1")
	ann.post("/sql/shop", http.StatusOK, "_remove", "Prices") // not hers
	body := ann.get(dashboard, http.StatusOK)
	ann.has(body, "Prices", "bob@example.org", `<li class="series-2">gross`, "no such column")
	ann.lacks(body, "Secret")
	ann.has(ann.rows("SELECT count(*) FROM item"), "250")
	ann.as("eve").get(dashboard, http.StatusNotFound)

	_, err := ann.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "")
	if err != nil {
		t.Fatal(err)
	}
	ann.lacks(ann.get(dashboard, http.StatusOK), "Prices")
}

func TestWholeTable(t *testing.T) {
	for sql, want := range map[string]string{
		"SELECT * FROM item":                                       "item",
		"/* all */ select*from/**/Item -- of them":                 "item",
		`SELECT * FROM "Item" WHERE name = 'union' LIMIT 5`:        "Item",
		"SELECT * FROM item WHERE id IN (SELECT 1 UNION SELECT 2)": "item",
		"SELECT * FROM item WHERE true UNION SELECT * FROM maker":  "",
		"SELECT * FROM item WHERE true GROUP BY maker":             "",
		"SELECT * FROM item, maker":                                "",
		"SELECT * FROM (SELECT 1)":                                 "",
		"SELECT * FROM main.":                                      "",
	} {
		if got := wholeTable(sql); got != want {
			t.Errorf("%s: got %q, want %q", sql, got, want)
		}
	}
}
