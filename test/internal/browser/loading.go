package browser

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/harness"
)

// Click clicks on an element once its page has loaded. [chromedp.Click] does not wait for that, and
// misses if a style sheet moves the element after it was measured.
func Click(selector string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		if _, err := chromedp.WaitVisible(selector, chromedp.After(awaitLoad))(ctx, tab); err != nil {
			return chromedp.Void{}, err
		}

		if err := awaitTrue(ctx, tab, `!document.querySelector("[data-arrived] button")`); err != nil {
			return chromedp.Void{}, err // a row that has just moved takes no click
		}

		return chromedp.Click(selector)(ctx, tab) // looks again: a script may have replaced the element
	}
}

// Turn does steps that lead to another page, and waits until that page has loaded.
func (b *Browser) Turn(what string, steps ...chromedp.Action[chromedp.Void]) {
	b.T.Helper()
	b.Do(what, chromedp.Evaluate[chromedp.Void]("document.documentElement.dataset.old = 'yes'"))
	b.Do(what, steps...)
	b.Until("!document.documentElement.dataset.old && document.readyState === 'complete'")
}

// read returns the text of an element once its page has loaded. It can fail if it had to wait.
func (b *Browser) read(selector string) (string, error) {
	return chromedp.Run(b.Ctx, chromedp.Text(selector, chromedp.After(awaitLoad)))
}

// awaitLoad waits for the page's load event. That does not include what scripts fetch or import later.
func awaitLoad(ctx context.Context, tab *chromedp.Target, _ []*chromedp.Node) error {
	return awaitTrue(ctx, tab, `document.readyState === "complete"`)
}

func awaitTrue(ctx context.Context, tab *chromedp.Target, expression string) error {
	for begun := time.Now(); ; time.Sleep(harness.Backoff(begun)) {
		is, err := chromedp.Evaluate[bool](expression)(ctx, tab)
		if is {
			return nil
		}

		if ctx.Err() != nil || time.Since(begun) > harness.Patience {
			return cmp.Or(err, fmt.Errorf("%s stays false", expression))
		}
	}
}
