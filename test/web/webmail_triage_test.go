package web

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/emersion/go-imap/v2"

	"trivet/internal/testkit/await"
	"trivet/test/internal/browser"
)

// tasksIn waits until a mailbox has exactly some tasks; "*" follows one that is starred.
func (d mailDay) tasksIn(mailbox, want string) {
	d.T.Helper()
	c := d.node.DialIMAP("admin")
	defer c.Close()
	await.Success(d.T, mailbox, func() error {
		box, err := c.Select(mailbox, &imap.SelectOptions{ReadOnly: true}).Wait()
		if err != nil {
			return err
		}
		var tasks []string
		for n := range box.NumMessages {
			found, err := c.Fetch(imap.SeqSetNum(n+1), &imap.FetchOptions{Envelope: true, Flags: true}).Collect()
			if err != nil || len(found) != 1 {
				return fmt.Errorf("%d messages, %v", len(found), err)
			}
			tasks = append(tasks, strings.TrimPrefix(found[0].Envelope.Subject, "Task "))
			if slices.Contains(found[0].Flags, imap.FlagFlagged) {
				tasks[n] += "*"
			}
		}
		slices.Sort(tasks)
		if strings.Join(tasks, " ") != want {
			return fmt.Errorf("it has %v, want %s", tasks, want)
		}
		return nil
	})
}

// A user works through an inbox of two pages on a slow link, and never waits for the page.
func TestBrowserTriageOnASlowLink(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 65)
	link := d.SlowLink()
	d.Open("/mail")
	d.holds(`$(".live")`)

	d.TypeAhead("vTax returns" + kb.Enter + kb.Escape) // nothing is selected
	d.TypeAhead("jeeeee")
	if n, _ := chromedp.Run(d.Ctx, chromedp.Evaluate[string](
		`document.querySelector(".subject").textContent`)); n != "Task 06" {
		t.Errorf("right after five keys the list begins with %q", n)
	}
	d.TypeAhead("xjxvTax returns" + kb.Enter + "s")
	d.tasksIn("Archive", "01 02 03 04 05")
	d.tasksIn("Tax returns", "06 07")

	d.Text("1–50 of 58")
	d.TypeAhead("oeej#vret" + kb.Enter)
	d.reads(13)
	d.tasksIn("Archive", "01 02 03 04 05 08* 09")
	d.tasksIn("Tax returns", "06 07 12")
	d.TypeAhead("zz")
	d.reads(11)
	d.tasksIn("Trash", "")

	d.holds(`$("iframe[data-ready]")`)
	d.Do("enter the message by keyboard", chromedp.Evaluate[chromedp.Void](`frames[0].focus()`))
	d.TypeAhead("x")
	d.Text("1 selected")
	d.Do("click into the message", browser.Click("iframe.html"))
	d.holds(`$(".reading:focus")`)
	d.TypeAhead("xj")
	d.reads(12)
	d.TypeAhead("rThanks, see you") // these would be shortcuts
	d.holds(`$(".paper")?.innerText.startsWith("Thanks, see you")`)
	d.Do("send", chromedp.KeyEvent(kb.Enter, chromedp.KeyModifiers(kb.ModifierCtrl)))
	d.Text("Sent in 10 seconds")

	d.Open("/mail")
	d.holds(`$(".live")`)
	d.TypeAhead("j" + strings.Repeat("j", 49) + "ejjso")
	d.reads(62)
	d.Text("51–55 of 55")
	d.TypeAhead(kb.Escape + "kkk/case3" + kb.Enter + "jee" + "gsj")
	d.holds(`$(".at .subject")?.textContent === "Task 08" && $(".list h1").innerText === "Starred"`)
	d.lists(2)
	d.tasksIn("Archive", "01 02 03 04 05 08* 09 30 31 59")
	d.tasksIn("Tax returns", "06 07")

	// An action that fails is taken back.
	link.Down.Store(true)
	d.TypeAhead("#")
	d.holds(`$(".toast") && document.querySelectorAll(".mail").length === 2`)
}

// A row's buttons act on that row, and not on the selection.
func TestBrowserQuickActions(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 4)
	d.SlowLink()
	d.Open("/mail")
	d.holds(`$(".live")`)
	d.TypeAhead("jx")
	d.holds(`!$(".mail:nth-child(3) .quick [value=archive]").click()`)
	d.holds(`!$(".mail:nth-child(2) .quick [value=trash]").click()`)
	d.tasksIn("Archive", "03")
	d.tasksIn("Trash", "02")
}

func TestBrowserDeletingForGoodAsksFirst(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 3)
	d.Open("/mail")
	d.holds(`$(".live")`)
	d.TypeAhead("j##")
	d.tasksIn("Trash", "01 02")
	d.Follow("Trash")
	d.lists(2)

	d.TypeAhead("j#")
	d.holds(`$("dialog[open] [data-question]")`)
	d.Shots("delete-question")
	d.tasksIn("Trash", "01 02")

	d.Do("agree", browser.Click("dialog button.danger"))
	d.tasksIn("Trash", "02")
	d.lists(1)
}

// If the form for a reply cannot be loaded, the rest of the sentence does not act as shortcuts.
func TestBrowserReplyFailsWhileTyping(t *testing.T) {
	t.Parallel()
	_, b := mailBrowser(t)
	b.Follow("Snow forecast")
	b.Until(mailProbe(`$(".live .thread") && !$(".loading")`))
	// The page's timers stand still from the failure on, so that no pause in the typing is seen.
	b.Until(mailProbe(`$('.reading [data-key="r"]').onclick = (e) => {
		e.preventDefault();
		e.stopPropagation();
		window.setTimeout = () => {};
	}`))
	b.TypeAhead("rFix it")
	b.Until(mailProbe(`!$(".mail :checked")`))
}
