package cluster

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"trivet/internal/testkit/knot"
	"trivet/test/internal/harness"
)

func TestRemovedReturnWhole(t *testing.T) {
	t.Parallel()
	n := newEntangledNode(t)
	n.Run("alert set --every 10m --mail " + peopleZelda)
	n.Run("imap withhold QRESYNC --account " + peopleZelda)
	browser, admin := n.Visitor(peopleZelda), n.Visitor("admin@"+domain)
	settings, before := n.Run("settings export"), n.Verify().Tables

	n.Has(admin.Post("/admin/accounts", "do=account-remove&address="+peopleZelda), "undo this for a week")
	n.Run("account remove "+peopleZelda, "kept_until")
	n.Run("site remove home", "kept_until")
	n.Run("domain remove a.example", "kept_until")
	n.Run("account list", "!zelda")
	n.Run("account list --removed", peopleZelda)
	n.Has(n.IMAP(peopleZelda, password), "t1 NO")
	n.Has(doctor(n), "still using disk space: 3")
	n.Verify()

	n.Refuses("account restore "+peopleZelda, "trivet domain restore a.example")
	n.Has(admin.Post("/admin/domains", "do=removed-domain&name=a.example&id="+removedID(admin, "/admin/domains")),
		"Restored:", "!could not be restored")
	n.Run("account restore "+peopleZelda, "returns when the site home is restored")
	n.Has(admin.Post("/sites", "do=restore&name=home&id="+removedID(admin, "/sites")), "200 OK", "home.example")

	// Sessions do not return. The other tables change with the commands and with background work.
	changing := []string{"web_session", "push_subscription", "request", "journal", "setting", "site_setting",
		"good_login", "reputation", "known_sender", "spam_import", "spam_mark", "spam_correction"}
	for table, sum := range n.Verify().Tables {
		if sum != before[table] && !slices.Contains(changing, table) {
			t.Errorf("the table %s has changed", table)
		}
	}
	n.Run("settings export", settings)
	n.Run("imap withheld", peopleZelda)
	n.Run("alert set --every 10m", peopleZelda)
	n.Has(browser.Get("/account"), "!"+peopleZelda)
	n.Has(n.IMAP(peopleZelda, password, "SELECT Snoozed", "UID SEARCH TEXT diagnosis"), "* SEARCH 1")
	n.Has(n.Basic(peopleZelda, "POST", "home.example", "/", "return 6 * 70707"), "424242")
}

// removedID returns the ID of the first thing that a page offers to restore.
func removedID(v harness.Visitor, path string) string {
	found := regexp.MustCompile(`(?s)id="removed".*?name="id" value="(\d+)"`).FindStringSubmatch(v.Get(path))
	if found == nil {
		v.T.Fatalf("%s offers nothing to restore", path)
	}
	return found[1]
}

func TestRemovedConflictsAndExpiry(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, peopleZelda, peopleBob)
	n.Mail(harness.Stranger, "for-the-first", peopleZelda)
	n.Run("domain administrator a.example " + peopleBob)
	admin, bob := n.Visitor("admin@"+domain), n.Visitor(peopleBob)
	n.Has(bob.Post("/admin/accounts", "do=account-remove&sure=1&address="+peopleZelda), "Removed:", `!id="removed"`)
	form := "do=removed-account&name=" + peopleZelda + "&id=" + removedID(admin, "/admin/accounts")
	n.Has(bob.Post("/admin/accounts", form), "403 ")
	n.Run("account add " + peopleZelda)
	n.Has(admin.Post("/admin/accounts", form), "is in use", `name="as"`)
	n.Run("account remove " + peopleZelda)
	n.Has(admin.Post("/admin/accounts", form+"&as=first@b.example"), "Restored:")
	n.Has(n.IMAP("first@b.example", password, "SELECT INBOX", "FETCH 1 ENVELOPE"), "for-the-first")

	n.Run("site add shop --host mail.c.example")
	n.Run("site remove shop")
	n.Has(bob.Post("/sites", "do=restore&name=shop&id=0"), "403 ")
	n.Run("domain add c.example")
	n.Refuses("site restore shop", "belongs to the mail server")

	n.Later(8 * 24 * time.Hour)
	n.Until("account list --removed", "[]")
	n.Refuses("account restore "+peopleZelda, "list --removed")
	n.Verify()
}

func TestRemovedInACluster(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3)
	first, second, third := harness.Office{Node: c.Nodes[0]}, harness.Office{Node: c.Nodes[1]}, harness.Office{Node: c.Nodes[2]}
	kim := "kim@" + domain
	first.Run("account add " + kim + " --password-stdin")
	first.Has(first.IMAP(kim, password, "CREATE Kept"), "t2 OK")
	first.Run("account remove "+kim, "kept_until")
	c.Agree()
	second.Until("account list --removed", kim)
	second.Run("account restore " + kim)
	c.Agree()
	third.Until("account list", kim)
	third.Has(third.IMAP(kim, password, `LIST "" *`), "Kept")
}

func TestRemovedDomainKeepsItsDNSProvider(t *testing.T) {
	t.Parallel()
	dns := knot.Start(t, map[string][]string{"a.example": {"mail A 127.0.0.1"}})
	n := harness.NewOffice(t)
	n.Command(knot.Key, "domain", "provider", "set", "a.example", "rfc2136", "--credentials", "-",
		"--server", dns.Address, "--name-server", dns.Address)
	n.Run("domain remove a.example")
	n.Run("domain provider list", "!a.example")
	n.Run("domain list --removed", "a.example", "!ettings")
	n.Run("domain restore a.example", "!missing")
	n.Run("domain provider list", "a.example")
}
