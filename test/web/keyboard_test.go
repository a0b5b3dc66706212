package web

import (
	"testing"

	"github.com/chromedp/chromedp/kb"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// With the keyboard alone, and the names that a screen reader says, somebody logs in, reads a message, asks the mail a question, adds an alias
// and logs out.
func TestBrowserKeyboardAlone(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.Put("admin", "INBOX", 6, harness.Correspondence("admin@"+domain)...)
	b := browser.New(t, n)
	b.Open("/login")
	b.Reach("link", "Skip to the content")
	b.Reach("textbox", "Email address")
	b.Press("admin@" + domain)
	b.Reach("textbox", "Password")
	b.Press(password + kb.Enter)
	b.Text("Inbox")

	b.Reach("link", "Administration")
	b.Press(kb.Enter)
	b.Text("Free on disk")
	b.Reach("link", "Addresses")
	b.Press(kb.Enter)
	b.Text("Aliases")
	b.Reach("DisclosureTriangle", "Add an alias")
	b.Press(kb.Enter)
	b.Reach("textbox", "Address")
	b.Press("info@" + domain)
	b.Reach("textbox", "Goes to")
	b.Press("admin@" + domain)
	b.Reach("button", "Add")
	b.Press(kb.Enter)
	b.Text("Added: info@" + domain)
	b.Send("alias-add", "the address is in use", "address", "info@"+domain, "targets", "admin@"+domain)

	b.Reach("link", "Databases")
	b.Press(kb.Enter)
	b.Text("mail")
	b.Open("/account")
	b.Reach("DisclosureTriangle", "admin@"+domain)
	b.Press(kb.Enter)
	b.Reach("button", "Log out")
	b.Press(kb.Enter)
	b.Text("Password")
}
