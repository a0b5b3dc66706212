package web

import (
	"os"
	"path/filepath"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/workbooks"
)

func (s consoleShop) chooseWorkbook(name string, sheets ...workbooks.Sheet) {
	s.T.Helper()
	file := filepath.Join(s.T.TempDir(), name)
	if err := os.WriteFile(file, []byte(workbooks.New(s.T, sheets...)), 0o600); err != nil {
		s.T.Fatal(err)
	}
	s.Do("choose the file", chromedp.SetUploadFiles("[name=file]", []string{file}))
}

// importWorkbook chooses a sheet and a reading, after a failure whose reason must stay on the page.
// It then replaces the rows.
func (s consoleShop) importWorkbook() {
	s.node.MustSQL("CREATE TABLE payment (payer TEXT, amount INTEGER)")
	s.Open("/sql/shop/files")
	s.chooseWorkbook("empty.xlsx")
	s.click("#import .primary")
	s.Until(`/is empty/.test(document.querySelector("#told .fail")?.textContent)`)

	s.chooseWorkbook("payment.xlsx", workbooks.Sheet{{"notes"}}, workbooks.Sheet{{"payer", "amount"}, {"Ann", "1.234"}})
	s.click("#import .primary")
	s.click(".review [value=Sheet2]")
	s.Text("Which number, or text?")

	s.Do("choose the reading", chromedp.SetValue("#column-1", "decimal-comma"))
	s.Until(`document.querySelector(".result td:last-child").textContent === "1234"`)
	s.Accessible(s.axe, "console-workbook")

	s.click(".review .primary")
	s.Text("Rows imported: 1.")
	s.expect("SELECT * FROM payment", "[[Ann 1234]]")

	s.Open("/sql/shop/files")
	s.chooseWorkbook("payment.xlsx", workbooks.Sheet{{"payer", "amount"}, {"Bob", workbooks.Formatted{Value: 2, Code: "0%"}}})
	s.click("#import .primary")
	s.Do("choose the values", chromedp.SetValue("[name=values-1]", "stored:amount"))
	s.Until(`document.querySelector(".result td:last-child").textContent === "2"`)
	s.click("[value=replace]")
	s.click(".review .primary")
	s.Until(`document.querySelector(".table [aria-current]")?.textContent === "payment"`)
	s.expect("SELECT * FROM payment", "[[Bob 2]]")
}

// importAccounts applies a workbook after a dry run, without choosing it again.
func (s consoleShop) importAccounts() {
	s.Open("/admin/accounts/import")
	s.chooseWorkbook("staff.xlsx", workbooks.Sheet{{"Staff"}, {"Email", "Name"}, {"uli@" + domain, "Uli Roth"}})
	s.click("[value=import-try]")
	s.Text("uli@" + domain)

	s.click("[value=import-apply]")
	s.Text("shown only now")
}
