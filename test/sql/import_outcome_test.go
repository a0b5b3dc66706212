package sql

import (
	"html"
	"strings"
	"testing"

	"trivet/internal/testkit/workbooks"
)

const (
	payments      = "Date,Payer,Amount\n"
	firstPayments = payments + "2026-01-12,Hill Bakery,\"$1,210.50\"\n2026-01-29,Lake School,$89.50\n"
	oneInEuros    = payments + "2026-02-02,North Cycles,\"$1,200.50\"\n2026-02-13,Café Rive,€5.00\n2026-02-20,Lake School,\"$2,000.00\"\n"
	overlapping   = payments + "2026-01-29,Lake School,$89.50\n2026-02-02,North Cycles,\"$1,200.50\"\n"
)

func TestNumbersAndDatesAsTextStopAnImport(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	first, second := u.write("paid.csv", firstPayments), u.write("paid.csv", oneInEuros)
	trades := u.write("trades.csv", "Booked,Postcode,Price\n27.03.2025,01004,90.00\n14.11.2025,10115,1250.00\npending,20095,\"19,90\"\n03.01.2026,,310.00\n")

	for _, db := range allDialects {
		lines := []string{`line 4 ("pending")`, `line 4 ("19,90")`, "!column Postcode"}
		u.Has(html.UnescapeString(u.importInConsole(db, trades)), append(lines, "Nothing is imported yet")...)
		u.Has(u.refusal(db, trades, "trades"), append(lines, `--column "Price=text"`, "exit status 1")...)
		u.Has(u.refusal(db, trades, "trades", "--dry-run"), `"questions":[{"kind":"text","column":"Booked"`, "exit status 1")
		u.Has(u.upload("/sql/"+db+"/files", trades), "Nothing was imported", "column=Price=text", "skip-invalid=true")

		u.Has(u.command(db, trades, "chosen", "--column", "Booked=text", "--column", "Price=text"), "4 imported")
		u.Has(u.upload("/sql/"+db+"/files", trades, "table", "posted", "column", "Booked=text", "column", "Price=text"), "4 imported")
		u.Has(u.refusal(db, trades, "skipped", "--skip-invalid"), `"imported":3`, "exit status 1")
		u.Has(u.importInConsole(db, trades, "column-0", "date-dmy", "column-2", "decimal-point", "skip-invalid", "1"), "3 imported")
		for _, table := range []string{"skipped", "trades"} {
			u.Has(u.csv(db, `SELECT max("Booked"), max("Price") FROM `+table), "\n2026-01-03,1250")
		}

		u.command(db, first, "paid")
		u.Has(html.UnescapeString(u.importInConsole(db, second, "existing", "add")), `line 3 ("€5.00")`, "Nothing is imported yet")
		u.Has(u.refusal(db, second, "paid"), `line 3 ("€5.00")`, "exit status 1")
		u.Has(u.csv(db, "SELECT count(*) FROM paid"), "\n2\n")
	}
}

func TestPercentagesOfAWorkbookNeedAChoice(t *testing.T) {
	t.Parallel()
	u := newUploader(t)
	const db, page = "postgresql", "/sql/postgresql/files"
	file := u.save("console", workbooks.Sheet{{"item", "vat"}, {"pen", shown(0.19, "0%")}})

	u.Has(u.refusal(db, file, "t", "--all-types"), `line 2 ("19%")`, "--as-shown or --as-shown=false", "exit status 1")
	u.Has(u.upload(page, file), "Nothing was imported", "as-shown=false")

	u.importInConsole(db, file)
	u.command(db, file, "shown", "--as-shown")
	u.command(db, file, "flag", "--as-console")
	u.command(db, file, "raw", "--as-shown=false")
	u.upload(page, file, "table", "posted", "as-shown", "false")
	for table, want := range map[string]string{"console": "19", "shown": "19", "flag": "19", "raw": "0.19", "posted": "0.19"} {
		u.Has(u.csv(db, "SELECT vat FROM "+table), "\n"+want+"\n")
	}
}

func TestImportOfAListUnderAKey(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	file := u.write("orders.json", `{"orders": [{"id": 1, "total": 59.5}, {"id": 2, "total": 19}, {"id": 3, "total": 120}], "has_more": false}`)

	for _, db := range allDialects {
		u.Has(u.refusal(db, file, "whole"), `--list "orders" or --list "."`, "exit status 1")
		u.Has(u.command(db, file, "whole", "--list", "."), "1 imported")
		u.Has(u.command(db, file, "listed", "--list", "orders"), "3 imported")
		u.Has(u.Outcome("database", "import", db, file, "--table", "listed", "--list", "order"), `no list under the key "order"`, "exit status 1")

		u.Has(u.importInConsole(db, file), `value="orders">The list under “orders”: 3 rows`, "Nothing is imported yet")
		u.Has(u.importInConsole(db, file, "list", "orders"), "Rows imported: 3")
		u.Has(u.importInConsole(db, file, "table", "one", "list", "."), "Rows imported: 1")
		u.Has(u.upload("/sql/"+db+"/files", file, "table", "by_program"), "Nothing was imported", "list=orders")

		for _, table := range []string{"listed", "orders"} {
			u.Has(u.csv(db, "SELECT sum(total) FROM "+table), "198.5")
		}
	}
}

func TestJSONInStringsStopsAnImport(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	u.csv("postgresql", `CREATE TABLE doc (body jsonb); CREATE TABLE copy (body jsonb); INSERT INTO doc VALUES ('{"a": 1}')`)
	export := func(column string) string {
		return u.write("doc.json", strings.TrimSpace(string(u.Plain("sql", "-d", "postgresql", "--json", "-c", "SELECT "+column+" FROM doc"))))
	}

	u.Has(u.refusal("postgresql", export("body"), "copy"), "a string has JSON", "::json", "exit status 1")
	u.command("postgresql", export("body"), "copy", "--column", "body=text")
	u.command("postgresql", export("body::json"), "copy")
	u.Has(u.csv("postgresql", "SELECT string_agg(jsonb_typeof(body), ' ' ORDER BY jsonb_typeof(body)) FROM copy"), "object string")
}

// The answer about a total uncovers the word among the prices, whose proposed reading is no answer.
func TestPreviewAsksOneQuestionAfterAnother(t *testing.T) {
	t.Parallel()
	u := newUploader(t)
	const db = "postgresql"

	confirm := func(file string, answers ...string) string {
		fields, _ := u.answerAll(db, file, nil)
		return html.UnescapeString(u.upload("/sql/"+db+"/files", file, append(fields, answers...)...))
	}

	file := u.write("sold.csv", "item,n,price\npen,1,1.50\nink,2,2.50\ncap,3,4.00\nTotal,7,\n")
	u.Has(confirm(file), "may be a total", "Nothing is imported yet")
	u.Has(confirm(file, "skip-totals", "1"), "Rows imported: 3")

	file = u.write("odd.csv", "item,n,price\npen,1,1.50\nink,2,2.50\ncap,3,pending\nTotal,7,\n")
	u.Has(confirm(file, "skip-totals", "1"), `line 4 ("pending")`, "Nothing is imported yet")
}
