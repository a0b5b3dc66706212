package web

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/await"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

func newAdminBrowser(t *testing.T, path string, flags ...string) (*harness.Node, *browser.Browser) {
	n, _ := harness.NewTLSNode(t, append([]string{"--resolver", "off"}, flags...)...)
	b := browser.New(t, n)
	b.Do("a desk", chromedp.EmulateViewport(1280, 800))
	b.Open(path)
	b.LogIn("admin@"+domain, password)
	return n, b
}

// middleOf returns the middle of an element.
func middleOf(b *browser.Browser, selector string) (x, y float64) {
	b.T.Helper()
	b.Do("find "+selector, chromedp.WaitReady(selector))
	at, err := chromedp.Run(b.Ctx, chromedp.Evaluate[[2]float64](fmt.Sprintf(
		`(r => [r.x + r.width/2, r.y + r.height/2])(document.querySelector(%q).getBoundingClientRect())`, selector)))
	if err != nil {
		b.T.Fatal(err)
	}
	return at[0], at[1]
}

// uncovered waits until a click on the middle of an element would reach it.
func uncovered(b *browser.Browser, selector string) {
	b.T.Helper()
	x, y := middleOf(b, selector)
	b.Until(fmt.Sprintf(`!!document.querySelector(".toast") && document.elementFromPoint(%f, %f).closest(%q) !== null`, x, y, selector))
}

func TestBrowserSecondClickSparesTheNextRow(t *testing.T) {
	t.Parallel()
	zone := harness.NewZone(t, harness.StrangerRecords("here.example")...)
	n, b := newAdminBrowser(t, "/admin", "--resolver", zone.Address)
	n.Command("", "spam", "settings", "--challenge-from", "0")
	n.Command("", "spam", "challenge", "admin@"+domain, "refuse")
	for _, sender := range []string{"bea", "cem", "dee"} {
		n.Challenged(sender+"@here.example", sender, "", "admin@"+domain)
	}

	// The second click comes as soon as the next row is there, however slow this machine is.
	b.Open("/mail/challenged")
	x, y := middleOf(b, ".people li button")
	b.Do("click twice", chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`document.addEventListener("tv:shown", () => {
		const click = new MouseEvent("click", {detail: 2, bubbles: true, cancelable: true});
		window.taken = document.elementFromPoint(%f, %f).closest("button").dispatchEvent(click);
	}, {once: true})`, x, y)), chromedp.MouseClickXY(x, y))
	b.Until(`window.taken === false && document.querySelectorAll(".people li").length === 2`)

	b.Do("mean the next row", browser.Click(".people li button"))
	b.Until(`document.querySelectorAll(".people li").length === 1`)
	if got := n.MailboxSize("admin", "INBOX"); got != 2 {
		t.Errorf("%d messages were delivered, want 2", got)
	}
}

func TestBrowserUndoOutlastsOtherNotices(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 3)
	d.Do("a phone", chromedp.EmulateViewport(390, 844))
	d.Do("let no notice expire, however slow this machine is", chromedp.Evaluate[chromedp.Void](`{
		const plain = setTimeout;
		window.setTimeout = (run, delay) => plain(run, delay < 5000 ? delay : 1e9);
	}`))
	d.TypeAhead("jo")
	d.reads(1)
	d.TypeAhead("#")
	d.reads(2)
	d.Text("Undo")

	d.node.Put("admin", "INBOX", 0, "From: Kim <kim@far.example>\nSubject: Meanwhile\n\nHello\n")
	d.holds(`[...document.querySelectorAll(".toast")].some((toast) => toast.textContent.includes("Meanwhile"))`)
	uncovered(d.Browser, `.answer [data-key="r"]`)
	uncovered(d.Browser, `.reader [value="trash"]`)
	d.Shots("mail-notices")
	d.TypeAhead("s")
	d.holds(`$('.reader [aria-pressed="true"]')`)

	d.Follow("Undo")
	d.node.Wait("the message to return", func() bool { return d.node.MailboxSize("admin", "INBOX") == 4 })
}

// Mail that arrives after all of a folder was selected is listed, and not selected.
func TestBrowserSelectionOfAllSparesLaterMail(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 55)
	d.Do("select all", browser.Click(".mails .pick:has([data-all])"), browser.Click(".every input"))
	d.node.Put("admin", "INBOX", 0, "From: Kim <kim@far.example>\nSubject: Meanwhile\n\nHello\n")
	d.holds(`$(".head .range").textContent.includes("56") && $(".chosen").textContent.includes("55")`)

	d.Do("archive", browser.Click(`.mails > .acts [value="archive"]`))
	d.lists(1)
	d.holds(`$(".mail").textContent.includes("Meanwhile")`)
}

func TestBrowserShowsControlsAfterRefusal(t *testing.T) {
	t.Parallel()
	const dan = "dan@" + domain
	n, b := newAdminBrowser(t, "/admin")
	n.Command(password, "account", "add", dan, "--password-stdin")
	n.Command("", "account", "remove", dan)
	n.Command(password, "account", "add", dan, "--password-stdin")

	b.Open("/admin/accounts")
	b.Do("restore", browser.Click("#removed button[name=name]"), chromedp.WaitVisible("#removed [name=as]:focus"))
	b.Press("daniel@" + domain + "\r")
	b.Until(`!!document.querySelector('tbody a[href*="daniel"]')`)
}

// A page that follows the server goes on after a refusal, and keeps the refusal, the text and the focus.
func TestBrowserFollowsAfterRefusal(t *testing.T) {
	t.Parallel()
	n, b := newAdminBrowser(t, "/admin/cluster")
	b.Send("service-name", "", "name", "not a name")
	b.Do("be refused", chromedp.WaitVisible("main .notice.fail"))
	b.Do("go on typing", browser.Click(browser.Form("service-name")+" [name=name]"))

	n.Command("", "listen", "sql", "127.0.0.1:0")
	b.Until(`!document.querySelector('form:has([value="listen"])')`)
	b.Until(`document.activeElement.value === "not a name" && !!document.querySelector("main .notice.fail")`)
}

func TestBrowserAsksBeforeTypedTextGoes(t *testing.T) {
	t.Parallel()
	const name = `form:has([value="account-add"]) [name=name]`
	_, b := newAdminBrowser(t, "/admin")
	b.Do("type", browser.Click(`.side [href="/admin/accounts"]`), browser.Click("details.add summary"), chromedp.SendKeys(name, "Zoe"))

	for how, leave := range map[string]chromedp.Action[chromedp.Void]{
		"a link":             browser.Click(`.side [href="/admin/domains"]`),
		"a link to a room":   browser.Click(`.bar [href="/mail"]`),
		"the browser's Back": chromedp.Evaluate[chromedp.Void]("history.back()"),
	} {
		b.Do("leave by "+how, leave)
		await.True(t, "a question after "+how, func() bool { return len(b.Asked()) > 0 })
		b.Until(fmt.Sprintf(`location.pathname === "/admin/accounts" && document.querySelector(%q).value === "Zoe"`, name))
	}

	b.Agree(true)
	b.Do("leave", browser.Click(`.side [href="/admin/domains"]`))
	b.Until(`location.pathname === "/admin/domains"`)
}

func TestBrowserToastLeavesSaveFree(t *testing.T) {
	t.Parallel()
	_, b := newAdminBrowser(t, "/admin/accounts/admin@"+domain)
	b.Unfold("#display-name")
	b.Do("save", chromedp.SendKeys("#display-name", "Ann"), browser.Click(".savebar .primary"))
	b.Do("be told", chromedp.WaitVisible(".toast"))
	b.Unfold("#display-name")
	b.Do("type again", chromedp.SendKeys("#display-name", "a"), chromedp.WaitVisible(".savebar"))
	b.Until(`document.querySelector(".toast").getBoundingClientRect().right <= document.querySelector(".savebar").getBoundingClientRect().left`)
	b.Shots("toast-beside-savebar")
}

func TestBrowserParameterMayBeNamedLikeAProperty(t *testing.T) {
	t.Parallel()
	n, b := newAdminBrowser(t, "/admin")
	n.Command("", "database", "add", "shop", "--dialect", "auto", "--owner", "admin@"+domain)
	b.Open("/sql/shop?sql=" + url.QueryEscape("SELECT :method || :elements"))
	b.Do("run", chromedp.SendKeys("#ask [name=method]", "credit"), chromedp.SendKeys("#ask [name=elements]", "card"), browser.Click("#ask .primary"))
	b.Text("creditcard")
	b.Until(`location.search.includes("method=credit") && !location.search.includes("_write")`)
}

func newTableEditor(t *testing.T) (*harness.Node, *browser.Browser) {
	n, b := newAdminBrowser(t, "/admin")
	n.Command("", "database", "add", "shop", "--dialect", "auto", "--owner", "admin@"+domain)
	n.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE t (id integer PRIMARY KEY, a text, b text); INSERT INTO t VALUES (1, 'a', 'b'), (2, 'c', 'd')")
	b.SlowLink()
	b.Open("/sql/shop?_write=1&sql=" + url.QueryEscape("SELECT * FROM t"))
	return n, b
}

func TestBrowserKeysWaitForTheirCell(t *testing.T) {
	t.Parallel()
	n, b := newTableEditor(t)
	b.Do("click", browser.Click(`.cell[value="id=1/a"]`))
	b.TypeAhead("1250\r")
	b.Until(`document.querySelector('.cell[value="id=1/a"]')?.textContent === "1250"`)
	if got := string(n.Plain("sql", "-d", "shop", "-c", "SELECT a FROM t")); !strings.Contains(got, "1250") {
		t.Errorf("the column has %s, want 1250", got)
	}
}

// The second click comes while the edit is on its way, and must not send it again.
func TestBrowserQuickClicksSaveACellOnce(t *testing.T) {
	t.Parallel()
	_, b := newTableEditor(t)
	b.Do("edit", browser.Click(`.cell[value="id=1/a"]`), chromedp.WaitVisible(".editor [name=value]:focus"))
	b.Press("new")
	b.Do("click on two cells", chromedp.Evaluate[chromedp.Void](
		`for (const place of ["id=1/b", "id=2/b"]) document.querySelector('.cell[value="' + place + '"]').click()`))
	b.Until(`document.querySelector(".editor [name=value]")?.value === "d" && !document.querySelector(".notice.fail") &&
		document.querySelector('.cell[value="id=1/a"]').textContent === "new"`)
}

// A form that a refresh puts elsewhere in the page keeps its recipients and its caret.
func TestBrowserReplySurvivesItsConversation(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 1)
	d.node.Put("admin", "INBOX", 0, "From: kim@far.example\nCc: cara@far.example\nSubject: Offer\nMessage-ID: <1@x>\n\nHello\n")
	d.Open("/mail/search?q=offer")
	d.holds(`$(".live")`)
	d.TypeAhead("joaBetween us:")
	d.holds(`$("#write [name=draft]").value`)
	d.Do("remove Kim", browser.Click(`.recipient[data-address^="kim"] button + button`), browser.Click(".paper"),
		chromedp.Evaluate[chromedp.Void](`getSelection().setPosition(document.createTreeWalker(document.querySelector(".paper"), 4).nextNode(), 8)`))

	c := d.node.RawIMAP("admin")
	defer c.Close()
	c.Must("SELECT INBOX", `STORE 2 +FLAGS (\Deleted)`, "EXPUNGE")
	d.holds(`!$(".letter")`)
	d.TypeAhead("all")
	d.writes("Between allus:")
	d.holds(`[...document.querySelectorAll(".recipient")].map((chip) => chip.dataset.address).join() === "cara@far.example"`)
}

func TestBrowserUndoLeavesAReplyOpen(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 2)
	d.TypeAhead("jorHalf")
	d.writes("Half")
	d.Do("trash the other row", chromedp.Evaluate[chromedp.Void](`document.querySelector('.mail:last-child [value="trash"]').click()`))
	d.holds(`document.querySelectorAll(".mail").length === 1`)
	d.Follow("Undo")
	d.holds(`document.querySelectorAll(".mail").length === 2`)
	d.writes("Half")
}

func TestBrowserUnfoldsAboveAReplyAndAfterIt(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 1)
	const head = "From: kim@far.example\nSubject: Offer\n"
	d.node.Put("admin", "INBOX", 3, head+"Message-ID: <1@x>\n\nFirst\n", head+"Message-ID: <2@x>\nReferences: <1@x>\n\nSecond\n",
		head+"Message-ID: <3@x>\nReferences: <1@x>\n\nThird\n")
	d.Open("/mail")
	d.Follow("Third")
	d.Do("reply", browser.Click(`.answer [data-key="r"]`), chromedp.WaitVisible(".paper:focus"))
	d.TypeAhead("Half")

	d.Do("unfold", browser.Click("a.folded:first-of-type"))
	d.holds(`document.querySelectorAll(".letter").length === 2 && $("#write [name=draft]").value`)
	d.writes("Half")
	d.holds(`new URLSearchParams(location.search).has("show")`)

	d.Do("discard", browser.Click(`#write [value="discard"]`))
	d.holds(`!$("#write")`)
	d.Do("unfold", browser.Click(`.thread [data-key=";"]`))
	d.holds(`document.querySelectorAll(".letter").length === 3`)
}

func TestBrowserAsksBeforeAnExtendedRuleGoes(t *testing.T) {
	t.Parallel()
	_, b := newAdminBrowser(t, "/mail/settings/filters?from=kim@far.example")
	b.Do("add a condition", browser.Click("#more0"))
	b.Until(`!!document.querySelector("#rule[data-typed]")`)
	b.Do("leave", browser.Click(`.bar [href="/mail"]`))
	await.True(t, "a question", func() bool { return len(b.Asked()) > 0 })
}
