package web

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// Somebody asks a database in the browser, with script: writes SQL with the help of the editor, sorts, counts values, draws,
// changes rows after seeing how many, saves the query; then, without script, the same page by its address.
func TestBrowserConsole(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.MakeShop()
	b := browser.New(t, n)
	b.Open("/sql")
	b.LogIn("admin@"+domain, password)
	b.Text("full access")
	b.Shots("databases")
	b.Do("open shop", browser.Click(`.shelves a[href="/sql/shop"]`), chromedp.WaitVisible("sql-editor.live"))
	b.Do("type", chromedp.SendKeys("#sql", "SELECT * FROM it"), chromedp.WaitVisible(".offers [data-name=item]"), chromedp.SendKeys("#sql", "\t ORDER BY id"),
		browser.Click("form.ask button.primary"), chromedp.WaitVisible(".result table"))
	b.Text("Rows 1 to 100 of 120")
	b.Shots("console")
	b.Do("next page", browser.Click(`[rel="next"]`))
	b.Text("Rows 101 to 120 of 120")
	b.Do("count values", browser.Click(".result th:nth-child(2) .head"), browser.Click(".result th:nth-child(2) .drop a[href*=_facet]"), chromedp.WaitVisible(".facet"))
	b.Do("pick one", browser.Click(".facet li:nth-child(2) a"))
	b.Text("of 40")
	b.Do("follow a foreign key", browser.Click(".result td:nth-child(2) a"))
	b.Text("Bolt & Sons")
	b.Open("/sql/shop?sql=SELECT+m.name,+sum(price)+AS+total+FROM+item+JOIN+maker+m+ON+m.id+%3D+maker+GROUP+BY+1&_view=chart")
	b.Do("a chart", chromedp.WaitVisible("svg rect"))
	b.Shots("console-chart")
	b.Open("/sql/shop?sql=SELECT+*+FROM+item+WHERE+name+%3D+'x'&_view=plan")
	b.Text("SCAN item")
	b.Shots("console-plan")

	zeroes := func() string {
		return string(n.Command("", "sql", "-d", "shop", "-c", "SELECT 'n' || count(*) FROM item WHERE price = 0"))
	}
	b.Open("/sql/shop?_write=1")
	b.Do("change rows", chromedp.SendKeys("#sql", "UPDATE item SET price = 0 WHERE id <= :last"), browser.Click("form.ask button.primary"), chromedp.WaitVisible("[name=last]"))
	b.Do("say which", chromedp.SendKeys("[name=last]", "30"), browser.Click("form.ask button.primary"))
	b.Text("30 rows will change.")
	b.Shots("console-write")
	if got := zeroes(); !strings.Contains(got, `"n0"`) {
		t.Errorf("before the commit: %q", got)
	}
	b.Do("commit", browser.Click("[name=commit]"))
	b.Text("Committed. Rows changed: 30.")
	if got := zeroes(); !strings.Contains(got, `"n30"`) {
		t.Errorf("after the commit: %q", got)
	}

	b.Open("/sql/shop")
	b.Do("make an error", chromedp.SendKeys("#sql", "SELECT 42 ASS answer"), browser.Click("form.ask button.primary"), chromedp.WaitVisible("main .notice.fail"))
	b.Until(`location.search.includes("ASS")`)
	b.Open("/sql/shop?sql=SELECT+42+AS+answer")
	b.Do("save", browser.Click(".views .menu:last-of-type summary"), chromedp.SendKeys(".views [name=name]", "the answer"), browser.Click(`.views input[type="submit"]`))
	b.Text("the answer")
	b.WithoutScript()
	b.Open("/sql/shop?sql=SELECT+name+FROM+item+ORDER+BY+id&_sort=-name&_page=1")
	b.Text("Rows 101 to 120 of 120")
	b.Text("the answer") // kept, in the side bar
}

// Somebody takes a database out of the browser and brings rows in, with script and without.
func TestBrowserFiles(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.MakeShop()
	file := filepath.Join(t.TempDir(), "maker.csv")
	if err := os.WriteFile(file, []byte("id,name\n3,Nuts & Co\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	twice := filepath.Join(t.TempDir(), "maker.csv")
	if err := os.WriteFile(twice, []byte("id,name\n6,x\n6,y\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	again := filepath.Join(t.TempDir(), "maker.csv")
	if err := os.WriteFile(again, []byte("id,name\n4,x\n5,y\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b := browser.New(t, n)
	b.Open("/sql/shop")
	b.LogIn("admin@"+domain, password)
	b.Do("to the files", browser.Click(`.side a[href="/sql/shop/files"]`), chromedp.WaitVisible("[name=file]"))
	importing := func(file, says string) {
		t.Helper()
		b.Do("import", chromedp.SetUploadFiles("[name=file]", []string{file}), browser.Click("form[enctype] button"))
		b.Text(says)
	}
	confirming := func(file, says string) {
		t.Helper()
		importing(file, "The table maker has")
		b.Do("confirm", chromedp.SetUploadFiles("[name=file]", []string{file}), browser.Click("[value=add]"), browser.Click(".review .primary"))
		b.Text(says)
	}
	confirming(file, "Rows imported: 1.")
	b.Open("/sql/shop/files")
	confirming(twice, "UNIQUE constraint failed")
	b.Until(`!!document.querySelector("[name=file]").value`) // it can be sent again
	b.Shots("files")
	sums := filepath.Join(t.TempDir(), "sums.txt")
	const sheet = "Sales\nname;sum;day\nJ\xf6rg;1.234,50 \x80;01/02/2026\n;;\nSumme;1.234,50 \x80;\n"
	if err := os.WriteFile(sums, []byte(sheet), 0o600); err != nil {
		t.Fatal(err)
	}
	importing(sums, "Are these letters right?")
	b.Text("Jörg")
	b.Shots("files-charset")
	b.Do("charset", browser.Click(".charsets button"))
	b.Text("Which date is this?")
	b.Shots("files-review")
	b.Do("confirm", chromedp.SetValue("#column-2", "date-mdy"), browser.Click(".review [name=skip-totals]"),
		browser.Click(".review button"))
	b.Text("Rows imported: 1.")
	b.Shots("files-skipped")
	row := n.Command("", "sql", "-d", "shop", "-c",
		"SELECT concat_ws(',', name, sum, day) FROM sums")
	if !strings.Contains(string(row), "Jörg,1234.5,2026-01-02") {
		t.Errorf("the table has %s", row)
	}
	b.WithoutScript()
	b.Open("/sql/shop/files")
	confirming(twice, "UNIQUE constraint failed")
	b.Shots("files-refused")
	confirming(again, "Rows imported: 2.")
	if got := string(n.Command("", "sql", "-d", "shop", "-c", "SELECT count(*) || ' makers' AS n FROM maker")); !strings.Contains(got, "5 makers") {
		t.Errorf("there are %s", got)
	}
	n.Wait("the import in the audit log", func() bool {
		return strings.Contains(string(n.Command("", "sql", "-d", "mail", "-c", "SELECT operation, outcome FROM audit WHERE subject = 'shop'")), "database.import")
	})
}
