package test

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"trivet/internal/testkit/knot"
)

func TestRemovedReturnWhole(t *testing.T) {
	t.Parallel()
	n := newEntangledNode(t)
	n.run("alert set --every 10m --mail " + peopleZelda)
	n.run("imap withhold QRESYNC --account " + peopleZelda)
	browser, admin := n.visitor(peopleZelda), n.visitor("admin@"+domain)
	settings, before := n.run("settings export"), n.verify().Tables

	n.has(admin.post("/admin/accounts", "do=account-remove&address="+peopleZelda), "undo this for a week")
	n.run("account remove "+peopleZelda, "kept_until")
	n.run("site remove home", "kept_until")
	n.run("domain remove a.example", "kept_until")
	n.run("account list", "!zelda")
	n.run("account list --removed", peopleZelda)
	n.has(n.imap(peopleZelda, password), "t1 NO")
	n.has(n.doctor(), "still using disk space: 3")
	n.verify()

	n.refuses("account restore "+peopleZelda, "trivet domain restore a.example")
	n.has(admin.post("/admin/domains", "do=removed-domain&name=a.example&id="+admin.removedID("/admin/domains")),
		"Restored:", "!could not be restored")
	n.run("account restore "+peopleZelda, "returns when the site home is restored")
	n.has(admin.post("/sites", "do=restore&name=home&id="+admin.removedID("/sites")), "200 OK", "home.example")

	// Sessions do not return. The other tables change with the commands and with background work.
	changing := []string{"web_session", "push_subscription", "request", "journal", "setting", "site_setting",
		"good_login", "reputation", "known_sender"}
	for table, sum := range n.verify().Tables {
		if sum != before[table] && !slices.Contains(changing, table) {
			t.Errorf("the table %s has changed", table)
		}
	}
	n.run("settings export", settings)
	n.run("imap withheld", peopleZelda)
	n.run("alert set --every 10m", peopleZelda)
	n.has(browser.get("/account"), "!"+peopleZelda)
	n.has(n.imap(peopleZelda, password, "SELECT Snoozed", "UID SEARCH TEXT diagnosis"), "* SEARCH 1")
	n.has(n.basic(peopleZelda, "POST", "home.example", "/", "return 6 * 70707"), "424242")
}

// removedID returns the ID of the first thing that a page offers to restore.
func (v peopleVisitor) removedID(path string) string {
	found := regexp.MustCompile(`(?s)id="removed".*?name="id" value="(\d+)"`).FindStringSubmatch(v.get(path))
	if found == nil {
		v.t.Fatalf("%s offers nothing to restore", path)
	}
	return found[1]
}

func TestRemovedConflictsAndExpiry(t *testing.T) {
	t.Parallel()
	n := newPeopleNode(t, peopleZelda, peopleBob)
	n.mail(peopleStranger, "for-the-first", peopleZelda)
	n.run("domain administrator a.example " + peopleBob)
	admin, bob := n.visitor("admin@"+domain), n.visitor(peopleBob)
	n.has(bob.post("/admin/accounts", "do=account-remove&sure=1&address="+peopleZelda), "Removed:", `!id="removed"`)
	form := "do=removed-account&name=" + peopleZelda + "&id=" + admin.removedID("/admin/accounts")
	n.has(bob.post("/admin/accounts", form), "403 ")
	n.run("account add " + peopleZelda)
	n.has(admin.post("/admin/accounts", form), "is in use", `name="as"`)
	n.run("account remove " + peopleZelda)
	n.has(admin.post("/admin/accounts", form+"&as=first@b.example"), "Restored:")
	n.has(n.imap("first@b.example", password, "SELECT INBOX", "FETCH 1 ENVELOPE"), "for-the-first")

	n.run("site add shop --host mail.c.example")
	n.run("site remove shop")
	n.has(bob.post("/sites", "do=restore&name=shop&id=0"), "403 ")
	n.run("domain add c.example")
	n.refuses("site restore shop", "belongs to the mail server")

	n.later(8 * 24 * time.Hour)
	n.until("account list --removed", "[]")
	n.refuses("account restore "+peopleZelda, "list --removed")
	n.verify()
}

func TestRemovedInACluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	first, second, third := peopleNode{c.nodes[0]}, peopleNode{c.nodes[1]}, peopleNode{c.nodes[2]}
	kim := "kim@" + domain
	first.run("account set " + kim + " --password-stdin")
	first.has(first.imap(kim, password, "CREATE Kept"), "t2 OK")
	first.run("account remove "+kim, "kept_until")
	c.agree()
	second.until("account list --removed", kim)
	second.run("account restore " + kim)
	c.agree()
	third.until("account list", kim)
	third.has(third.imap(kim, password, `LIST "" *`), "Kept")
}

func TestRemovedDomainKeepsItsDNSProvider(t *testing.T) {
	t.Parallel()
	dns := knot.Start(t, map[string][]string{"a.example": {"mail A 127.0.0.1"}})
	n := newPeopleNode(t)
	n.command(knot.Key, "domain", "provider", "set", "a.example", "rfc2136", "--credentials", "-",
		"--server", dns.Address, "--name-server", dns.Address)
	n.run("domain remove a.example")
	n.run("domain provider list", "!a.example")
	n.run("domain list --removed", "a.example", "!ettings")
	n.run("domain restore a.example", "!missing")
	n.run("domain provider list", "a.example")
}
