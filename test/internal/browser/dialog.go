package browser

import (
	"sync"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// dialogs has the answer to a page's next questions, and those that it has asked.
type dialogs struct {
	mu     sync.Mutex
	agrees bool
	asked  []string
}

// Agree sets the answer to the questions that pages ask in the browser's own dialog. It is No at first.
func (b *Browser) Agree(yes bool) {
	b.dialogs.mu.Lock()
	defer b.dialogs.mu.Unlock()
	b.dialogs.agrees = yes
}

// Asked returns the questions since the last call. That before a page is unloaded has no text.
func (b *Browser) Asked() []string {
	b.dialogs.mu.Lock()
	defer b.dialogs.mu.Unlock()

	asked := b.dialogs.asked
	b.dialogs.asked = nil
	return asked
}

// answer closes a dialog that an event announces. A test that loads another page always means it.
func (b *Browser) answer(event any) {
	dialog, ok := event.(*page.EventJavascriptDialogOpening)
	if !ok {
		return
	}

	b.dialogs.mu.Lock()
	defer b.dialogs.mu.Unlock()
	b.dialogs.asked = append(b.dialogs.asked, dialog.Message)
	reply := page.HandleJavaScriptDialogParams{Accept: b.dialogs.agrees || dialog.Type == page.DialogTypeBeforeunload}

	// It fails only if the tab has closed.
	go func() { _, _ = chromedp.Call(b.Tab, page.HandleJavaScriptDialog, reply) }()
}
