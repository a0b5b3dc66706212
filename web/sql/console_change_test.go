package sql

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
	"trivet/web/internal/formtest"
)

// exec runs statements in shop as another client, and returns the last rows.
func (c *consoleFixture) exec(sql string) string {
	c.t.Helper()
	f := &storagetest.Fixture{Store: c.store, T: c.t}
	return storagetest.Lines(f.MustSQL(storage.Account{Admin: true}, "shop", sql))
}

// inDialects runs a test on a shop with two customers and 200 orders.
func inDialects(t *testing.T, test func(ann *consoleFixture, postgreSQL bool)) {
	for name, postgreSQL := range map[string]bool{"sqlite": false, "postgresql": true} {
		t.Run(name, func(t *testing.T) {
			ann := newConsoleFixture(t).as("ann")
			if postgreSQL {
				makePostgreSQL(t, ann.store)
			}

			ann.exec(`CREATE TABLE customer (id integer PRIMARY KEY, name text);
				CREATE TABLE orders (id integer PRIMARY KEY, customer integer REFERENCES customer ON DELETE CASCADE, state text);
				INSERT INTO customer VALUES (1, 'Ann'), (2, 'Carl');
				WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
				INSERT INTO orders SELECT i, 1 + i % 2, 'open' FROM n`)
			test(ann, postgreSQL)
		})
	}
}

func (c *consoleFixture) open(path string, query url.Values) *formtest.Page {
	c.t.Helper()
	return formtest.Open(c.t, c.client, c.url+path+"?"+query.Encode())
}

func (c *consoleFixture) openCell(sql, place string) *formtest.Page {
	c.t.Helper()
	return c.open("/sql/shop", url.Values{"sql": {sql}, "_write": {"1"}, "_edit": {place}})
}

func (c *consoleFixture) dryRun(sql string) *formtest.Page {
	c.t.Helper()
	return c.openCell("", "").Type("sql", sql).Click("Dry run")
}

func (c *consoleFixture) expect(sql, want string) {
	c.t.Helper()
	if got := c.exec(sql); got != want {
		c.t.Errorf("%s: %q, want %q", sql, got, want)
	}
}

// counts returns the row of a preview for "table new updated deleted".
func counts(row string) string {
	table, numbers, _ := strings.Cut(row, " ")
	return ">" + table + "</th><td>" + strings.ReplaceAll(numbers, " ", "</td><td>") + "</td>"
}

func TestEditsNameTheRowThatWasShown(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		const newest = "SELECT * FROM orders ORDER BY id DESC"
		ann.openCell(newest, "").Says(`value="id=101/state"`)
		ann.exec("INSERT INTO orders VALUES (201, 1, 'open')") // moves order 101 to the next page
		ann.openCell(newest, "id=101/state").Type("value", "paid").Click("save-cell")
		ann.expect("SELECT id FROM orders WHERE state = 'paid'", "101")

		form := ann.openCell(newest, "id=150/state")
		ann.exec("UPDATE orders SET state = 'theirs' WHERE id = 150")
		form = form.Type("value", "mine").Click("save-cell").Says(`class="present">theirs`, `value="mine"`)
		ann.expect("SELECT state FROM orders WHERE id = 150", "theirs")
		form.Type("value", "mine").Click("save-cell")
		ann.expect("SELECT state FROM orders WHERE id = 150", "mine")

		form = ann.openCell(newest, "id=150/customer").Says(`<option value="2" label="Carl">`)
		ann.exec("UPDATE orders SET state = 'shipped' WHERE id = 150")
		form.Click("ask").Says("changed meanwhile", "shipped").Click("delete")
		ann.openCell(newest, "id=150/state").Says("changed or deleted meanwhile")

		ann.exec("CREATE TABLE note (line text); INSERT INTO note VALUES ('a'), ('b')")
		place := digest("b") + "/line"
		ann.openCell("SELECT * FROM note", "").Says(place)
		ann.exec("DELETE FROM note WHERE line = 'a'; INSERT INTO note VALUES ('c')")
		ann.openCell("SELECT * FROM note", place).Type("value", "B").Click("save-cell")
		ann.expect("SELECT line FROM note ORDER BY 1", "B\nc")
	})
}

func TestNoChangeGoesUnseen(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		form := ann.openCell("SELECT * FROM orders", "id=1/customer")
		ann.exec("UPDATE orders SET customer = 1 WHERE id = 1")
		form.Type("value", "typo").Click("save-cell").Says(`class="present"`)

		ann.exec(`CREATE TABLE part (id integer PRIMARY KEY, o integer REFERENCES orders ON UPDATE SET NULL,
			ok boolean DEFAULT true); INSERT INTO part VALUES (1, 1, false)`)
		ann.openCell("SELECT * FROM orders", "id=1/id").Type("value", "999").Click("save-cell").Says(counts("part 0 1 0"))
		ann.duplicate("part", http.StatusOK, "value.id", "2", "value.ok", "")
		ann.expect("SELECT id FROM part WHERE ok IS NULL", "2")
		ann.dryRun("ALTER TABLE part ADD c text; UPDATE part SET c = :later").Says(`name="later"`)

		form = ann.openCell("SELECT * FROM part", "id=2/o")
		ann.exec("DELETE FROM part")
		form.Type("value", "77").Click("save-cell").Says("deleted meanwhile", ">77</code>")
	})
}

func TestNewRowTakesNullOverADefault(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec("CREATE TABLE t (id integer PRIMARY KEY, a text DEFAULT 'x', b integer DEFAULT 7, c text NOT NULL DEFAULT 'y')")
		insert := func(status int) string {
			return ann.post("/sql/shop/row?_table=t&_write=1", status, "table", "t", "do", "insert", "value.id", "1", "null.value.a", "1")
		}
		ann.lacks(insert(http.StatusOK), "null.value.c", "null.value.id")
		ann.expect("SELECT b FROM t WHERE a IS NULL", "7")
		ann.has(insert(http.StatusBadRequest), `name="null.value.a" value="1" checked`, `name="null.value.b" value="1">`)
	})
}

func TestDownloadNamesTheValueThatWasShown(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	_, link, _ := strings.Cut(ann.get("/sql/shop", http.StatusOK, "_table", "item"), "/cell?")
	link, _, _ = strings.Cut(link, `"`)
	ann.exec("INSERT INTO item (id, name, picture) VALUES (0, 'first', x'01')")

	if _, got := ann.read(ann.client.Get(ann.url + "/sql/shop/cell?" + link)); got != "\x00\xff" {
		t.Errorf("downloaded %q, want %q", got, "\x00\xff")
	}
}

func TestPreviewCountsEveryTable(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, postgreSQL bool) {
		ann.exec("CREATE TABLE log (line text); INSERT INTO log VALUES ('a'), ('b')")
		ann.dryRun("DELETE FROM log").Says(counts("log 0 0 2"))
		ann.dryRun("DROP TABLE log").Says(counts("log 0 0 2"))
		ann.dryRun("DELETE FROM log; COMMIT").Says("one transaction already")
		ann.dryRun("DELETE FROM log; END").Says("one transaction already")
		ann.expect("SELECT count(*) FROM log", "2")
		trigger := "BEGIN INSERT INTO log VALUES (OLD.name); END"
		if postgreSQL {
			ann.dryRun("TRUNCATE customer CASCADE").Says(counts("orders 0 0 200"))
			ann.dryRun("ALTER TABLE log ALTER line TYPE integer USING 1").Says("0 rows will change")
			ann.dryRun("WITH gone AS (DELETE FROM log RETURNING 1) SELECT * FROM gone").Says(counts("log 0 0 2"))
			ann.exec(`CREATE TABLE ticket (id serial PRIMARY KEY, n integer); CREATE FUNCTION note() RETURNS trigger
				LANGUAGE plpgsql AS $$BEGIN INSERT INTO log VALUES (OLD.name); RETURN OLD; END$$`)
			ann.dryRun("INSERT INTO ticket (n) VALUES (1); UPDATE ticket SET n = 2").Click("Commit").Says("Committed")
			trigger = "EXECUTE FUNCTION note()"
		}
		ann.exec("CREATE TRIGGER gone AFTER DELETE ON customer FOR EACH ROW " + trigger)

		form := ann.dryRun("DELETE FROM customer WHERE id = 2")
		form.Says("102 rows will change", counts("customer 0 0 1"), counts("orders 0 0 100"), counts("log 1 0 0"))
		ann.exec("UPDATE orders SET customer = 3 - customer WHERE id <= 2") // as many rows, but others
		form = form.Click("Commit").Says("Not committed")
		ann.expect("SELECT count(*) FROM orders", "200")
		form.Click("Commit").Says("Rows changed: 102")

		form = ann.openCell("SELECT * FROM customer", "id=1/name").Click("ask").Click("delete").Says(counts("orders 0 0 100"))
		ann.exec("DELETE FROM orders WHERE id = 1")
		form.Click("Commit").Says("Not committed", counts("orders 0 0 99")).Click("Commit")
		ann.expect("SELECT count(*) FROM orders", "0")
	})
}

func TestEachTypeHasItsEditor(t *testing.T) {
	type example struct{ declared, stored, control, typed, want string }
	inDialects(t, func(ann *consoleFixture, postgreSQL bool) {
		examples := []example{
			{"date", "'2026-01-02'", `value="2026-01-02" type="date"`, "2026-03-04", "2026-03-04"},
			{"date", "'2026-01-02'", `type="date"`, "", "<nil>"},
			{"time", "NULL", `type="time"`, "09:30", "09:30:00"},
			{"timestamp", "'2026-01-02 03:04:05'", `value="2026-01-02T03:04:05" type="datetime-local"`, "2026-03-04T05:06", "2026-03-04 05:06:00"},
			{"json", `'{"a":  1}'`, `{"a":  1}</textarea>`, `{"b": 2}`, `{"b": 2}`},
			{"json", `'[1]'`, "as-json", "[1,", "[1]"},
			{"double precision", "1234567.5", `value="1234567.5"`, "2.5", "2.5"},
			{"text", "NULL", `type="text"`, "", ""},
		}

		if postgreSQL {
			ann.exec(`CREATE TYPE "Mood" AS ENUM ('sad', 'glad')`)
			examples = append(examples, []example{
				{"boolean", "true", `value="true" selected`, "false", "false"},
				{`"Mood"`, "'glad'", `>sad</option><option value="glad" selected`, "sad", "sad"},
				{"jsonb", `'{"a":1}'`, "{\n  \"a\": 1\n}", "[]", "[]"},
				{"integer[]", "'{1,2}'", "1\n2</textarea>", "3\r\n4\r\n", "{3,4}"},
				{"integer[]", "'{1,2}'", "as-array", "{5}", "{5}"},
				{"integer[]", "'{1,NULL}'", `value="{1,NULL}" type="text"`, "{}", "{}"},
				{"text[]", `'{"a,b"}'`, "a,b</textarea>", "NULL\n\"x\"", `{"NULL","\"x\""}`},
				{"timestamptz", "'2026-01-02 03:04:00.123456+00'", ">UTC<", "2026-01-02T03:04", "2026-01-02 03:04:00.123456+00"},
				{"date", "'infinity'", `value="infinity" type="text"`, "2026-03-04", "2026-03-04"},
				{"interval", "'1 day'", `value="1 day"`, "2 hours", "02:00:00"},
				{"real", "0.1", `value="0.1"`, "0.2", "0.2"},
			}...)
		} else {
			examples = append(examples, example{"boolean", "1", `value="1" selected`, "0", "0"},
				example{"date", "'soon'", `value="soon" type="text"`, "later", "later"})
		}

		for _, e := range examples {
			ann.exec("DROP TABLE IF EXISTS t; CREATE TABLE t (id integer PRIMARY KEY, v " + e.declared +
				"); INSERT INTO t VALUES (1, " + e.stored + ")")
			ann.openCell("SELECT * FROM t", "id=1/v").Says(e.control).Type("value", e.typed).Click("save-cell")
			ann.expect("SELECT CAST(v AS text) FROM t", e.want)
			ann.openCell("SELECT * FROM t", "id=1/v").Click("ask").Click("delete")
			ann.expect("SELECT count(*) FROM t", "0")
		}
	})
}
