package web

import (
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// palette presses Ctrl+K and types on without waiting.
func palette(b *browser.Browser, keys string) {
	b.T.Helper()
	press := input.DispatchKeyEventParams{Type: "rawKeyDown", Key: "k", Code: "KeyK", Modifiers: 2}
	if _, err := chromedp.Call(b.Ctx, input.DispatchKeyEvent, press); err != nil {
		b.T.Fatal(err)
	}
	b.TypeAhead(keys)
}

// The typed words are full of mail shortcuts: e archives, s stars and # deletes.
func TestBrowserPaletteOnASlowLink(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 4)
	d.node.Command("", "database", "add", "sales")
	link := d.SlowLink()
	arrives := func(condition string) {
		t.Helper()
		d.holds(`document.readyState === "complete" && !$("#palette[open]") && %s`, condition)
	}
	d.Open("/mail")
	d.holds(`$(".live")`)
	d.TypeAhead("j")
	palette(d.Browser, "case03"+kb.Enter+"es#") // the list's script is not loaded yet
	arrives(`$(".thread h1")?.innerText === "Task 03"`)
	palette(d.Browser, "archive"+kb.Enter)
	d.tasksIn("Archive", "03")

	d.Open("/mail")
	d.holds(`$(".live")`)
	d.TypeAhead("gajs") // these wait for a page, and the palette waits for them
	palette(d.Browser, "sees#")
	d.holds(`$("#palette[open] input")?.value === "sees#"`)
	d.tasksIn("INBOX", "01* 02 04")
	link.Down.Store(true)
	d.TypeAhead("e" + kb.Enter)
	d.Text("The search failed")
	link.Down.Store(false)
	d.TypeAhead(kb.Escape)
	palette(d.Browser, "sales"+kb.Enter)
	arrives(`location.pathname === "/sql/sales"`)
	d.tasksIn("INBOX", "01* 02 04")
	d.Absent("Linearizable")
	d.Absent("leader")

	palette(d.Browser, "Dinner with Bob tomorrow at 7"+kb.ArrowDown+kb.Enter)
	arrives(`$("#reading")?.innerText.includes("Assumed 19:00")`)
	d.holds(`$("[name=title]:focus")`)
	d.TypeAhead(kb.Enter)
	d.holds(`!$("#editor")`)
	palette(d.Browser, "bob")
	d.holds(`["Contacts", "Mail", "Calendar"].every((kind) => $("#palette [aria-label=" + kind + "] a"))`)
	d.Accessible(browser.Checker(t), "palette")
	d.TypeAhead(kb.Enter)
	arrives(`$(".sheet h2")?.innerText.startsWith("bob@")`)
	palette(d.Browser, "case02"+kb.Enter)
	arrives(`$(".thread h1")?.innerText === "Task 02"`)
	palette(d.Browser, "reply")
	d.holds(`$("#hit0")?.innerText.startsWith("Reply")`)
	d.TypeAhead(kb.Enter + "Yes, see you")
	d.holds(`$(".paper")?.innerText.startsWith("Yes, see you")`)
}

func TestBrowserSearchAndEventsWithoutScript(t *testing.T) {
	t.Parallel()
	a, ann, bob := newAgenda(t), "ann@"+domain, "bob@"+domain
	for uid, class := range map[string]string{"open": "PUBLIC", "secret": "PRIVATE"} {
		davAt(a.node, bob, "PUT", "/dav/calendars/"+bob+"/calendar/"+uid+".ics", harness.DAVEvent(uid,
			"SUMMARY:Choir "+uid, "CLASS:"+class, "DTSTART:20410107T180000Z", "DTEND:20410107T190000Z",
			"RRULE:FREQ=WEEKLY", "URL:https://far.example/choir"))
	}
	a.WithoutScript()
	a.Open("/search?q=choir")
	a.Text("No results")
	a.node.Command("", "calendar", "share", bob, "Calendar", ann, "read")
	a.click("#open-palette")
	a.click(".everywhere button", "q", "choir")
	a.Absent("secret")
	a.click(".hits a")
	a.Shots("event-duplicate")
	a.click("#duplicate")
	a.click("#save", "title", "My choir")
	a.synced("ann", "calendar", "SUMMARY:My choir", "20410107T190000", "far.example/choir", "!UID:open", "!WEEKLY")

	for line, rule := range map[string]string{
		"Standup every weekday 9:15":                    "BYDAY=MO,TU,WE,TH,FR",
		"Sprint planning every 2 weeks on Monday 10-11": "INTERVAL=2",
		"Book club first Monday of every month 7pm":     "BYDAY=1MO",
	} {
		a.Open("/calendar/edit?text=" + line)
		a.click("#save")
		a.synced("ann", "calendar", rule)
	}
	a.Open("/calendar/edit?text=Dinner at 7 every day except 3/4")
	a.Text("repetition: except, 3/4.")
	a.Shots("event-unclear")

	a.node.Put("ann", "INBOX", 0, "From: Bob <"+bob+">\nTo: "+ann+"\nSubject: Re: Budget\n\nHi. Is 5 May 2041 at 3pm good?\n")
	a.Open("/sql/mail?sql=SELECT subject FROM message WHERE subject = 'Re: Budget'")
	a.click(".result .message a")
	a.click(`[href^="/calendar/edit?message"]`)
	a.has(`[name=guests][value=""]`)
	a.Shots("event-from-message")
	a.run(`document.querySelector("[name=suggested]").checked = true`)
	a.click("#save")
	a.synced("ann", "calendar", "SUMMARY:Budget", "20410505T150000", "/mail/b/", "mailto:"+bob)

	a.node.Command("", "addressbook", "import", ann, a.file("born.vcf", []byte(
		"BEGIN:VCARD\nVERSION:3.0\nFN:Lea\nBDAY:2000-02-29\nEND:VCARD\n"+
			"BEGIN:VCARD\nVERSION:4.0\nFN:Max\nBDAY:--0228\nEND:VCARD\n")))
	a.Open("/calendar?view=day&date=2041-02-28")
	a.Text("Lea’s birthday (41)")
	a.Shots("birthdays")
	a.click("#show--2")
	a.Absent("Lea’s")
	a.click("#show--2")
	a.click(`[title^="Max’s birthday,"]`)
	a.Until(`document.querySelector(".sheet h2").innerText === "Max"`)
}
