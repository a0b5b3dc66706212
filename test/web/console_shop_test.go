package web

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// consoleShop is a browser on the console of a postgresql database. Its node is the second client.
type consoleShop struct {
	*browser.Browser
	node *harness.Node
	axe  string
}

func TestBrowserConsoleBesideAnotherClient(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.Command("", "database", "add", "shop", "--dialect", "postgresql", "--owner", "admin@"+domain)
	n.Command("", "database", "outbox", "shop", "--send-from", "admin@"+domain)
	n.Command("", "sql", "-d", "shop", "-c", `CREATE TYPE speed AS ENUM ('post', 'express');
		CREATE TABLE "User" (id integer PRIMARY KEY, name text, "Last seen" date);
		CREATE TABLE orders (id integer PRIMARY KEY, buyer integer REFERENCES "User" ON DELETE CASCADE, state text DEFAULT 'new',
			placed timestamptz, paid boolean, speed speed, extra json, sizes integer[]);
		INSERT INTO "User" VALUES (1, 'Ann Berg'), (2, 'Carl Weber');
		INSERT INTO orders SELECT g, 1 + g % 2, 'open', now(), false, 'post', '{"gift": false}', '{1,2}' FROM generate_series(1, 6) g;
		CREATE FUNCTION farewell() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
			INSERT INTO mail_outbox (recipient, subject, text) VALUES ('admin@`+domain+`', 'Goodbye, ' || OLD.name, '');
			RETURN OLD; END$$;
		CREATE TRIGGER farewell AFTER DELETE ON "User" FOR EACH ROW EXECUTE FUNCTION farewell()`)
	s := consoleShop{browser.New(t, n), n, browser.Checker(t)}
	s.Open("/sql/shop")
	s.LogIn("admin@"+domain, password)
	s.editRows()
	s.editTypes()
	s.previewChange()
	s.addRow()
	s.completeNames()
	s.runParts()
	s.cancelQuery()
	s.importSheet()
	s.askMail()
}

func (s consoleShop) click(selector string) {
	s.T.Helper()
	s.Do("click "+selector, browser.Click(selector))
}

func (s consoleShop) expect(sql, want string) {
	s.T.Helper()
	if got := fmt.Sprint(s.node.MustSQL(sql)); got != want {
		s.T.Errorf("%s: %s, want %s", sql, got, want)
	}
}

// write fills the editor. One | in sql is the cursor, and two enclose the selection.
func (s consoleShop) write(sql string) {
	s.T.Helper()
	s.Until(fmt.Sprintf(`((field, text) => {
		if (!field) return false;
		const parts = text.split("|");
		field.focus();
		field.value = parts.join("");
		field.setSelectionRange(parts[0].length, parts.slice(0, -1).join("").length);
		return field.dispatchEvent(new Event("input"));
	})(document.querySelector(".live #sql"), %q)`, sql))
}

func (s consoleShop) run(sql string) {
	s.T.Helper()
	s.write(sql)
	s.Until(`!document.activeElement.blur()`) // closes the completions
	s.click(".ask .primary")
}

func (s consoleShop) openCell(place string) {
	s.T.Helper()
	s.click(`.cell[value="` + place + `"]`)
	s.Until(`document.activeElement.name === "value"`)
}

func (s consoleShop) save(button string) {
	s.T.Helper()
	s.click(".editor " + button)
	s.Until(`!document.querySelector(".editor")`)
}

func (s consoleShop) editRows() {
	s.run("SELECT * FROM orders ORDER BY id DESC|")
	s.Follow("Edit rows")
	s.Text("Add a row")
	s.node.MustSQL("INSERT INTO orders (id, buyer) VALUES (7, 2)")
	s.openCell("id=4/state")
	s.node.MustSQL("UPDATE orders SET state = 'returned' WHERE id = 4")
	s.Key("packed\r")
	s.Until(`document.querySelector(".present")?.textContent === "returned" && document.activeElement.value === "packed"`)
	s.Accessible(s.axe, "console-conflict")
	s.save(".primary")
	s.expect("SELECT id FROM orders WHERE state = 'packed'", "[[4]]")

	s.click(".new-row summary")
	s.Do("begin a row", chromedp.SendKeys(`[name="value.state"]`, "half"))
	s.openCell("id=5/state")
	s.Key("lost")
	s.click(`.cell[value="id=3/id"]`)
	s.Until(`document.activeElement.value === "3" && document.querySelector('[name="value.state"]').value === "half"`)
	s.expect("SELECT id FROM orders WHERE state = 'lost'", "[[5]]")
	s.Key("1,200\r")
	s.Text("can be read in two ways")
	s.Accessible(s.axe, "console-number")
	s.save("[value=cancel]")
	s.openCell("id=3/state")
	s.click(".editor [value=ask]")
	s.Text("cannot be undone")
	s.Accessible(s.axe, "console-delete")
	s.click("[value=discard]")
	s.Until(`!document.querySelector(".editor, .new-row[open]")`)
}

func (s consoleShop) editTypes() {
	for column, value := range map[string]string{
		"placed": "2026-06-25T15:30", "paid": "true", "speed": "express", "extra": "[1]", "sizes": "3\n4",
	} {
		s.openCell("id=4/" + column)
		s.node.MustSQL("UPDATE orders SET state = state || '!' WHERE id = 4") // no conflict
		s.Do("fill in "+column, chromedp.SetValue(".editor [name=value]", value))
		s.save(".primary")
	}
	s.openCell("id=4/state")
	s.click(".new-row summary")
	s.Accessible(s.axe, "console-types")
	s.save("[value=null]")
	s.expect("SELECT * FROM orders WHERE id = 4", "[[4 1 <nil> 2026-06-25T15:30:00+00:00 true express [1] {3,4}]]")
	s.openCell("id=4/buyer")
	s.click(".editor a")
	s.Follow("orders.buyer")
	s.Text("Rows 1 to 3 of 3")
}

func (s consoleShop) previewChange() {
	s.Open("/sql/shop?_write=1")
	s.run("DELETE FROM orders;\n|DELETE FROM \"User\" WHERE id = 2|")
	s.Text("6 rows will change.")
	s.Text("Goodbye, Carl Weber")
	s.Accessible(s.axe, "console-preview")
	s.node.MustSQL("INSERT INTO orders (id, buyer) VALUES (8, 2)")
	s.click("[name=commit]")
	s.Text("7 rows will change.")
	s.expect("SELECT count(*) FROM mail_outbox", "[[0]]")
	s.click("[name=commit]")
	s.Text("Rows changed: 7.")
	s.expect("SELECT count(*) FROM orders", "[[3]]")

	s.run(`INSERT INTO mail_outbox (recipient, subject, text) SELECT concat(left(name, 3), '@` + domain + `'), 'Hi', '' FROM "User"|`)
	s.Text("Ann@")
	s.node.MustSQL(`UPDATE "User" SET name = 'Bob'`)
	s.click("[name=commit]")
	s.Text("Not committed")
	s.Text("Bob@")
}

func (s consoleShop) addRow() {
	s.Open("/sql/shop?_table=orders&_write=1")
	s.click(".new-row summary")
	s.Do("fill in the key", chromedp.SetValue(`[name="value.id"]`, "9"))
	s.click(".as-null input")
	s.Shots("console-null")
	s.click(".new-row .primary")
	s.Text("Rows 1 to 4 of 4")
	s.Accessible(s.axe, "console-added")
	s.expect("SELECT state FROM orders WHERE id = 9", "[[<nil>]]")
}

func (s consoleShop) completeNames() {
	s.Open("/sql/shop")
	for typed, want := range map[string]string{
		`SELECT * FROM "Us|`:                        `SELECT * FROM "User"`,
		`SELECT * FROM "Us|" u`:                     `SELECT * FROM "User" u`,
		`SELECT u."La| FROM orders o, "User" AS u`:  `SELECT u."Last seen" FROM orders o, "User" AS u`,
		`TABLE "User" o; SELECT o.b| FROM orders o`: `TABLE "User" o; SELECT o.buyer FROM orders o`,
		`SELECT m.subj| FROM mail.message m`:        `SELECT m.subject FROM mail.message m`,
		`SELECT * FROM pub|`:                        `SELECT * FROM public.`,
		`SELECT * FROM mail.mes|`:                   `SELECT * FROM mail.message`,
		`SELECT date_tr|`:                           `SELECT date_trunc(`,
		`SELECT farew|`:                             `SELECT farewell(`,
		`SELECT 'a' ili|`:                           `SELECT 'a' ILIKE`,
	} {
		s.write(typed)
		s.Until(`!!document.querySelector(".offers")`)
		s.Key("\t")
		s.Until(fmt.Sprintf(`document.querySelector("#sql").value === %q`, want))
	}
}

func (s consoleShop) runParts() {
	for script, want := range map[string]string{
		"SELECT 1;|\nSELECT 2":                      "1",
		"SELECT 1; -- one; two\nSELECT |$$a;b$$; x": "a;b",
		"SELECT 1 + (|SELECT 1234567.5::float8|)":   "1234567.5",
	} {
		s.run(script)
		s.Until(fmt.Sprintf(`document.querySelector(".result td")?.textContent === %q &&
			document.querySelector("#sql").value === %q.replaceAll("|", "")`, want, script))
	}
	s.run("SELECT 'é';\nSELECT 'ü', stat FROM orders|")
	s.Until(`document.querySelector(".paint .wrong")?.textContent === "stat"`)
	s.click(".connect summary")
	s.Text("/shop?sslmode=require")
	s.Accessible(s.axe, "console-error")
}

func (s consoleShop) cancelQuery() {
	const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n"
	const cancelled, busy = `trivet_sql_statements_total\{sqlstate="57014"\}`, "process_cpu_seconds_total"
	if _, err := s.node.SQL("SET statement_timeout = 200", endless); err != nil { // creates the metric
		s.T.Fatal(err)
	}
	s.run(endless + "|")
	idle := s.node.Metric(busy)
	s.node.Wait("the query runs", func() bool { return s.node.Metric(busy) > idle+1 })
	before := s.node.Metric(cancelled)
	s.click(".stop")
	s.Text("The query was cancelled.")
	s.node.Wait("the query ends", func() bool { return s.node.Metric(cancelled) > before })
	if spent := s.node.Metric(busy) - idle; spent > 8 {
		s.T.Errorf("the query went on for %d s", spent)
	}
	s.click("[name=_view][value=plan]")
	s.Text("RECURSIVE STEP")
}

func (s consoleShop) importSheet() {
	file := filepath.Join(s.T.TempDir(), "sales.csv")
	if err := os.WriteFile(file, []byte("day,at,due\n2026-03-14,2026-03-14 09:30,46095\n"), 0o600); err != nil {
		s.T.Fatal(err)
	}
	s.Open("/sql/shop/files")
	s.Do("import", chromedp.SetUploadFiles("[name=file]", []string{file}), browser.Click("#import .primary"))
	s.Text("serial number for a date")
	s.Shots("console-import")
	s.Do("confirm", chromedp.SetValue("#column-2", "date-serial"), browser.Click(".review button"))
	s.Text("Rows imported: 1.")
	s.expect("SELECT pg_typeof(day), pg_typeof(at), due + 1 FROM sales", "[[date timestamp without time zone 2026-03-15]]")
}

func (s consoleShop) askMail() {
	const sql = "SELECT date_trunc('year', received), subject FROM message " +
		"WHERE subject ILIKE 'goodbye%' AND received > now() - interval '1 day'"
	s.node.Wait("the farewell arrives", func() bool {
		return strings.Contains(string(s.node.Command("", "sql", "-d", "mail", "--dialect", "postgresql", "-c", sql)), "Carl")
	})
	s.WithoutScript()
	s.Open("/sql/mail?sql=" + url.QueryEscape(sql))
	s.Text("Goodbye, Carl Weber")
	s.Shots("console-mail")
}
