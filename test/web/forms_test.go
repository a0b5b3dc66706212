package web

import (
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// One bar saves several forms. When one is refused, all keep what was typed.
func TestBrowserSaveBar(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	b := browser.New(t, n)
	b.Open("/admin")
	b.LogIn("admin@"+domain, password)
	b.Text("Get a certificate")
	checkFormLayout(mailChromium{b})
	b.Shots("right-to-left")
	b.Open("/admin/accounts/admin@" + domain)
	b.Unfold(".line form")
	save := browser.Click(".savebar .primary")
	b.Do("change", chromedp.SetValue("textarea[name=targets]", "nonsense"),
		browser.Click("[name=digest]"), chromedp.SetValue("[name=quota]", "500"))
	b.Shots("savebar")
	b.Do("be refused", save, chromedp.WaitVisible(`[name=targets][aria-invalid]`),
		chromedp.SetValue("textarea[name=targets]", "ann@elsewhere.example"), save)
	b.Until(`document.querySelector(".savebar").hidden`)
	b.Text("of 500 MB")
	b.Until(`document.querySelector("[name=digest]").defaultChecked &&
		document.querySelector("textarea[name=targets]").defaultValue.includes("ann@")`)
}

// checkFormLayout measures rows, type and cards, in both writing directions.
func checkFormLayout(w mailWindow) {
	w.resize(1280)
	w.Open("/admin/accounts")
	w.Until(mailProbe(`Math.abs(box("tbody tr").height - 40) < 2`))
	w.Open("/admin/spam/learning")
	const card = `"section.card:has(.stack)"`
	for _, holds := range []string{
		`["label", "main button"].map((s) => getComputedStyle($(s)))
			.every((s) => s.fontSize === "14px" && s.fontWeight === "500")`,
		`box(".stack").width > 400 && box(` + card + `).width - box(".stack").width < 60`,
		`box(` + card + ` + " h2").right < box(` + card + `).left`,
		`document.dir = "rtl", box(` + card + ` + " h2").left > box(` + card + `).right`,
		`box(".side").left >= box(".office").right - 1`,
	} {
		w.Until(mailProbe(holds))
	}
}

// Somebody makes a table, fills and corrects it, and shares a chart, all without writing a change
// in SQL.
func TestBrowserTableByForm(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.MakeShop()
	b := browser.New(t, n)
	b.Open("/sql/shop/table")
	b.LogIn("admin@"+domain, password)
	b.Do("create", chromedp.SetValue("[name=name]", "note"),
		chromedp.SetValue("[name=name0]", "title"), browser.Click("main .primary"))
	b.Do("insert", chromedp.WaitVisible("sql-editor.live"),
		chromedp.SendKeys(`[name="value.title"]`, "Frist\r"),
		browser.Click(`.cell[value="id=1/title"]`), chromedp.WaitVisible(".editor"))
	b.Key("First\r")
	b.Until(`document.activeElement.matches(".cell") &&
		document.activeElement.textContent === "First"`)
	for kind, rows := range map[string]string{"bar": "6", "line": "20"} {
		b.Open("/sql/shop?_view=chart&_chart=" + kind +
			"&sql=SELECT+name,price,id*id/9+AS+stock+FROM+item+LIMIT+" + rows)
		b.Do("share", browser.Click(".menu:has([name=shared]) summary"),
			browser.Click("[name=shared]"), chromedp.SendKeys(".views [name=name]", kind+"\r"))
		b.Until(`document.querySelector("#side").textContent.includes("` + kind + `team")`)
	}
	b.Open("/sql/shop/dashboard")
	b.Until(`document.querySelectorAll(".panels .legend li").length === 4`)
	b.Shots("dashboard")
}

// The wizard shows the records of mail as providers' forms take them, and orders the certificate.
func TestBrowserSetupCertificate(t *testing.T) {
	t.Parallel()
	n, a := harness.NewACMENode(t, harness.NewZone(t, "mail.test.example. A 127.0.0.1"))
	a.Choose(n, "http-01")
	b := browser.New(t, n)
	b.Open("/setup")
	b.LogIn("admin@"+domain, password)
	b.Text("0 of 4 are right")
	b.Until(`((values) => values.includes("v=DKIM1") && !values.includes('"'))(
		[...document.querySelectorAll(".record code")].map((c) => c.textContent).join())`)
	b.Text("terms of service of 127.0.0.1")
	b.Follow("Agree and order")
	b.Text("It is installed.")
	if !a.Shows(t, n.At("https"), "mail.test.example") {
		t.Error("the certificate is not served")
	}
}
