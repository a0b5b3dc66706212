package web

import (
	"testing"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// With script, a shared mailbox is added, its access is ended, and it is removed with its alias. Each deletion
// asks once.
func TestBrowserSharedMailboxIsAddedAndRemoved(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	const info = "info@" + domain

	b := browser.New(t, n)
	b.Open("/admin/accounts")
	b.LogIn("admin@"+domain, password)
	b.Send("account-add-shared", "is not another account here", "address", info, "colleagues", "admni@"+domain)
	b.Shots("shared-mailbox-refused")
	b.Send("account-add-shared", "Shared mailbox added", "colleagues", "admin@"+domain)

	n.Command("", "alias", "add", "sales@"+domain, info)
	b.Open("/admin/accounts/" + info + "?open=access")
	b.Text("Read, organise and send")
	b.Shots("shared-mailbox-access")

	b.Send("token-add", "Copy it now", "name", "laptop")
	b.Send("token-remove", "Remove laptop?")
	b.Accessible(browser.Checker(t), "question")
	b.Do("agree", browser.Click("dialog button.danger"))
	b.Gone("laptop")

	b.Open("/admin/accounts/" + info + "?open=remove")
	b.Send("account-remove", "sales@"+domain+" is removed too")
	b.Shots("removal")
	b.Do("agree", browser.Click("dialog button.danger"))
	b.Text("Removed: " + info)
}
