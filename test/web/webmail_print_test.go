package web

import (
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
)

// No script runs while a page is printed. A narrower frame would need more lines than its height holds.
func TestBrowserPrintsWholeMessage(t *testing.T) {
	t.Parallel()
	d := newMailDayOf(t, 1)
	d.node.Put("admin", "INBOX", 0, "Subject: Contract\nContent-Type: text/html\n\n<p>Clause 1\n")
	d.Do("widen the window", chromedp.EmulateViewport(1920, 1080))
	d.Open("/mail")
	d.Do("read", browser.Click(".subject"))
	d.holds(`(window.measured = $("iframe[data-ready]")?.clientWidth) > 0`)

	d.AsPrinted()
	d.holds(`$("iframe").clientWidth >= measured`)
}
