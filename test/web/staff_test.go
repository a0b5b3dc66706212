package web

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestDomainAdministratorStaysWithinDomains(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, staff("dora"), staff("kim"), "eve@b.example")
	n.Run("domain administrator a.example " + staff("dora"))
	n.Run("group add team@a.example kim@a.example dora@a.example")

	dora := n.Visitor(staff("dora"))
	offboard := func() string {
		return dora.Post("/admin/accounts/"+staff("kim"), "do=account-offboard&sure=1&forward=1&address=kim@a.example&successor=dora@a.example")
	}

	for add, remove := range map[string]string{
		"group add board@b.example kim@a.example eve@b.example": "group remove board@b.example",
		"alias add sales@b.example kim@a.example eve@b.example": "alias remove sales@b.example",
		"forward add eve@b.example kim@a.example --keep":        "forward remove eve@b.example",
		"account access add eve@b.example kim@a.example read":   "account access remove eve@b.example kim@a.example",
	} {
		n.Run(add)
		n.Has(offboard(), "403 ", "that you do not administer", "!b.example")
		n.Run("account show "+staff("kim"), "@b.example", `!"disabled":true`)
		n.Run(remove)
	}

	n.Run("site add club --host www.b.example")
	n.Run("site grant club kim@a.example owner")
	n.Has(offboard(), "403 ", "that you do not administer")
	n.Run("site remove club")

	n.Run("domain set a.example --catch-all kim@a.example")
	n.Run("domain set b.example --catch-all kim@a.example")
	n.Has(offboard(), "Locked out and handed over", "*@a.example", "!*@b.example")
	n.Run("group show team@a.example", "!kim@")
	n.Has(dora.Post("/admin/accounts/"+staff("kim"), "do=account-disable&address=kim@a.example"), "does not undo a departure")

	n.Run("alias add orders@b.example dora@a.example eve@b.example")
	n.Run("database add shop --owner eve@b.example")
	n.Run("database inbox shop orders@b.example")
	n.Has(dora.Get("/admin/accounts/"+staff("dora")), "team@a.example", "!orders@")
}

func TestLockSuspendsInboxOfDatabase(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, staff("dan"), "customer@b.example")
	for _, name := range []string{"shop", "loot"} {
		n.Run("database add " + name + " --owner " + staff("dan"))
		n.Has(n.Visitor(staff("dan")).Post("/sql/"+name+"/mail", "do=inbox&addresses="+staff("dan")), "200 OK")
	}

	n.Run("account lock "+staff("dan"), `"name":"shop","detail":"dan@a.example","suspended":true`)
	n.Run("database mail shop", "its account was locked out")
	n.Mail("customer@b.example", "secret", staff("dan"))

	n.Run("database inbox loot dan@a.example --remove", "!dan@")
	n.Run("database inbox shop dan@a.example", "!locked out")
	n.Mail("customer@b.example", "order", staff("dan"))

	rows := func() string { return string(n.Plain("sql", "-d", "shop", "-c", "SELECT subject FROM mail_inbox")) }
	n.Wait("the row of the order", func() bool { return strings.Contains(rows(), "order") })
	n.Has(rows(), "!secret")
}

func TestOtherSuspendedInboxesStay(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, staff("dan"))
	n.Run("alias add orders@a.example dan@a.example")
	n.Run("alias add returns@a.example dan@a.example")
	n.Run("database add shop --owner " + staff("dan"))
	n.Has(n.Visitor(staff("dan")).Post("/sql/shop/mail", "do=inbox&addresses=orders@a.example,returns@a.example,dan@a.example"), "200 OK")
	n.Run("account lock " + staff("dan"))

	n.Run("database inbox shop dan@a.example", `"inboxes":["dan@a.example"]`, "orders@", "returns@")
	n.Run("database inbox shop returns@a.example --remove", `"inboxes":["dan@a.example"]`, `"suspended":["orders@a.example"]`)
}

func TestColleagueManagesSharedFolders(t *testing.T) {
	t.Parallel()
	const path = "/mail/settings/folders"
	n := harness.NewOffice(t, staff("info"), staff("ann"), staff("bob"))
	n.Run("account access add info@a.example ann@a.example edit")
	n.Run("account access add info@a.example bob@a.example read")
	n.IMAP(staff("info"), password, "CREATE Private", "DELETEACL Private "+staff("ann"))

	ann := n.Visitor(staff("ann"))
	bob := n.Visitor(staff("bob"))
	form := func(verb, name string) string {
		return "name=" + name + "&do=" + regexp.MustCompile(verb+`:\d+`).FindString(ann.Get(path))
	}

	n.Has(ann.Post(path, form("create-in", "Ofers")), "200 OK")
	for _, verb := range []string{"create-in", "rename", "delete"} {
		n.Has(bob.Post(path, form(verb, "Refused")), "422 ")
	}
	for _, verb := range []string{"create-in", "rename"} {
		n.Has(ann.Post(path, form(verb, "Private/Refused")), "422 ")
	}

	ann.Post(path, form("rename", "Offers"))
	n.Has(n.IMAP(staff("bob"), password, `LIST "" "Other Users/*"`), "info@a.example/Offers", "!Refused", `!\Sent`)
	n.Has(n.IMAP(staff("bob"), password, `LSUB "" *`), "info@a.example/Offers")

	ann.Post(path, form("delete", ""))
	n.Has(n.IMAP(staff("info"), password, `LIST "" *`), "Private", "!Offers")
}

func TestSettingsFileRevokesSingleFolder(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, staff("info"), staff("ann"))
	n.IMAP(staff("info"), password, "SETACL Sent ann@a.example lr")
	n.Has(n.IMAP(staff("ann"), password, `LIST "" "Other Users/*"`), "info@a.example/Sent", `!\Sent`)
	n.Has(n.IMAP(staff("ann"), password, `LIST (SPECIAL-USE) "" *`), `\Sent`, "!Other Users")

	file := filepath.Join(t.TempDir(), "settings.toml")
	n.Must(os.WriteFile(file, []byte(`account."info@a.example".access."ann@a.example" = "none"`), 0o600))
	n.Run("settings apply " + file)
	n.Has(n.IMAP(staff("ann"), password, `LIST "" *`), "!Other Users")
}

func TestMembersForwardReachesCatchAll(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, staff("ann"), staff("bob"), "rest@b.example")
	n.Run("group add all@a.example *@a.example")

	n.Run("forward add bob@a.example anything@later.example")
	n.Run("domain add later.example")
	n.Run("domain set later.example --catch-all rest@b.example")

	n.Mail(staff("ann"), "minutes", staff("all"))
	n.Has(strings.Join(n.InboxOf("rest@b.example"), ""), "minutes")
}
