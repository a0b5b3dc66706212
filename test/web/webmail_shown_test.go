package web

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"trivet/test/internal/browser"
)

// A reply keeps its recipient while a colleague's message arrives, takes a template, and is scheduled.
func TestBrowserReplyStaysWithItsMessage(t *testing.T) {
	t.Parallel()
	d, axe := newMailDayOf(t, 1), browser.Checker(t)
	d.node.Put("admin", "INBOX", 0, "From: Kim <kim@far.example>\nSubject: Order\nMessage-ID: <kim@x>\n\nMy IBAN is DE02.\n")
	d.Open("/mail/search?q=order")
	d.holds(`$(".live")`)
	d.TypeAhead("jrThank you.")
	d.writes("Thank you.")

	d.node.Put("admin", "INBOX", 0, "From: Bob <bob@"+domain+">\nSubject: Fwd: Order\nMessage-ID: <bob@x>\nReferences: <kim@x>\n\nBetween us\n")
	d.holds(`$(".newer").innerText.includes("newer message from Bob") && $(".paper:focus")`)
	d.addresses("kim@far.example")
	d.Accessible(axe, "mail-newer")

	const more = `#write details:has([name=template]) > summary`
	d.tap(more)
	d.Do("save a template", chromedp.SendKeys("[name=template]", "Thanks"+kb.Enter))
	d.Text("Template saved")
	d.writes("Thank you.")
	d.tap(more)
	d.Do("save it again", chromedp.SendKeys("[name=template]", "Thanks"+kb.Enter))
	d.holds(`$("#objection button") && !$(".busy")`)
	d.Accessible(axe, "mail-template-exists")
	d.tap("#objection button")
	d.holds(`!$("#objection") && $(".paper:focus")`)

	d.TypeAhead("Dear Kim," + kb.Enter)
	d.writes("Dear Kim,")
	d.tap(more)
	d.tap(`[value="template:Thanks"]`)
	d.holds(`/^Dear Kim,\s+Thank you\.\s+Thank you\.\s+Kim wrote/.test($("#write:not([inert]) .paper")?.innerText)`)

	d.tap(`#write details:has([name=when]) > summary`)
	d.Shots("mail-send-later")
	d.tap(`[value="later:tomorrow"]`)
	d.holds(`$(".waiting")?.innerText.includes("Reply scheduled") && !$("#write")`)
	d.Accessible(axe, "mail-reply-scheduled")
	d.tap(`.answer [data-key=r]`)
	d.addresses("bob@" + domain)

	d.Open("/mail/settings/templates?template=Thanks")
	d.Text("Thank you.")
	d.Absent("IBAN")
	d.Accessible(axe, "mail-template")
	d.tap(`[name=remove][value=Thanks]`)
	d.holds(`$("dialog[open] [data-question]")`)
	d.Accessible(axe, "mail-question")
	d.tap("dialog .danger")
	d.Text("None yet.")
}

// A colleague's work reaches the page, also while a note is being typed.
func TestBrowserShowsTeamworkAtOnce(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 1)
	d.node.Command("", "account", "access", "add", "admin@"+domain, "bob@"+domain, "send")
	d.TypeAhead("jo")
	d.Text("Nobody has taken this")
	d.Do("type a note", chromedp.SendKeys("#note", "Half a"))

	other := mailDay{d.NewTab(), d.node}
	other.Open("/mail")
	other.tap(".mail > a")
	other.tap(`[data-focus=take]`)
	other.Text("You have taken this")
	other.Do("add a note", chromedp.SendKeys("#note", "Called her"), browser.Click("[value=note]"))
	other.holds(`$(".note")`)

	d.holds(`$(".note")?.innerText.includes("Called her") && $("[value=release]") && $("#note").value === "Half a"`)
	other.Accessible(browser.Checker(t), "mail-team")

	other.tap(`.note button`)
	other.holds(`$("dialog[open] [data-question]")`)
	other.Shots("mail-note-question")
	other.tap("dialog .danger")
	d.holds(`!$(".note") && $("#note").value === "Half a"`)
}

func TestBrowserAsksBeforeAnOlderTabSends(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 1)
	d.TypeAhead("jrPrice is 100")
	d.writes("Price is 100")
	d.holds(`$("#write").draft.value && $("#write output").textContent === "Saved"`)

	other := mailDay{d.NewTab(), d.node}
	other.Open("/mail")
	other.Do("open the draft", chromedp.Evaluate[chromedp.Void](`[...document.links].find((a) => a.innerText.includes("Drafts")).click()`))
	other.Text("Re: Task 01")
	other.tap(".mail > a")
	other.writes("Price is 100")
	other.holds(`window.first = $("#write").draft.value`)
	other.tap(".paper")
	other.TypeAhead("Correction: 200. ")
	other.holds(`$("#write").draft.value !== window.first`)

	d.tap(`#write [value=send]`)
	d.Text("changed in another window")
	d.Accessible(browser.Checker(t), "mail-changed-elsewhere")
	d.tap(`#objection a`)
	d.holds(`$(".paper")?.innerText.includes("Correction: 200")`)
}

func TestBrowserAsksWhetherAMessageWasSent(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 1)
	d.TypeAhead("jrDone")
	d.writes("Done")
	d.holds(`Object.defineProperty(XMLHttpRequest.prototype, "onloadend", {configurable: true, set() {}}) && true`)
	d.sendByKeys()
	d.holds(`localStorage.unsent`)
	d.bobGets("Done")

	d.Agree(true)
	d.Open("/mail")
	d.holds(`!localStorage.unsent && !$(".unsent")`)
}
