package test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/emersion/go-imap/v2"

	"trivet/internal/testkit/await"
)

// tasksIn waits until a mailbox has exactly some tasks; "*" follows one that is starred.
func (d mailDay) tasksIn(mailbox, want string) {
	d.t.Helper()
	c := d.node.dialIMAP("admin")
	defer c.Close()
	await.Success(d.t, mailbox, func() error {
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
		if slices.Sort(tasks); strings.Join(tasks, " ") != want {
			return fmt.Errorf("it has %v, want %s", tasks, want)
		}
		return nil
	})
}

// A user works through an inbox of two pages on a slow link, and never waits for the page.
func TestBrowserTriageOnASlowLink(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 65)
	link := d.slowLink()
	d.open("/mail")
	d.holds(`$(".live")`)

	d.typeAhead("vTax returns" + kb.Enter + kb.Escape) // nothing is selected
	d.typeAhead("jeeeee")
	if n, _ := chromedp.Run(d.ctx, chromedp.Evaluate[string](
		`document.querySelector(".subject").textContent`)); n != "Task 06" {
		t.Errorf("right after five keys the list begins with %q", n)
	}
	d.typeAhead("xjxvTax returns" + kb.Enter + "s")
	d.tasksIn("Archive", "01 02 03 04 05")
	d.tasksIn("Tax returns", "06 07")

	d.text("1–50 of 58")
	d.typeAhead("oeej#vret" + kb.Enter)
	d.reads(13)
	d.tasksIn("Archive", "01 02 03 04 05 08* 09")
	d.tasksIn("Tax returns", "06 07 12")
	d.typeAhead("zz")
	d.reads(11)
	d.tasksIn("Trash", "")

	d.holds(`$("iframe[data-ready]")`)
	d.do("enter the message by keyboard", chromedp.Evaluate[chromedp.Void](`frames[0].focus()`))
	d.typeAhead("x")
	d.text("1 selected")
	d.do("click into the message", chromedp.Click("iframe.html"))
	d.holds(`$(".reading:focus")`)
	d.typeAhead("xj")
	d.reads(12)
	d.typeAhead("rThanks, see you") // these would be shortcuts
	d.holds(`$(".paper")?.innerText.startsWith("Thanks, see you")`)
	d.do("send", chromedp.KeyEvent(kb.Enter, chromedp.KeyModifiers(kb.ModifierCtrl)))
	d.text("Sent in 10 seconds")

	d.open("/mail")
	d.holds(`$(".live")`)
	d.typeAhead("j" + strings.Repeat("j", 49) + "ejjso")
	d.reads(62)
	d.text("51–55 of 55")
	d.typeAhead(kb.Escape + "kkk/case3" + kb.Enter + "jee" + "gsj")
	d.holds(`$(".at .subject")?.textContent === "Task 08" && $(".list h1").innerText === "Starred"`)
	d.lists(2)
	d.tasksIn("Archive", "01 02 03 04 05 08* 09 30 31 59")
	d.tasksIn("Tax returns", "06 07")

	// An action that fails is taken back.
	link.down.Store(true)
	d.typeAhead("#")
	d.holds(`$(".toast") && document.querySelectorAll(".mail").length === 2`)
}

// A row's buttons act on that row, and not on the selection.
func TestBrowserQuickActions(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 4)
	d.slowLink()
	d.open("/mail")
	d.holds(`$(".live")`)
	d.typeAhead("jx")
	d.holds(`!$(".mail:nth-child(3) .quick [value=archive]").click()`)
	d.holds(`!$(".mail:nth-child(2) .quick [value=trash]").click()`)
	d.tasksIn("Archive", "03")
	d.tasksIn("Trash", "02")
}

// If the form for a reply cannot be loaded, the rest of the sentence does not act as shortcuts.
func TestBrowserReplyFailsWhileTyping(t *testing.T) {
	t.Parallel()
	_, b := mailBrowser(t)
	b.follow("Snow forecast")
	b.until(mailProbe(`$(".live .thread") && !$(".loading")`))
	// The page's timers stand still from the failure on, so that no pause in the typing is seen.
	b.until(mailProbe(`$('.reading [data-key="r"]').onclick = (e) => {
		e.preventDefault();
		e.stopPropagation();
		window.setTimeout = () => {};
	}`))
	b.typeAhead("rFix it")
	b.until(mailProbe(`!$(".mail :checked")`))
}
