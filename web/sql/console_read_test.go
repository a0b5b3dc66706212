package sql

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/pgsql/namespace"
	"trivet/storage/storagetest"
)

// csv returns the lines of a result, separated by spaces.
func (c *consoleFixture) csv(sql string, options ...string) string {
	c.t.Helper()
	body := c.get("/sql/shop", http.StatusOK, append(options, "sql", sql, "_format", "csv")...)
	return strings.Join(strings.Fields(body), " ")
}

func TestHeadersNameTheirOwnColumn(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		const twice = "SELECT id AS n, 3 - id AS n FROM customer"
		ann.has(ann.get("/sql/shop", http.StatusOK, "sql", twice, "_facet", "n:2"), "_sort=n%3A2", `name="_has.n:2"`, "_is.n%3A2=1")
		for want, options := range map[string][]string{
			"n,n 2,1 1,2": {"_sort", "n:2"}, "n,n 1,2 2,1": {"_sort", "n"}, "n,n 1,2": {"_has.n:2", "> 1"}, "n,n 2,1": {"_is.n:2", "1"},
		} {
			if got := ann.csv(twice, options...); got != want {
				ann.t.Errorf("%v: %s, want %s", options, got, want)
			}
		}

		page := ann.get("/sql/shop", http.StatusOK, "sql", "SELECT 'n' || id FROM orders ORDER BY id DESC", "_page", "1")
		ann.has(page, "<tbody><tr><td>n100<")
	})
}

func TestFiltersOfTimes(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec(`CREATE TABLE t (id integer, at timestamptz); INSERT INTO t VALUES (1, '2026-06-25T15:30:00'),
			(2, '2026-06-26 00:00:00'), (3, '2026-06-26 23:59:59.5'), (4, '2026-07-01 00:00:00')`)
		for test, want := range map[string]string{
			"<= 2026-06-26": "123", "= 2026-06-26": "23", "> 2026-06-26": "4", "!= 2026-06-26": "14", "< 2026-06-26": "1",
			"<> 2026-06-26": "14",
			">= 2026-06-26": "234", "= 2026-06": "123", "<= 2026": "1234", "2026-06-25T15": "1", "= 2026-06-25 15": "1",
			"= 2026-06-26T23:59:59": "3", "<= 9999-12-31": "1234",
		} {
			got := ""
			for _, id := range regexp.MustCompile(` (\d),`).FindAllStringSubmatch(ann.csv("SELECT * FROM t", "_has.at", test), -1) {
				got += id[1]
			}
			if got != want {
				ann.t.Errorf("%s finds %s, want %s", test, got, want)
			}
		}
	})
}

func TestFiltersCompareTextExactly(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec("CREATE TABLE t (v text); INSERT INTO t VALUES ('2026-06'), ('2026-06-26'), ('2026-06-26-b')")
		for test, want := range map[string]string{
			"= 2026-06-26": "v 2026-06-26", "= 2026-06": "v 2026-06", "> 2026-06-26": "v 2026-06-26-b",
			"!= 2026-06-26": "v 2026-06 2026-06-26-b", "<> 2026-06-26": "v 2026-06 2026-06-26-b", "<= 2026-06": "v 2026-06",
		} {
			if got := ann.csv("SELECT * FROM t", "_has.v", test); got != want {
				ann.t.Errorf("%s finds %s, want %s", test, got, want)
			}
		}
	})
}

func TestForeignKeysInBothDirections(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec(`CREATE TABLE shelf (room integer, n integer, code text UNIQUE, PRIMARY KEY (n, room));
			CREATE TABLE box (id integer PRIMARY KEY, a integer, b integer, shelf text REFERENCES shelf (code),
				FOREIGN KEY (a, b) REFERENCES shelf);
			INSERT INTO shelf VALUES (1, 2, 'x'), (2, 2, 'y'); INSERT INTO box VALUES (1, 2, 1, 'x'), (2, 2, 2, 'x')`)
		shelf := query{Database: "shop", SQL: "SELECT * FROM shelf WHERE n = :value AND room = :value2",
			Params: map[string]string{"value": "2", "value2": "1"}}.url()
		ann.has(ann.get("/sql/shop", http.StatusOK, "sql", "SELECT * FROM box WHERE shelf = 'x'"), shelf)
		_, body := ann.read(ann.client.Get(ann.url + shelf))
		ann.has(body, `box.a, b</a> <span class="count">1<`, `box.shelf</a> <span class="count">2<`)
	})
}

func TestErrorsAreMarked(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		for sql, want := range map[string]string{
			"SELECT 'é😀',\r\n  nme FROM customer":                    `data-error="16"`,
			"SELECT 1\nFROM nowhere":                                 "line 2, column 6",
			"DELETE FROM orders;\nUPDATE customer SET name = nme":    "<mark>nme</mark>",
			"DELETE FROM orders; INSERT INTO customer VALUES (1,'')": "<mark>INSERT</mark>",
		} {
			ann.dryRun(sql).Says(want)
		}
	})
}

func TestPlanOfAChangeChangesNothing(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.has(ann.post("/sql/shop", http.StatusOK, "sql", "DELETE FROM orders WHERE id = 1", "_view", "plan"), "SEARCH orders")
		for _, sql := range []string{"WITH x AS (DELETE FROM orders RETURNING id) SELECT * FROM x",
			"INSERT INTO orders VALUES (0, 1, ''); DELETE FROM orders", "DROP TABLE orders"} {
			ann.post("/sql/shop", 0, "sql", sql, "_view", "plan")
		}
		ann.expect("SELECT count(*) FROM orders", "200")
	})
}

func TestVocabularyAndConnection(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, postgreSQL bool) {
		dialect, function := "SQLite", `"strftime"`
		if postgreSQL {
			dialect, function = "PostgreSQL", `"date_trunc"`
		}

		ann.has(ann.get("/sql/shop/names", http.StatusOK), `"customer":["id","name"]`, `"from_address"`, `"coalesce"`, function)
		ann.as("eve").get("/sql/shop/names", http.StatusNotFound)
		page := ann.get("/sql/shop", http.StatusOK)
		ann.has(page, ">"+dialect, "postgresql://ann%40example.org@db.example.org:6543/shop?sslmode=require")
		ann.lacks(page, "trivet listen sql")
	})
}

func TestConnectionToMailHasTheConsolesDialect(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	makePostgreSQL(t, ann.store) // also sets the translator

	ann.has(ann.get("/sql/mail", http.StatusOK), ":6543/mail?sslmode")
	ann.has(ann.get("/sql/mail", http.StatusOK, "_dialect", "postgresql"), ":6543/mail.postgresql?")
	ann.has(ann.get("/sql/mail", http.StatusOK, "_dialect", "sqlite"), ":6543/mail?options=-cmail.dialect%3Dsqlite")
}

func TestTablesOfAnotherSchema(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	makePostgreSQL(t, ann.store)
	ann.exec("CREATE SCHEMA app; CREATE TABLE app.note (line text)")
	ann.has(ann.get("/sql/shop/names", http.StatusOK), `"app":{"note":["line"]}`)
	ann.exec(`CREATE TABLE item (id int PRIMARY KEY, name text); INSERT INTO item VALUES (1, 'common');
		CREATE TABLE app.item (id int PRIMARY KEY, name text, up int REFERENCES app.item);
		INSERT INTO app.item VALUES (1, 'special', 1); CREATE VIEW app.names AS SELECT name FROM app.item`)
	const all = "SELECT * FROM app.item"
	page := ann.get("/sql/shop", http.StatusOK, "sql", all)
	ann.has(page, ">app.item</a>", ">item</a>", ">app.names</a>", "→ app.item", "special")
	ann.lacks(page, "trivet:app", "trivet%3Aapp")
	ann.post("/sql/shop/row", http.StatusOK, "table", namespace.Join("app", "item"),
		"match", ann.match(all, "id=1/name"), "column", "name", "value", "edited")
	ann.has(ann.get("/sql/shop", http.StatusOK, "sql", all), "edited")
	ann.has(ann.get("/sql/shop", http.StatusOK, "_table", "item"), "common")
}

func TestMailInBothDialects(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	makePostgreSQL(t, ann.store)
	f := &storagetest.Fixture{Store: ann.store, T: t, Clock: storagetest.NewClock()}
	account, err := f.AccountByAddress(t.Context(), "ann@example.org")
	f.Must(err)
	f.MustDeliver([]byte("From: bob@example.org\r\nSubject: Invoice\r\n\r\ntext\r\n"), account)

	const months = "SELECT date_trunc('month', received + interval '1 month'), size FROM message WHERE subject ILIKE 'inv%'"
	ann.has(ann.get("/sql/mail", http.StatusOK, "sql", months, "_sort", "size"),
		"2026-12-01T00:00:00+00:00", `"mail" selected`, "/mail/b/", "from_address")
	ann.has(ann.as("bob").get("/sql/mail", http.StatusOK, "sql", months), "No rows")
	ann.has(ann.get("/sql/mail", http.StatusBadRequest, "sql", months+" AND sen", "_dialect", "postgresql"), "<mark>sen</mark>")
	const like = "SELECT 'n=' || count(*) FROM message WHERE subject LIKE 'inv%'"
	ann.has(ann.get("/sql/mail", http.StatusOK, "sql", like), "n=1")
	ann.has(ann.get("/sql/mail", http.StatusOK, "sql", like, "_dialect", "postgresql"), "n=0")
	ann.post("/sql/mail/saved?_view=chart&_dialect=postgresql", http.StatusOK, "name", "Months", "sql", months)
	ann.has(ann.get("/sql/mail/dashboard", http.StatusOK), ">Dec</th>", ">2026</figcaption>")
	ann.has(ann.get("/sql/mail/names", http.StatusOK, "_dialect", "postgresql"), "date_trunc")
}

func TestFirstLoadOfTheConsoleIsSmall(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	var zipped bytes.Buffer
	paths := []string{"/sql/shop?_table=item&_write=1"}
	for i := 0; i < len(paths); i++ {
		_, body := ann.read(ann.client.Get(ann.url + paths[i]))
		w := gzip.NewWriter(&zipped)
		w.Write([]byte(body))
		w.Close()

		for _, path := range regexp.MustCompile(`/assets/[\w.-]+`).FindAllString(body, -1) {
			if !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}

	t.Logf("%d bytes in %d files", zipped.Len(), len(paths))
	if zipped.Len() > 60_000 {
		t.Error("the first load exceeds 60 kB")
	}
}
