package web

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/testkit/need"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// administrator does the everyday tasks, by commands or in the browser. Names are in a.example.
type administrator interface {
	hire(name string)
	promote(name string, admin bool)
	addGroup(name, member string)
	share(mailbox, colleague, level string)
	setAway(name, text string)
	lock(name string)
	giveBack(name string)
	removeEntry(name, kind string)
	offboard(name, successor, reply string) (result string)
	remove(name string) (told string)
	view(name string) string
}

func staff(name string) string { return name + "@a.example" }

// firm is a node with its administrator, and the world outside.
type firm struct {
	harness.Office
	admin administrator
}

func TestFirmByCommands(t *testing.T) {
	t.Parallel()
	need.Program(t, "mbsync")
	need.Program(t, "curl")
	need.Program(t, "vdirsyncer")

	n := harness.NewOffice(t, "customer@b.example", "thief@b.example")
	firm{n, byCommands{n}}.live()
}

func TestBrowserFirm(t *testing.T) {
	t.Parallel()
	need.Program(t, "mbsync")
	need.Program(t, "curl")
	need.Program(t, "vdirsyncer")

	n := harness.NewOffice(t, "customer@b.example", "thief@b.example")
	b := browser.New(t, n.Node)
	b.URL = n.URL("")
	b.WithoutScript()
	b.Open("/admin/accounts")
	b.LogIn("admin@"+domain, password)
	b.Text("Add an account")

	firm{n, inBrowser{b}}.live()

	b.Open("/admin/addresses")
	b.Send("group-add", "bbo@a.example does not exist", "address", staff("typo"), "members", staff("bbo"))
}

func TestDoctorNamesDoubtfulAccounts(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, staff("ann"), staff("cat"), staff("kim"))
	n.WithClock()(harness.ToNextHour())
	n.Run("domain set a.example --catch-all " + staff("cat"))
	n.Run("group add board@a.example ann@a.example bbo@a.example")
	n.Run("database add shop --owner " + staff("kim"))
	n.Run("account remove " + staff("kim"))
	n.Run("account limit ann@a.example --messages 1")
	n.Has(string(n.Plain("imap", "withhold", "POP3", "--account", staff("ann"))), "switches nothing off")

	n.Mail(staff("ann"), "minutes", staff("board"))
	n.Arrives("admin@"+domain, "bbo@a.example")
	n.Has(strings.Join(n.InboxOf(staff("cat")), ""), "!minutes")

	n.Run("account set ann@a.example --quota-messages 1")
	n.Arrives(staff("ann"), "Your mailbox is nearly full")
	n.Has(n.Visitor(staff("ann")).Get("/mail"), "percent full")

	n.Has(n.Visitor("admin@"+domain).Get("/admin"), "Quota of ann@", "Sending limit of ann@")
	findings, _ := n.Try("", "doctor", "--offline") // other checks fail without a DNS
	n.Has(string(findings), "quota of ann@", "sending limit of ann@", "bbo@a.example (board@a.example)", "set shop --owner", "capability POP3")
}

func (f firm) live() {
	f.hiring()
	f.promotion()
	f.sharedMailbox()
	f.holiday()
	f.stolenPassword()
	f.meetings()
	f.departure()
	f.removal()
}

// synced returns the paths and texts of all that mbsync fetches for a person.
func (f firm) synced(name string) string {
	c := harness.Client{T: f.T.(*testing.T), Home: f.T.TempDir()}
	host, port, _ := net.SplitHostPort(f.At("imap"))
	c.Run("mbsync", "-a", "-c", c.Write("rc", fmt.Sprintf("FSync no\n\nIMAPStore far\nHost %s\nPort %s\nUser %s\nPass %q\n"+
		"SSLType None\nAuthMechs LOGIN\nSubscribedOnly yes\n\nMaildirStore near\nPath ~/\nInbox ~/INBOX\nSubFolders Verbatim\n\n"+
		"Channel all\nFar :far:\nNear :near:\nPatterns *\nCreate Near\nSync Pull\nSyncState *\n",
		host, port, staff(name), password)))
	return f.filesIn(c.Home)
}

// filesIn returns the paths and texts of the files below a directory.
func (f firm) filesIn(dir string) string {
	var all strings.Builder
	f.Must(filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		text, _ := os.ReadFile(path) // a directory has none
		fmt.Fprintf(&all, "%s\n%s\n", path, text)
		return err
	}))
	return all.String()
}

// wantSendsAs checks that curl may send from an address exactly if the webmail and JMAP offer it.
func (f firm) wantSendsAs(name, from string, want bool) {
	f.T.Helper()
	c := harness.Client{T: f.T.(*testing.T), Home: f.T.TempDir()}
	message := c.Write("message", string(harness.PlainMessage(from, "customer@b.example", "offer")))
	_, err := c.Try("curl", "-sS", "smtp://"+f.At("submission"), "-u", staff(name)+":"+password,
		"--mail-from", from, "--mail-rcpt", "customer@b.example", "-T", message)

	webmail := f.Visitor(staff(name)).Get("/mail/settings")

	client := jmaptest.NewClient(f.T, f.URL(""), staff(name), password)
	client.Session().Want(`{"primaryAccounts":{"` + jmap.Mail + `":"{{own}}"}}`)
	identities := client.Do(http.StatusOK, "POST", jmap.APIPath, client.Vars.Expand(fmt.Sprintf(
		`{"using":[%q,%q,%q],"methodCalls":[["Identity/get",{"accountId":"{{own}}"},"0"]]}`, jmap.Core, jmap.Mail, jmap.Submission)),
		"Content-Type: application/json")

	got := []bool{err == nil, strings.Contains(webmail, `value="`+from+`"`), strings.Contains(fmt.Sprint(identities.Value), from)}
	if slices.Contains(got, !want) {
		f.T.Errorf("%s sends as %s by SMTP, webmail and JMAP: %v, want %v", name, from, got, want)
	}
}

func (f firm) inbox(address string) string { return strings.Join(f.InboxOf(address), "\n") }

func (f firm) hiring() {
	f.admin.hire("ann")
	f.admin.addGroup("all", staff("*"))
	for _, name := range []string{"bob", "cat", "dan", "kim"} {
		f.admin.hire(name)
	}

	f.Mail(staff("ann"), "welcome", staff("all"))
	f.Has(f.synced("kim"), "Subject: welcome")
	f.Until("account show "+staff("kim"), `"service":"imap"`)
	f.Has(f.admin.view("kim"), staff("all"), "imap", "127.0.0.1")
}

func (f firm) promotion() {
	f.admin.promote("bob", true)
	bob := f.Visitor(staff("bob"))
	f.Has(bob.Get("/admin/accounts"), "200 OK")

	f.admin.promote("bob", false)
	f.Has(bob.Get("/admin/accounts"), "403 ")
}

func (f firm) sharedMailbox() {
	open := f.Connect() // Ann's program stays connected
	defer open.Close()
	open.Must(fmt.Sprintf("LOGIN %q %q", staff("ann"), password))

	f.admin.hire("info")
	f.admin.share("info", "ann", "send")
	f.admin.share("ann", "cat", "send")
	f.Mail("customer@b.example", "question", staff("info"))
	f.IMAP(staff("info"), password, "CREATE INBOX/Done")

	open.Must(`CREATE "Other Users/info@a.example/Offers"`)
	f.Has(string(open.Command(`LIST (SPECIAL-USE) "" *`)), `\Sent`, "!Other Users")
	f.Has(f.synced("ann"), "Subject: question", "info@a.example/INBOX/Done", "info@a.example/Offers")

	f.Run("domain add two.example")
	f.Run("domain set two.example --alias-of a.example")
	f.wantSendsAs("ann", staff("all"), false)
	f.Run("group set all@a.example --send-as")
	for _, from := range []string{staff("info"), staff("all"), "ann@two.example", "info@two.example"} {
		f.wantSendsAs("ann", from, true)
	}
	f.wantSendsAs("cat", staff("info"), false) // a delegate's delegate

	f.admin.removeEntry("info", "account-share")
	f.wantSendsAs("ann", staff("info"), false)

	owner := f.Visitor(staff("ann"))
	f.Wait("the audit log on Ann's page", func() bool {
		return strings.Contains(owner.Get("/account/access"), "ann@a.example: delegate cat@a.example")
	})
}

func (f firm) holiday() {
	f.Run("alias add sales@a.example ann@a.example cat@a.example kim@a.example")
	f.admin.setAway("cat", "Back on Monday")
	f.Has(f.Visitor(staff("cat")).Post("/account/forward", "keep=1&targets="+staff("dan")), "The forward is saved")

	f.Mail("customer@b.example", "for-the-team", staff("sales"))
	f.Mail("customer@b.example", "for-cat", staff("cat"))
	f.Has(f.Arrives("customer@b.example", "Back on Monday"), "cat@a.example", "for-cat", "!sales@")
	f.Arrives(staff("dan"), "for-cat")
}

func (f firm) stolenPassword() {
	thief := f.Visitor(staff("dan"))
	thief.Post("/mail/settings/filters", "do=add&from=@&forward=thief@b.example")
	thief.Post("/account/forward", "keep=1&targets=thief@b.example")
	f.Mail("customer@b.example", "stolen", staff("dan"))
	f.Arrives("thief@b.example", "stolen")
	f.Has(f.admin.view("dan"), "forward thief@b.example")

	f.admin.lock("dan")
	f.Mail("customer@b.example", "secret-while-locked", staff("dan"))
	f.admin.giveBack("dan")
	f.Mail("customer@b.example", "secret-afterwards", staff("dan"))
	f.Has(f.synced("dan"), "secret-while-locked", "secret-afterwards")
	f.Has(f.inbox("thief@b.example"), "!secret")

	f.admin.removeEntry("dan", "rule")
	f.admin.removeEntry("dan", "forward")
	f.Has(f.admin.view("dan"), "!thief@")
}

func (f firm) departure() {
	f.Run("database add shop --owner " + staff("kim"))
	f.Site(staff("kim"), "home")
	f.Mail("customer@b.example", "old-order", staff("kim"))

	f.Run("forward add ann@a.example kim@a.example --keep")

	f.Has(f.admin.offboard("kim", "bob", "Kim has left"), "Team", "Link to a calendar", "Jour fixe", "Planning", "Application", "!Diary")
	f.calendarsAfterTheDeparture()
	f.Has(f.IMAP(staff("kim"), password), " NO ")
	f.Mail("customer@b.example", "new-order", staff("kim"))
	f.Mail("customer@b.example", "only-for-sales", staff("sales"))

	f.Arrives("customer@b.example", "Kim has left", "new-order")
	f.Has(f.synced("bob"), "old-order", "new-order", "!only-for-sales")
	f.Run("database show shop", `"owner":"bob@a.example"`)
	f.Run("site show home", `"members":[{"address":"bob@a.example","role":"owner"}]`)
}

type byCommands struct{ harness.Office }

func (c byCommands) hire(name string) { c.Run("account add --password-stdin " + staff(name)) }

func (c byCommands) promote(name string, admin bool) {
	c.Run(fmt.Sprintf("account set %s --admin=%v", staff(name), admin))
}

func (c byCommands) addGroup(name, member string) { c.Command("", "group", "add", staff(name), member) }

func (c byCommands) share(mailbox, colleague, level string) {
	c.Command("", "account", "access", "add", staff(mailbox), staff(colleague), level)
}

func (c byCommands) setAway(name, text string) { c.Command(text, "vacation", "set", staff(name)) }

func (c byCommands) lock(name string) { c.Run("account lock "+staff(name), `"suspended":true`) }

func (c byCommands) giveBack(name string) {
	c.Run("account set --password-stdin --disabled=false " + staff(name))
}

func (c byCommands) removeEntry(name, kind string) {
	line := regexp.MustCompile(`(?m)^  \w+ +` + kind + ` `).FindString(c.view(name))
	id, _, _ := strings.Cut(strings.TrimSpace(line), " ")
	c.Command("", "account", "entry", "remove", staff(name), id)
}

func (c byCommands) offboard(name, successor, reply string) string {
	return string(c.Plain("account", "offboard", staff(name), staff(successor), "--reply", reply))
}

func (c byCommands) remove(name string) string {
	return string(c.Plain("account", "remove", staff(name)))
}

func (c byCommands) view(name string) string { return string(c.Plain("account", "show", staff(name))) }

type inBrowser struct{ *browser.Browser }

func (b inBrowser) openAccount(name string) { b.Open("/admin/accounts/" + staff(name)) }

func (b inBrowser) confirm(done string) {
	b.Do("confirm", browser.Click("form:has([name=sure]) button.danger"))
	b.Text(done)
}

func (b inBrowser) hire(name string) {
	b.Open("/admin/accounts")
	b.Send("account-add", ": "+staff(name), "address", staff(name), "password", password)
}

func (b inBrowser) promote(name string, _ bool) {
	b.openAccount(name)
	b.Unfold("[name=admin]")
	b.Do("switch the role", browser.Click("[name=admin]"))
	b.Send("account-admin", "Saved: "+staff(name))
}

func (b inBrowser) addGroup(name, member string) {
	b.Open("/admin/addresses")
	b.Send("group-add", "Added: "+staff(name), "address", staff(name), "members", member)
}

func (b inBrowser) share(mailbox, colleague, level string) {
	b.openAccount(mailbox)
	b.Send("access-add", "Access granted", "colleague", staff(colleague), "level", level)
}

func (b inBrowser) setAway(name, text string) {
	b.openAccount(name)
	b.Send("vacation-set", ": "+staff(name), "text", text)
}

func (b inBrowser) lock(name string) {
	b.openAccount(name)
	b.Send("account-lock", "stop working for good")
	b.confirm("Switched off")
}

func (b inBrowser) giveBack(name string) {
	b.openAccount(name)
	b.Send("account-password", "The password is changed", "password", password)
	b.Send("account-disable", staff(name))
	b.Gone("The password is changed")
}

func (b inBrowser) removeEntry(name, kind string) {
	b.openAccount(name)
	b.Unfold("[data-kind=" + kind + "]")
	b.Do("remove the "+kind, browser.Click("[data-kind="+kind+"] button"))
	b.Text("Yes, do it")
	b.confirm("The entry is removed")
}

func (b inBrowser) offboard(name, successor, reply string) string {
	b.openAccount(name)
	b.Send("account-offboard", "stop working for good", "successor", staff(successor), "reply", reply)
	b.confirm("Locked out and handed over")
	return b.TextOf("main")
}

func (b inBrowser) remove(name string) string {
	b.openAccount(name)
	b.Unfold(".task form, .line > div")
	told := b.TextOf("main")
	b.Send("account-remove", staff(name))
	b.confirm("Removed")
	return told
}

func (b inBrowser) view(name string) string {
	b.openAccount(name)
	b.Unfold(".line > div")
	return b.TextOf(".board")
}
