package web

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// A day at the console: nothing typed is lost, and the data come first.
func TestBrowserConsoleDay(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.MakeShop()
	n.MustSQL("UPDATE item SET name = '=1+1' || char(10) || hex(zeroblob(200)) || 'end', price = NULL WHERE id = 2")
	n.Command(password, "account", "add", "colleague@"+domain, "--admin", "--password-stdin")

	s := consoleShop{browser.New(t, n), n, browser.Checker(t)}
	s.Open("/sql/shop")
	s.LogIn("admin@"+domain, password)
	s.browseTable()
	s.copyAndUndo()
	s.saveAndUndo()
	s.keepChart()
	s.importWorkbook()
	s.importAccounts()
	s.keepDrafts()
}

func (s consoleShop) wantEditor(text string) {
	s.T.Helper()
	s.Until(fmt.Sprintf(`document.querySelector(".live #sql")?.value === %q`, text))
}

func (s consoleShop) browseTable() {
	s.Do("size the window", chromedp.EmulateViewport(1360, 820))
	s.Open("/sql/shop?_table=item")
	s.Until(`(() => {
		const area = document.querySelector(".result:has([role=grid])");
		const end = area && Math.min(innerHeight, area.getBoundingClientRect().bottom);
		return area?.querySelector("tr:nth-child(22)").getBoundingClientRect().bottom <= end;
	})()`)

	s.click(".result tr:first-child td:last-child")
	s.Key(kb.ArrowLeft + kb.ArrowDown + kb.Enter)
	s.Until(`document.querySelector(".value:not([hidden]) pre")?.textContent.endsWith("00end")`)
	s.Accessible(s.axe, "console-value")

	s.Until(`(() => {
		for (const key of ["ArrowDown", "ArrowRight"]) {
			document.activeElement.dispatchEvent(new KeyboardEvent("keydown", {key, shiftKey: true, bubbles: true}));
		}
		const clipboardData = new DataTransfer();
		document.dispatchEvent(new ClipboardEvent("copy", {clipboardData}));
		return clipboardData.getData("text/plain") === "\"'=1+1\n" + "0".repeat(400) + 'end"\t\nthing 3\t4.5';
	})()`)

	s.Key(kb.Escape + kb.PageDown + kb.PageDown + kb.PageDown)
	s.Until(`(area => area.scrollTop > 0 && area.querySelector("th").getBoundingClientRect().top >= area.getBoundingClientRect().top)(
		document.querySelector(".result"))`)

	s.click(".result th:last-child .head")
	s.click(`:popover-open a[href*="_notnull"]`)
	s.Text("of 119")
}

func (s consoleShop) wantCopied(text string) {
	s.T.Helper()
	s.Until(fmt.Sprintf(`((clipboardData) => {
		document.dispatchEvent(new ClipboardEvent("copy", {clipboardData}));
		return clipboardData.getData("text/plain") === %q;
	})(new DataTransfer())`, text))
}

func (s consoleShop) copyAndUndo() {
	const sql = `SELECT '+44 77' AS phone, '{"id":9007199254740993}' AS extra`
	withCtrl := func(key string) {
		s.Do("press Ctrl+"+key, chromedp.KeyEvent(key, chromedp.KeyModifiers(kb.ModifierCtrl)))
	}

	s.Open("/sql/shop?sql=" + url.QueryEscape(sql))
	s.click("[role=grid] td:first-child")
	s.wantCopied("+44 77")
	s.Key(kb.ArrowRight + kb.Enter)
	s.Until(`document.querySelector(".value pre").textContent === '{\n  "id": 9007199254740993\n}'`)
	withCtrl("a")
	s.wantCopied("phone\textra\n'+44 77\t" + `"{""id"":9007199254740993}"`)
	s.Text("Rows copied: 1.")

	s.run("SELECT 6 * 7|")
	s.Until(`document.querySelector(".result td").textContent === "42"`)
	s.click("#sql")
	withCtrl("z")
	s.wantEditor(sql)
	withCtrl("y")
	s.wantEditor("SELECT 6 * 7")
}

func (s consoleShop) saveAs(name string) {
	s.T.Helper()
	s.click(".menu:has(#save) summary")
	if name != "" {
		s.Do("name it", chromedp.SetValue("#save [name=name]", name), browser.Click("#save [name=shared]"))
	}
	s.click(`#save [type=submit]`)
	s.Until(`!document.querySelector("[open] > #save:not([data-typed])")`)
}

func (s consoleShop) saveAndUndo() {
	wantSaved := func(part string) {
		s.T.Helper()
		s.Until(fmt.Sprintf(`!!document.querySelector('.saved a[href*="%s"] .tag')`, part)) // the tag says that it is shared
	}

	s.Open("/sql/shop?sql=SELECT+111")
	s.saveAs("report")
	s.write("SELECT 222 |")
	s.saveAs("")
	s.Text("This changes the saved query “report”")
	s.Accessible(s.axe, "console-replace")
	s.click(".offer button")
	wantSaved("222")

	s.click(".history summary")
	s.click(".history button:last-child")
	s.Until(`document.querySelector("#save [name=replaces]").value === ""`)

	s.Open("/sql/shop?sql=SELECT+333")
	s.saveAs("report")
	s.Text("You have another query called “report”")
	wantSaved("222")
	s.click(".offer button")
	wantSaved("333")

	s.node.Command("", "schedule", "set", "admin@"+domain, "shop", "report", "--cron", "0 7 1 1 *")
	s.click(".saved button")
	s.Text("“report” was removed")
	s.Accessible(s.axe, "console-removed")
	s.click(".offer button")
	wantSaved("333")
	harness.WantAll(s.T, s.node.Outcome("schedule", "list"), "0 7 1 1 *")
}

func (s consoleShop) keepChart() {
	const sql = "SELECT date('2020-10-01', concat((id / 3) * (id / 3), ' months')) AS month, concat('plant ', id % 3) AS plant, " +
		"price / 9000 AS rate FROM item WHERE id < "
	s.Open("/sql/shop?_view=chart&_chart=line&_by=plant&sql=" + url.QueryEscape(sql+"9"))
	s.run(sql + "20|")
	s.Until(`document.querySelectorAll("g:has(polyline)").length === 3 && document.querySelectorAll(".curve circle").length === 18`)
	s.Accessible(s.axe, "console-lines")
}

func (s consoleShop) keepDrafts() {
	const first, second = "SELECT secret, ", "SELECT other, "
	s.Open("/sql/shop")
	s.click(".drafts > button")
	s.wantEditor("")
	s.write(first + "|")
	s.click(".side .table a")
	s.wantEditor("SELECT * FROM item")
	s.Until(`!history.back()`)
	s.wantEditor(first)

	s.click(".drafts > button")
	s.wantEditor("")
	s.write(second + "|")
	s.Open("/sql/shop")
	s.wantEditor(second)

	s.click(".drafts [aria-current] + button")
	s.wantEditor(first)
	s.click(".toast button")
	s.wantEditor(second)

	s.logInAfterExpiry("admin")
	s.wantEditor(second)
	s.click(`.drafts [title^="SELECT secret"]`)
	s.wantEditor(first)

	s.logInAfterExpiry("colleague")
	s.wantEditor("")
	s.Until(`!/secret,|SELECT 333/.test(document.body.innerHTML + JSON.stringify(localStorage))`)
}

// logInAfterExpiry ends the browser's session without logging out, which would empty its storage.
func (s consoleShop) logInAfterExpiry(account string) {
	s.T.Helper()
	s.ForgetCookies()
	s.Open("/sql/shop")
	s.LogIn(account+"@"+domain, password)
}
