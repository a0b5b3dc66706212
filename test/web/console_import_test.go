package web

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// Each answer in a preview makes the page try the import again, and keeps the earlier answers.
func TestBrowserImportPreview(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.Command("", "database", "add", "shop", "--dialect", "postgresql", "--owner", "admin@"+domain)
	n.Command("", "sql", "-d", "shop", "-c", `CREATE TABLE paid (day date, fee integer, reference integer, payer text);
		INSERT INTO paid VALUES ('2026-01-14', 2, 1001, 'Ann')`)

	file := filepath.Join(t.TempDir(), "paid.csv")
	if err := os.WriteFile(file, []byte("day,fee,reference,branch\n2/13/64,0,01004,North\n2/20/99,0.35,1005,South\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	s := consoleShop{browser.New(t, n), n, browser.Checker(t)}
	s.Open("/sql/shop/files")
	s.LogIn("admin@"+domain, password)
	s.Do("import", chromedp.SetUploadFiles("[name=file]", []string{file}), browser.Click("#import .primary"))
	s.Text("tried once the questions above are answered")

	answer := func(field, value, then string) {
		t.Helper()
		s.Do("answer "+field, chromedp.SetValue(field, value))
		s.Text(then)
	}
	s.Text(`drop a part of a value: line 2 ("01004")`)
	answer("#widen-2", "text:reference", "Which century?")
	s.Until(`document.querySelector("#column-2").value === "text"`)
	answer("#century-0", "past", "no column “branch”")
	answer("#column-3", "omit", "Line 3, column “fee”")
	s.Text("Replacing empties the column “payer”")
	s.Accessible(s.axe, "console-trial")
	s.Shots("console-trial")

	answer("#widen-1", "numeric:fee", "1999-02-20")
	s.Until(`document.querySelector(".result td:nth-child(3)").textContent === "01004"`)
	s.click("[value=add]")
	s.click(".review .primary")
	s.Text("Rows imported: 2.")
	s.expect("SELECT min(day), sum(fee), min(reference) FROM paid", "[[1964-02-13 2.35 01004]]")
}

// The forms for files start with the browser's time zone, and a preview follows the choice.
func TestBrowserImportZone(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.Command("", "database", "add", "shop", "--dialect", "postgresql", "--owner", "admin@"+domain)
	n.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE shift (at timestamptz)")

	file := filepath.Join(t.TempDir(), "shift.csv")
	if err := os.WriteFile(file, []byte("at\n2026-01-31 23:30\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	s := consoleShop{browser.New(t, n), n, browser.Checker(t)}
	const zone = "America/Los_Angeles"
	if _, err := chromedp.Call(s.Ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: zone}); err != nil {
		t.Fatal(err)
	}
	s.Open("/sql/shop/files")
	s.LogIn("admin@"+domain, password)
	s.Until(`[...document.querySelectorAll("select[name=zone]")].filter((s) => s.value === "` + zone + `").length === 2`)

	s.Do("import", chromedp.SetUploadFiles("[name=file]", []string{file}), browser.Click("#import .primary"))
	s.Text("2026-01-31 23:30:00-08")
	s.Accessible(s.axe, "console-zone")
	s.Shots("console-zone")

	s.Do("choose UTC", chromedp.SetValue("#import [name=zone]", "UTC"))
	s.Text("2026-01-31 23:30:00+00")
	s.Do("choose the zone", chromedp.SetValue("#import [name=zone]", zone))
	s.Text("2026-01-31 23:30:00-08")
	s.click(".review .primary")
	s.Text("Rows imported: 1.")
	s.expect("SELECT at::text FROM shift", "[[2026-02-01 07:30:00+00]]")
}

// The preview asks for the list of a JSON file, follows each choice, and asks about a word among numbers.
func TestBrowserImportOfAList(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.Command("", "database", "add", "shop", "--dialect", "sqlite", "--owner", "admin@"+domain)
	n.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE orders (id integer, total real); INSERT INTO orders VALUES (4, 59.5)")

	file := filepath.Join(t.TempDir(), "orders.json")
	answer := `{"links": [{"rel": "next"}], "orders": [{"id": 1, "total": 59.5}, {"id": 2, "total": "open"}, {"id": 3, "total": 120}]}`
	if err := os.WriteFile(file, []byte(answer), 0o600); err != nil {
		t.Fatal(err)
	}

	s := consoleShop{browser.New(t, n), n, browser.Checker(t)}
	s.Open("/sql/shop/files")
	s.LogIn("admin@"+domain, password)
	s.Do("import", chromedp.SetUploadFiles("[name=file]", []string{file}), browser.Click("#import .primary"))
	s.Text("more than just one list")
	s.Accessible(s.axe, "console-list")
	s.Shots("console-list")

	s.Do("choose the links", chromedp.SetValue("#list", "links"))
	s.Text("no column “rel”")
	s.Do("choose the orders", chromedp.SetValue("#list", "orders"))
	s.Text(`among the values: line 2 ("open")`)
	s.Do("choose numbers", chromedp.SetValue("#column-1", "decimal-point"))
	s.Text("Refused rows: 1")
	s.click("#skip-invalid")
	s.Text("will be skipped: 1")
	s.click("[value=add]")
	s.click(".review .primary")
	s.Text("2 imported")
	s.expect("SELECT count(*), sum(id) FROM orders", "[[3 8]]")
}
