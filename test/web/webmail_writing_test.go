package web

import (
	"image/color"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// writes waits until the editor begins with a text and takes input.
func (d mailDay) writes(text string) {
	d.T.Helper()
	d.holds(`$("#write:not([inert]) .paper")?.innerText.startsWith(%q)`, text)
}

// addresses waits for the checked chips; "!" precedes an invalid one.
func (d mailDay) addresses(want string) {
	d.T.Helper()
	d.holds(`[...document.querySelectorAll(".recipient")].map((chip) =>
		chip.matches(".invalid") ? "!" + chip.title : chip.dataset.address).join(" ") === %q`, want)
}

func (d mailDay) sendByKeys() {
	d.T.Helper()
	d.Do("send", chromedp.KeyEvent(kb.Enter, chromedp.KeyModifiers(kb.ModifierCtrl)))
}

// bobGets waits for the only message to bob.
func (d mailDay) bobGets(wants ...string) {
	d.T.Helper()
	d.node.Wait("the message", func() bool { return d.node.MailboxSize("bob", "INBOX") == 1 })
	got := newest(d.node, "bob", "INBOX")
	for _, want := range wants {
		if err := harness.Contains(got, want); err != nil {
			d.T.Error(err)
		}
	}
}

// endSession ends the browser's session but leaves its storage, as expiry does.
func (d mailDay) endSession() {
	d.node.Command(password, "account", "password", "admin@"+domain, "--password-stdin")
}

// A user replies, discards and undoes, leaves, and forwards a ticket, never waiting for the page.
func TestBrowserWritingOnASlowLink(t *testing.T) {
	t.Parallel()
	d, bob := newMailDayOf(t, 2), "bob@"+domain
	d.node.Put("admin", "Sent", 0, "To: Bob Müller <"+bob+">, bonnie@far.example\n\nHello\n")
	d.node.Put("admin", "INBOX", 0, `From: Shop <shop@far.example>
Subject: Your ticket
Message-ID: <ticket@far.example>
Content-Type: multipart/related; boundary=b

--b
Content-Type: text/html

<table width=600><tr><td style="background:#123456;color:#fff">Gate 7<tr><td><img src="cid:code@x"></table>
--b
Content-Type: image/png
Content-ID: <code@x>
Content-Transfer-Encoding: base64

`+harness.Picture(color.Black)+"\n--b--\n")
	d.SlowLink()
	d.Open("/mail/search?q=ticket")
	d.holds(`$(".live")`)

	d.TypeAhead("jrThanks a lot")
	d.writes("Thanks a lot")
	d.holds(`box("#write").top > box(".letter").bottom && box(".paper").bottom < innerHeight &&
		$(".list h1").innerText.includes("ticket")`)
	d.Shots("mail-reply")
	d.tap("[value=discard]")
	d.Text("Discarded")
	d.TypeAhead("zOh. ")
	d.writes("Oh. Thanks a lot")
	d.tap(".reader .back")
	d.tap(".toast a")
	d.writes("Oh. Thanks a lot")

	d.Open("/mail/search?q=from:shop")
	d.holds(`$(".live")`)
	d.TypeAhead("jfmull" + kb.Enter + "Roe, Jo <jo@far.example>,oops;" + bob + " ")
	d.addresses(bob + " jo@far.example !oops")
	d.holds(`$("#to-summary").textContent.includes("Invalid address: oops")`)
	d.TypeAhead("bo")
	d.holds(`$("#" + $("#to").getAttribute("aria-activedescendant"))?.innerText === "bonnie@far.example"`)
	d.Accessible(browser.Checker(t), "mail-forward")
	d.TypeAhead(kb.Backspace + kb.Backspace)
	d.sendByKeys()
	d.holds(`$("#objection")?.innerText.includes("oops") && $("#to:focus") && !$(".busy")`)
	d.TypeAhead(kb.ArrowLeft + kb.Enter + "@far.example" + kb.Enter + strings.Repeat(kb.ArrowLeft, 2) + kb.Delete)
	d.addresses(bob + " oops@far.example")
	d.Do("paste rows of a table", chromedp.Evaluate[chromedp.Void](`{
		const clipboardData = new DataTransfer();
		clipboardData.setData("text/plain", "Al\tal@far.example\r\nCy\tcy@far.example\r\n");
		document.activeElement.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
	}`))
	d.addresses(bob + " oops@far.example al@far.example cy@far.example")
	d.TypeAhead(strings.Repeat(kb.Backspace, 6) + kb.Tab + kb.Tab + "For you")
	d.sendByKeys()
	d.holds(`$(".toast")?.innerText.includes("Sent in") && $(".thread") && !$("#write, .unsent")`)
	d.bobGets("<div>For you</div>", "background:#123456", `"cid:code@x"`, "image/png")
}

// An earlier message opens while the user replies, and a long text scrolls on a phone.
func TestBrowserWritingWithinAConversation(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 1)
	const from = "From: bob@" + domain + "\nSubject: Plan\n"
	d.node.Put("admin", "INBOX", 2, from+"Message-ID: <1@x>\n\nFirst\n",
		from+"References: <1@x>\nContent-Type: text/html\n\n<p>Second\n")
	d.SlowLink()
	d.Open("/mail/search?q=second")
	d.holds(`$(".live")`)
	d.TypeAhead("jrAs you said")
	d.writes("As you said")
	d.Do("open the first message", browser.Click(".folded"))
	d.holds(`$(".letter .text")?.innerText.includes("First")`)
	d.TypeAhead(" before" + strings.Repeat(kb.Enter, 40))
	d.writes("As you said before")
	d.Do("a phone", chromedp.EmulateViewport(390, 844))
	d.holds(`box(".paper > :last-child").bottom <= box(".quotation").top && box(".write .head").top === 0`)
	d.holds(`$(".quotation").open = true, $("[value=edit-quote]").scrollIntoView({block: "center"}), true`)
	d.tap("[value=edit-quote]")
	d.holds(`$(".paper blockquote")?.innerText.includes("Second") && !$(".quotation")`)
	d.writes("As you said before")
}

func TestBrowserAnswersBetweenQuotedLines(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]string{
		"by the browser's command": "true",
		"without it": `document.execCommand = (command, ...rest) => command !== "insertNewlineInQuotedContent" &&
			Document.prototype.execCommand.call(document, command, ...rest), true`,
	} {
		t.Run(name, func(t *testing.T) {
			d := newMailDayOf(t, 1)
			d.node.Put("admin", "INBOX", 0, "From: bob@"+domain+"\nSubject: Questions\n\n> Who?\nWhen? Where?\nWhy?\n")
			d.Open("/mail/search?q=questions")
			d.holds(`$(".live")`)
			d.TypeAhead("jrSee below")
			d.writes("See below")
			d.holds("%s", prepare)

			d.holds(`getSelection().setPosition(document.createTreeWalker($(".paper blockquote"), NodeFilter.SHOW_TEXT).nextNode(), 1), true`)
			d.TypeAhead(kb.Enter)
			d.holds(`!$(".paper").innerText.includes("Who?") && document.execCommand("undo")`)
			d.holds(`$(".paper").innerText.includes("Who?") && getSelection().isCollapsed`)

			for _, line := range [][2]string{{"Who?", "Me"}, {"When?", "Now"}, {"Why?", "For fun"}} {
				d.holds(`(() => {
					const question = %q, texts = document.createTreeWalker($(".paper"), NodeFilter.SHOW_TEXT);
					while (!texts.nextNode().data.startsWith(question));
					return getSelection().setPosition(texts.currentNode, question.length), true;
				})()`, line[0])
				d.TypeAhead(kb.Enter + line[1])
			}

			d.sendByKeys()
			d.bobGets("> Who?\r\nMe\r\n> When?\r\nNow\r\n>", "Where?\r\n> Why?\r\nFor fun")
		})
	}
}

// Text and files survive the end of the session, a reload and another account's login.
func TestBrowserWritingOutlivesTheSession(t *testing.T) {
	t.Parallel()
	d, file := newMailDayOf(t, 1), filepath.Join(t.TempDir(), "plan.txt")
	if err := os.WriteFile(file, []byte("beans"), 0o600); err != nil {
		t.Fatal(err)
	}
	link := d.SlowLink()
	d.Open("/mail")
	d.holds(`$(".live")`)
	d.TypeAhead("jr")
	d.writes("")
	d.endSession()
	d.TypeAhead("Private words")
	d.Do("attach", chromedp.SetUploadFiles("#file", []string{file}))
	d.sendByKeys()
	d.holds(`$("#logged-out a:focus")`)
	d.Shots("mail-logged-out")
	d.Do("reload", chromedp.Reload())
	d.LogIn("admin@"+domain, password)
	d.writes("Private words")
	d.holds(`$("#write .files").textContent.includes("plan.txt") && !$(".unsent")`)

	d.endSession()
	d.TypeAhead("More. ")
	d.sendByKeys()
	d.tap("#logged-out a:focus")
	d.LogIn("bob@"+domain, password)
	d.Text("Another account wrote it")
	d.holds(`!document.body.innerHTML.includes("Private words")`)
	d.Open("/login?again")
	d.LogIn("admin@"+domain, password)
	d.tap(".unsent summary")
	d.tap(".unsent button")
	d.writes("More. Private words")

	// Without a connection, the text outlives its page.
	link.Down.Store(true)
	d.TypeAhead("Last. ")
	d.tap("#compose")
	d.holds(`$(".unsent pre")?.textContent.includes("Last. More.")`)
	link.Down.Store(false)
	d.tap(".unsent summary")
	d.tap(".unsent button")
	d.writes("Last. More.")
	d.sendByKeys()
	d.bobGets("Last. More. Private words", "plan.txt")
	d.holds(`!localStorage.unsent`)
	d.node.Wait("no draft", func() bool {
		return d.node.MailboxSize("admin", "Drafts")+d.node.MailboxSize("bob", "Drafts") == 0
	})
}

// Without JavaScript, the browser keeps the refused form, and posts it again after a login.
func TestBrowserWritingOutlivesTheSessionWithoutScript(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 1)
	d.WithoutScript()
	d.Open("/mail/compose?subject=Plan&to=bob@" + domain)
	d.endSession()
	d.Do("send", chromedp.SetValue("#text", "With care"), browser.Click("[value=send]"))
	d.Text("Log in in a new tab")
	tab, cancel := chromedp.NewContext(d.Tab)
	defer cancel()
	other := &browser.Browser{T: t, Tab: tab, Ctx: tab, Stop: func() {}, URL: d.URL}
	other.Open("/login")
	other.LogIn("admin@"+domain, password)
	other.Text("Task 01")
	d.Do("reload", chromedp.Reload())
	d.bobGets("With care")
}

func TestBrowserWritingDropsAndGuessesNothing(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 1)
	d.Open("/mail")
	d.holds(`$(".live")`)
	d.TypeAhead("cbo")
	d.holds(`$("#to[aria-activedescendant]")?.value === "bo"`)
	d.holds(`(($("#to").value = "ob"), $("#to").dispatchEvent(new Event("input", {bubbles: true})),
		$("#to").dispatchEvent(new KeyboardEvent("keydown", {key: "Enter", ctrlKey: true, bubbles: true})), true)`)
	d.addresses("!ob")
	d.holds(`$("#objection") && !$(".busy")`)

	d.Do("attach a file while the subject is too long", chromedp.Evaluate[chromedp.Void](`{
		const form = document.querySelector("#write"), dataTransfer = new DataTransfer();
		form.subject.value = "x".repeat(200000);
		dataTransfer.items.add(new File(["text"], "plan.txt"));
		form.dispatchEvent(new DragEvent("drop", { dataTransfer }));
	}`))
	d.Text("not attached: plan.txt")
}

func TestBrowserPasteKeepsMeaning(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 2)
	d.Open("/mail/compose?subject=Offer&to=bob@" + domain)
	d.Do("paste", browser.Click("#write:not([inert]) .paper"), chromedp.Evaluate[chromedp.Void](`{
		const clipboardData = new DataTransfer();
		clipboardData.setData("text/html", '<table><tr><td rowspan=2>Hall<td>12<tr><td>5</table><img src="/logo.png">' +
			'<p>It is <span style="text-decoration: line-through">not</span> included.</p><ol start=4><li>Agreed</ol>');
		document.activeElement.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
	}`))
	d.Text("were left out")

	d.sendByKeys()
	d.bobGets("\n| 5", "~~not~~", "4. Agreed")
}

func TestBrowserPasteKeepsColumns(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 2)
	d.Open("/mail/compose?subject=Debts&to=bob@" + domain)
	d.Do("paste", browser.Click("#write:not([inert]) .paper"), chromedp.Evaluate[chromedp.Void](`{
		const clipboardData = new DataTransfer();
		clipboardData.setData("text/plain", "\tPaid    Owed\r\n<i>\t100\r\n Bo\t\t250\r\n");
		document.activeElement.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
	}`))
	d.Text("250")
	d.TypeAhead("Thanks")

	d.sendByKeys()
	d.bobGets("\n        Paid    Owed", "\n<i>     100", "\n Bo             250", "\nThanks")
}
