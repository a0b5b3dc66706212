package sql

import (
	"strings"
	"testing"
)

const (
	wrongSums = "and sorting will be wrong"

	payments      = "Date,Payer,Amount\n"
	firstPayments = payments + "2026-01-12,Hill Bakery,\"$1,210.50\"\n2026-01-29,Lake School,$89.50\n"
	oneInEuros    = payments + "2026-02-02,North Cycles,\"$1,200.50\"\n2026-02-13,Café Rive,€5.00\n2026-02-20,Lake School,\"$2,000.00\"\n"
	overlapping   = payments + "2026-01-29,Lake School,$89.50\n2026-02-02,North Cycles,\"$1,200.50\"\n"
)

func TestImportWarnsOfNumbersAndDatesThatStayText(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	first, second := u.write("paid.csv", firstPayments), u.write("paid.csv", oneInEuros)
	trades := u.write("trades.csv", "Booked,Postcode,Price\n27.03.2025,01004,90.00\n14.11.2025,10115,1250.00\npending,20095,\"19,90\"\n03.01.2026,,310.00\n")

	for _, db := range allDialects {
		lines := []string{wrongSums, `line 4 ("pending") in the file`, `line 4 ("19,90") in the file`}
		u.Has(u.preview(db, trades), lines...)
		u.Has(u.command(db, trades, "script"), append(lines, "!warning: Postcode")...)
		u.Has(u.command(db, trades, "console", "--as-console", "--json"), append(lines, `"stored_as_text":[{"column":"Booked","count":4,"odd":1`)...)
		u.Has(u.command(db, trades, "chosen", "--column", "Booked=text", "--column", "Price=text"), "!"+wrongSums)

		u.Has(u.command(db, first, "paid", "--as-console"), "!"+wrongSums)
		if db == "postgresql" {
			u.Has(u.preview(db, second), "The import would fail", "!"+wrongSums)
			continue
		}

		euros := []string{"stored as text (3)", `line 3 ("€5.00") in the file`}
		u.Has(u.preview(db, second), euros...)
		u.Has(u.command(db, second, "paid", "--as-console"), euros...)
		u.Has(u.csv(db, "SELECT 'texts: ' || count(*) FROM paid WHERE typeof(Amount) = 'text'"), "texts: 3")
	}
}

func TestImportOfAListUnderAKey(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	file := u.write("orders.json", `{"orders": [{"id": 1, "total": 59.5}, {"id": 2, "total": 19}, {"id": 3, "total": 120}], "has_more": false}`)

	for _, db := range allDialects {
		u.Has(u.command(db, file, "whole"), `--list "orders" makes each a row (3)`, "1 imported")
		u.Has(u.command(db, file, "listed", "--list", "orders"), "3 imported", "!warning")
		u.Has(u.Outcome("database", "import", db, file, "--table", "listed", "--list", "order"), `no list under the key "order"`, "exit status 1")

		u.Has(u.preview(db, file), `value="key:orders" selected>The list under “orders”: 3 rows`)
		u.Has(u.importInConsole(db, file), "Rows imported: 3")
		u.Has(u.importInConsole(db, file, "table", "one", "list", "none"), "Rows imported: 1")
		u.Has(u.upload("/sql/"+db+"/files", file, "table", "by_program"), "Found 1: 1 imported")

		for _, table := range []string{"listed", "orders"} {
			u.Has(u.csv(db, "SELECT sum(total) FROM "+table), "198.5")
		}
	}
}

func TestImportWarnsOfJSONInStrings(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	u.csv("postgresql", `CREATE TABLE doc (body jsonb); CREATE TABLE copy (body jsonb); INSERT INTO doc VALUES ('{"a": 1}')`)
	export := func(column string) string {
		return u.write("doc.json", strings.TrimSpace(string(u.Plain("sql", "-d", "postgresql", "--json", "-c", "SELECT "+column+" FROM doc"))))
	}

	u.Has(u.command("postgresql", export("body"), "copy"), "warning: body: line 1 has JSON in a string", "::json")
	u.Has(u.command("postgresql", export("body::json"), "copy"), "!warning")
	u.Has(u.csv("postgresql", "SELECT string_agg(jsonb_typeof(body), ' ' ORDER BY jsonb_typeof(body)) FROM copy"), "object string")
}
