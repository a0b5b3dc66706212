package sql

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"trivet/web/internal/formtest"
)

func (c *consoleFixture) editTable(name string) *formtest.Page {
	c.t.Helper()
	return c.openCell("SELECT * FROM "+name, "")
}

func TestClickOnAnotherCellSavesTheEditAndKeepsTheNewRow(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		p := ann.editTable("orders").Type("value.state", "half").Click("id=1/state")
		p = p.Type("value", "paid").Click("id=2/customer").Says(`name="value.state" value="half"`)
		ann.expect("SELECT id, state FROM orders WHERE state <> 'open'", "1 paid")

		p = p.Type("value", "many").Click("id=3/state").Says("takes a number", `value="many"`, `value="half"`)
		p = p.Click("cancel").Says(`value="half"`, `!value="many"`).Click("id=3/state")

		p = p.Type("value", "both", "value.id", "1").Click("insert").Says("The database reports", `value="both"`, `value="half"`)
		ann.expect("SELECT count(*) FROM orders WHERE state = 'both'", "0")
		p.Type("value.id", "777").Click("insert").Says(`!value="half"`)
		ann.expect("SELECT id, state FROM orders WHERE state IN ('both', 'half') ORDER BY 1", "3 both\n777 half")
	})
}

func TestLeavingACellKeepsItsNull(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec("UPDATE customer SET name = NULL WHERE id = 1")
		ann.editTable("customer").Click("id=1/name").Click("id=2/name")
		ann.expect("SELECT id FROM customer WHERE name IS NULL", "1")
	})
}

func TestClickFollowsARowWhoseKeyWasEdited(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.editTable("orders").Click("id=1/id").Type("value", "900").Click("id=1/state").Type("value", "moved").Click("save-cell")
		ann.expect("SELECT id FROM orders WHERE state = 'moved'", "900")
	})
}

func TestTypedNumbers(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec("CREATE TABLE t (id integer PRIMARY KEY, v numeric); INSERT INTO t VALUES (1, 0)")
		for _, c := range []struct{ language, typed, answer, want string }{
			{"de", "1.200", "1200", "1200"}, {"de", "1,125", "1.125", "1.125"}, {"de", "12,50", "", "12.5"},
			{"de", "1.200,75", "", "1200.75"}, {"de", "12.5", "", "12.5"}, {"fr", "1\u202f300,5 €", "", "1300.5"},
			{"en", "1.250", "", "1.25"}, {"en", "1,400", "1400", "1400"}, {"en", "1,234,567", "", "1234567"},
		} {
			ann.exec("UPDATE t SET v = 0")
			ann.post("/language", 0, "language", c.language)
			p := ann.editTable("t").Click("id=1/v").Type("value", c.typed).Click("save-cell")
			if c.answer != "" {
				ann.expect("SELECT count(*) FROM t WHERE v = 0", "1")
				p.Type("read.value", c.answer).Click("save-cell")
			}
			ann.expect("SELECT count(*) FROM t WHERE v = "+c.want, "1")
		}

		ann.post("/language", 0, "language", "de")
		ann.editTable("t").Click("id=1/v").Type("value", "5%").Click("save-cell").Says(`value="5%"`, "Zahl")
		ann.exec("CREATE TABLE r (id integer PRIMARY KEY, v real); INSERT INTO r VALUES (1, 0)")
		ann.editTable("r").Click("id=1/v").Type("value", "1e999").Click("save-cell").Says(`value="1e999"`, "Zahl")
		p := ann.editTable("t").Type("value.id", "2", "value.v", "2.500").Click("insert").Says("<bdi>2,5</bdi>", "<bdi>2500</bdi>")
		p.Type("read.value.v", "2500").Click("insert")
		ann.expect("SELECT id FROM t WHERE v = 2500", "2")
	})
}

func TestFiltersAndParametersAskWhatANumberMeans(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec("CREATE TABLE t (code text, v numeric); INSERT INTO t VALUES ('1.200', 500), ('large', 5000)")
		filtered := url.Values{"_table": {"t"}, "_has.v": {"> 1.200"}}
		ask := func(sql string) *formtest.Page {
			return ann.open("/sql/shop", url.Values{"sql": {sql}, "n": {"1.200"}})
		}
		ann.open("/sql/shop", filtered).Says(">500<")

		ann.post("/language", 0, "language", "de")
		for _, p := range []*formtest.Page{
			ann.open("/sql/shop", filtered),
			ask("SELECT * FROM t WHERE v > :n"),
			ask("SELECT code, sum(v) FROM t GROUP BY 1 HAVING sum(v) > :n"),
		} {
			p.Says("!>large<").Click("1200").Says(">large<", "!>500<")
			p.Click("1,2").Says(">large<", ">500<")
		}
		ask("SELECT v FROM t WHERE code = :n").Says(">500<")

		p := ann.open("/sql/shop", url.Values{"sql": {"UPDATE t SET v = :n"}, "n": {"1.200"}, "_write": {"1"}})
		p.Click("1,2").Click("Probelauf").Click("1")
		ann.expect("SELECT count(*) FROM t WHERE v = 1.2", "2")
		ann.lacks(ann.post("/sql/shop", http.StatusOK, "sql", "UPDATE t SET v = :n", "n", "1.200"), `name="commit"`)
	})
}

// sales200 makes a table without a key, whose first two rows are equal.
const sales200 = `CREATE TABLE sale (who text, place text, n integer); INSERT INTO sale VALUES ('Ann', 'Rome', 1), ('Ann', 'Rome', 1);
	INSERT INTO sale SELECT state, state, id FROM orders`

func TestAddedRowIsShown(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec(sales200)
		ann.editTable("orders").Type("value.id", "500", "value.state", "fresh").Click("insert").
			Says(">fresh<", `class="added"`, "Rows 1 to 100 of 201")
		ann.editTable("sale").Type("value.who", "Frseh").Click("insert").Says(`class="added"`, "was added").
			Click("Frseh").Type("value", "Fresh").Click("save-cell").Says(">Fresh<")
	})
}

func TestEqualRowsAreEditedOneByOne(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec(sales200)
		second := "2@" + digest("Ann", "Rome", int64(1))
		p := ann.editTable("sale").Click(second+"/who").Type("value", "Bob").Click(second + "/n")
		p.Type("value", "2").Click("save-cell")
		ann.expect("SELECT who, n FROM sale LIMIT 2", "Ann 1\nBob 2")

		ann.editTable("sale").Click("Ann").Click("Duplicate row").Click("insert")
		ann.expect("SELECT count(*) FROM sale WHERE who = 'Ann'", "2")
		p = ann.editTable("sale").Click("Ann").Click("ask").Says("cannot be undone")
		ann.expect("SELECT count(*) FROM sale WHERE who = 'Ann'", "2")
		p.Click("delete")
		ann.expect("SELECT count(*) FROM sale WHERE who = 'Ann'", "1")
	})
}

func TestEditsOfARowWithoutKeyMerge(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec("CREATE TABLE sale (who text, place text, n integer); INSERT INTO sale VALUES ('Ann', 'Rome', 1)")
		p := ann.editTable("sale").Click("Rome")
		ann.exec("UPDATE sale SET n = 2")
		p.Type("value", "Oslo").Click("save-cell")
		ann.expect("SELECT * FROM sale", "Ann Oslo 2")

		p = ann.editTable("sale").Click("Oslo")
		ann.exec("DELETE FROM sale; INSERT INTO sale VALUES ('Cy', 'Oslo', 9)") // it gets the same rowid
		p.Type("value", "Bern").Click("save-cell").Says("changed meanwhile", `value="Bern"`)
		ann.expect("SELECT * FROM sale", "Cy Oslo 9")
	})
}

func TestOwnerSharesDatabase(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	bob, eve := ann.as("bob"), ann.as("eve")
	p := ann.open("/sql/shop", nil).Click("Sharing").Says("bob@example.org")
	p = p.Type("address", "nobody@example.org").Click("Share").Says("no account nobody@example.org", `value="nobody@example.org"`)
	p = p.Type("address", "Eve@example.org", "privilege", "write").Click("Share").Says("eve@example.org now has")
	eve.has(eve.get("/sql/shop", http.StatusOK), "Write mode")

	eve.get("/sql/shop/access", http.StatusForbidden)
	bob.post("/sql/shop/access", http.StatusForbidden, "address", "bob@example.org", "privilege", "own")
	ann.post("/sql/mail/access", http.StatusForbidden, "address", "bob@example.org", "privilege", "read")

	p = p.Click("Stop sharing: bob@example.org")
	bob.get("/sql/shop", http.StatusNotFound)
	bob.post("/sql/shop/access", http.StatusNotFound, "address", "bob@example.org", "privilege", "own")
	p.Click("Undo")
	bob.lacks(bob.get("/sql/shop", http.StatusOK), "Write mode", "/access")

	owner, err := ann.store.AccountByAddress(t.Context(), "ann@example.org")
	if err := errors.Join(err, ann.store.WriteJournal(t.Context())); err != nil {
		t.Fatal(err)
	}
	if e, _, err := ann.store.LastChange(t.Context(), owner.ID, "database.revoke"); e.Text != "shop bob@example.org" {
		t.Errorf("got the audit entry %+v (%v), want the end of Bob's access", e, err)
	}
}

func TestUndoOfSharingRefusesAGrantThatHasChanged(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	bob := ann.as("bob")
	raised := ann.open("/sql/shop/access", nil).Type("address", "bob@example.org", "privilege", "own").Click("Share")
	bob.open("/sql/shop/access", nil).Click("Stop sharing: bob@example.org")
	raised.Click("Undo").Says("nothing was undone", "!>Undo<")
	bob.get("/sql/shop", http.StatusNotFound)

	share := func(privilege string) *formtest.Page {
		return ann.open("/sql/shop/access", nil).Type("address", "Bob T <Bob@example.org>", "privilege", privilege).Click("Share")
	}
	ended := share("own").Click("Stop sharing: bob@example.org")
	share("read")
	ended.Click("Undo").Says("nothing was undone")
	bob.lacks(bob.get("/sql/shop", http.StatusOK), "Write mode")
}

func TestRefusedCellNamesTheRule(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, _ bool) {
		ann.exec(`CREATE TABLE gift (id integer PRIMARY KEY, fee integer CONSTRAINT fair CHECK (fee < 7));
			CREATE TABLE member (id integer PRIMARY KEY, fee integer CHECK (fee >= 0), CONSTRAINT fair CHECK ((fee + 1) < 500));
			INSERT INTO member VALUES (1, 20)`)
		ann.editTable("member").Click("20").Type("value", "-5").Click("save-cell").Says("fee >= 0")
		ann.editTable("member").Click("20").Type("value", "900").Click("save-cell").Says("The rule is", "1) < 500", "!< 7")
	})
}

func TestChartStaysOnTheDashboard(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	p := ann.open("/sql/shop", url.Values{"sql": {"SELECT name, price FROM item LIMIT 3"}, "_view": {"chart"}})
	p = p.Type("name", "Prices").Click("Save").Click("Table").Click("Save")
	ann.has(ann.get("/sql/shop/dashboard", http.StatusOK), "<rect")

	p.Type("dashboard", "").Click("Save")
	ann.has(ann.get("/sql/shop/dashboard", http.StatusOK), "No charts yet")
}

func TestSaveWithoutScriptTakesTextThatHasNotRun(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	p := ann.open("/sql/shop", url.Values{"sql": {"SELECT :n AS old"}, "n": {"1"}})
	p = p.Type("sql", "SELECT :n AS fresh", "n", "42").Click("open").Says(`<details class="menu" open>`)
	p.Type("name", "Mine").Click("Save")
	ann.open("/sql/shop", nil).Click("Mine").Says("SELECT :n AS fresh", `value="42"`)
}

func TestSaveAsksIfAnotherWindowHasChangedTheQuery(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	first := ann.open("/sql/shop", url.Values{"sql": {"SELECT 111"}}).Type("name", "Mine").Click("Save")
	ann.open("/sql/shop", url.Values{"sql": {"SELECT 222"}, "_saved": {"Mine"}}).Click("Save").Says("!Nothing is saved")
	first.Click("Save").Says("Nothing is saved yet", "SELECT+222")
}

func TestChartsOfMonthsAndNulls(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, postgreSQL bool) {
		chart := func(kind, sql string) *formtest.Page {
			return ann.open("/sql/shop", url.Values{"sql": {sql}, "_view": {"chart"}, "_chart": {kind}})
		}

		const months = "SELECT 2026 AS year, 1 + id % 3 AS month, count(*) AS total FROM orders GROUP BY 1, 2 ORDER BY 2"
		chart("auto", months).Says("total, Jan 2026: 66", "total, Mar 2026: 67", "!<title>month")
		const unnamed = "SELECT 2026, CAST(%s AS integer), count(*) AS total FROM orders GROUP BY 1, 2 ORDER BY 2"
		month := map[bool]string{false: "strftime('%m', '2026-0' || (1 + id % 3) || '-01')", true: "extract(month FROM make_date(2026, 1 + id % 3, 1))"}
		chart("auto", fmt.Sprintf(unnamed, month[postgreSQL])).Says("total, Jan 2026: 66")
		chart("auto", strings.Replace(months, "AS month", "AS branch", 1)).Says("!Jan 2026", "<option selected>branch")
		chart("bar", "SELECT name, nullif(id, 2) AS n FROM customer").Says(`<th scope="row">Carl</th>`)
	})
}

func TestSpreadsheetsGetPlainTimes(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	ann.exec("CREATE TABLE call (at timestamp); INSERT INTO call VALUES ('2026-01-15T12:30:00+05:00')") // SQLite keeps any offset
	ann.has(ann.get("/sql/shop", http.StatusOK, "_table", "call", "_format", "spreadsheet"), "12:30:00+05:00")

	makePostgreSQL(t, ann.store)
	const sql = "SELECT date_trunc('month', t), t, '2026-01-01T00:00:00+01:00' FROM (SELECT timestamptz '2026-01-15 12:30Z' AS t) AS x"
	got := ann.get("/sql/shop", http.StatusOK, "sql", sql, "_format", "spreadsheet", "_zone", "Europe/Berlin")
	ann.has(got, `"2026-01-01","2026-01-15 13:30:00","2026-01-01T00:00:00+01:00"`)
}

func TestErrorsProposeImportedNamesWithTheirQuotes(t *testing.T) {
	inDialects(t, func(ann *consoleFixture, postgreSQL bool) {
		ann.exec(`CREATE TABLE "Umsatz 2026" ("Date" text, "E-Mail" text, "Betrag (€)" text, "Order" text, "First Name" text)`)
		hints := map[string]string{
			`select * from Umsatz 2026`:                     `write "Umsatz 2026" with the double quotes`,
			`select E-Mail from "Umsatz 2026"`:              `write "E-Mail" with the double quotes`,
			`select e-mail from umsatz 2026`:                `write "E-Mail" and "Umsatz 2026" with the double quotes`,
			`select Order from "Umsatz 2026" order by 1`:    `write "Order" with the double quotes`,
			`select First Name from "Umsatz 2026"`:          `write "First Name" with the double quotes`,
			`select email from "Umsatz 2026"`:               `"E-Mail" of "Umsatz 2026"; type the double quotes too`,
			`select "Date", from "Umsatz 2026" order by 1 `: "omit the comma",
		}
		if postgreSQL {
			hints[`select Date from "Umsatz 2026"`] = `write "Date" with the double quotes`
		}
		for sql, want := range hints {
			ann.open("/sql/shop", url.Values{"sql": {sql}}).Says(want)
		}
	})
}
