package cluster

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

func TestPeopleRename(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "ann@a.example", "bob@b.example")
	for _, line := range []string{"alias add info@b.example ann@a.example",
		"group add team@a.example ann@a.example --owner ann@a.example",
		"forward add bob@b.example ann@a.example --keep",
		"database add shop --owner ann@a.example",
		"domain set b.example --catch-all ann@a.example", "spam policy ann@a.example --junk 0.95",
		"domain administrator a.example ann@a.example",
		"imap withhold NOTIFY --account ann@a.example",
	} {
		n.Run(line)
	}
	n.IMAP("bob@b.example", password, "SETACL INBOX ann@a.example lr")
	n.Mail(harness.Stranger, "before", "ann@a.example")
	n.Site("ann@a.example", "welcome")
	n.Groupware("ann@a.example", "wedding")
	const shared = `STATUS "Other Users/bob@b.example/INBOX" (MESSAGES)`
	open, browser := n.Connect(), n.Visitor("ann@a.example")
	defer open.Close()
	open.Command("LOGIN ann@a.example %q", password)
	settings, keys := n.Run("settings export"), n.Run("domain dkim list a.example")

	n.Refuses("account rename ann@a.example bob@b.example", "in use")
	n.Refuses("domain rename a.example b.example", "addresses of its own")
	n.Run("domain add d.example")
	n.Run("archive retain d.example 1")
	n.Refuses("domain rename a.example d.example", "an archive of its own")
	n.Run("domain remove d.example")
	admin := n.Visitor("admin@" + domain)
	n.Has(admin.Post("/admin/accounts", "do=account-rename&name=ann@a.example&to=jo@a.example"),
		"Renamed:")
	n.Run("domain rename a.example c.example")
	n.Run("settings export", "!@a.example", "spam.'jo@c.example'", "owner = 'jo@c.example'")
	n.Refuses("account add jo@a.example", "in use")
	n.Refuses("account set jo@a.example --disabled --dry-run", "is now jo@c.example")
	n.Refuses("account erase jo@a.example --removed", "in use")
	n.Run("imap withheld", "jo@c.example")
	n.Run("domain dkim list a.example", keys)
	n.Run("domain dkim list c.example", "active")
	n.Has(string(open.Command(shared)), "MESSAGES 0")
	n.Has(browser.Get("/admin/accounts"), "200 OK", "jo@c.example")
	for i, name := range []string{"ann@a.example", "ann@c.example", "jo@a.example",
		"jo@c.example"} {
		n.Mail(name, fmt.Sprint("as-", i), name)
		n.Has(n.Basic(name, "GET", "", "/dav/calendars/"+name+"/calendar/e.ics", ""), "wedding")
		n.Has(n.IMAP(name, password, "SELECT INBOX", shared), fmt.Sprint(i+2, " EXISTS"), "t3 OK")
	}
	n.Has(n.Basic("jo@c.example", "GET", "home.example", "/", ""), "welcome")
	n.Has(n.Basic("bob@b.example", "GET", "home.example", "/", ""), "403 ")
	n.Has(n.IMAP("info@b.example", password), "t1 NO")

	// The way back leaves nothing behind.
	n.Run("domain rename c.example a.example")
	n.Run("account rename jo@a.example ann@a.example")
	n.Run("domain remove c.example")
	n.Run("alias remove jo@a.example")
	n.Has(n.IMAP("jo@a.example", password), "t1 NO")
	n.Run("settings export", settings)

	// The next holder of an address gets nothing that was granted to it.
	n.Run("account rename ann@a.example jo@a.example")
	n.Run("alias remove ann@a.example")
	n.Run("account add ann@a.example --password-stdin")
	n.Has(n.Basic("jo@a.example", "GET", "home.example", "/", ""), "welcome")
	n.Has(n.Basic("ann@a.example", "GET", "home.example", "/", ""), "403 ")
	n.Verify()
}

func TestPeopleAPI(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "boss@a.example", "bob@b.example")
	n.Run("domain administrator b.example boss@a.example")
	token := n.Value(n.Run("api token add hr read accounts --domain a.example --days 1"), "token")
	v := n.Visitor("admin@" + domain) // whose session counts for nothing
	csv := func(text string) string {
		return `{"csv":"` + base64.StdEncoding.EncodeToString([]byte(text)) + `"}`
	}
	for _, c := range [][]string{
		{"account/set", `{"address":"ann@a.example","password":"open sesame"}`, `"create"`},
		{"account/set", `{"address":"ann@a.example","admin":true}`, "400 ", "unknown field"},
		{"account/set", `{"address":"x@a.example","ADDRESS":"bob@b.example"}`, "403 "},
		{"account/set", `{"address":" mailto:Boss@a.example","password":"x"}`, "403 "},
		{"account/import", csv("address\ncy@a.example\nbob@b.example"), "403 "},
		{"account/import", strings.Replace(csv("address,quota\ncy@a.example,much\nbob@b.example,"),
			"{", `{"skip_invalid":true,`, 1), "403 "},
		{"account/import", csv("address\ncy@a.example"), `"create"`, `"password"`},
		{"account/rename", `{"name":"ann@a.example","to":"ann@b.example"}`, "403 "},
		{"account/remove", `{"name":"ann@a.example"}`, "403 ", "role remove"},
		{"account/show", `{"name":"nobody@a.example"}`, "404 "},
		{"account/show", `{"name":"boss@a.example"}`, `"address":"boss@a.example"`, "!entries"},
		{"account/show", `{"name":"boss@a.example","details":true}`, "400 ", "unknown field"},
		{"account/list", `{"forwarding":true}`, "400 ", "unknown field"},
		{"account/list", "", "ann@a.example", "!b.example"},
		{"account/list?limit=1&offset=1", "", "boss@a.example", "!ann@", "!cy@"},
		{"account/list?search=BO", "", "boss@a.example", "!ann@", "!bob@"},
		{"account/list", `{"domain":["b.example"]}`, "403 "},
		{"account/list?limit=-1", "", "400 ", "limit"},
		{"account/list?page=2", "", "400 ", "page"},
		{"alias/list?search=postmaster", "", "postmaster@a.example", "!b.example", "!abuse"},
		{"domain/list", "", "a.example", "!b.example"},
	} {
		n.Has(v.Bearing(token, "/api/v1/admin/"+c[0], c[1]), c[2:]...)
	}
	n.Has(n.IMAP("ann@a.example", "open sesame"), "t1 OK")
	n.Wait("the audit log",
		func() bool { return strings.Contains(v.Get("/admin/audit?who=token+hr"), "cy@a.") })

	var compact bytes.Buffer
	n.Must(json.Compact(&compact, []byte(n.Run("api describe", `"quota_bytes"`))))
	n.Has(v.Get("/api/v1/admin/openapi.json"), compact.String())
	var api struct {
		Paths map[string]struct {
			Post struct{ OperationID, Summary string }
		}
	}
	n.Must(json.Unmarshal(compact.Bytes(), &api))
	for path, p := range api.Paths {
		n.Has(v.Bearing("", path, "{}"), "401 ")
		n.Run(strings.ReplaceAll(p.Post.OperationID, ".", " ")+" --help", p.Post.Summary)
	}

	n.Has(v.Post("/admin/provisioning", "do=import-try&csv=address%0Adi@a.example"), "Create di@")
	n.Has(v.Post("/admin/provisioning", "do=import-apply&csv=address%0Adi@a.example"), "only now")
	n.Has(v.Post("/admin/provisioning",
		"do=import-apply&skip_invalid=1&csv=address%0Adi@a.example%0Ax@elsewhere.example"),
		"Found 2: 0 imported, 1 already here, 1 skipped.", "line 3: elsewhere.example")
	other := regexp.MustCompile(`trivet_admin_\w+`).FindString(
		v.Post("/admin/provisioning", "do=api-token-add&name=all&role=read"))
	n.Later(25 * time.Hour)
	n.Has(v.Bearing(token, "/api/v1/admin/account/list", ""), "401 ")
	n.Has(v.Bearing(other, "/api/v1/admin/account/list", ""), "bob@b.example")
	n.Run("api token remove all")
	n.Has(v.Bearing(other, "/api/v1/admin/account/list", ""), "401 ")
}

func TestPeopleDomainAdministrator(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "ann@a.example", "bob@b.example")
	n.Run("domain administrator a.example ann@a.example")
	n.Run("forward add bob@b.example private@far.example --keep")
	n.Run("alias add out@a.example onward@far.example")
	n.Run("alias add desk@a.example helper@far.example")
	n.Mail("ann@a.example", "ours", "client@far.example", "bob@b.example")
	n.Mail("bob@b.example", "theirs", "ann@a.example", "desk@a.example", "blind@far.example")
	n.Mail(harness.Stranger, "both", "ann@a.example", "out@a.example", "bob@b.example")
	v := n.Visitor("ann@a.example")
	for _, path := range []string{"/admin/queue", "/admin/trace?q=ann@a.example"} {
		n.Has(v.Get(path), "client@", "onward@", "helper@", "!private@", "!blind@")
	}
	n.Has(v.Get("/admin/trace?q="+harness.Stranger), "onward@", "!bob@")
	n.Has(v.Get("/admin/trace?q=blind@far.example"), "200 OK", "!timeline")

	n.Run("domain rename a.example c.example")
	n.Has(v.Get("/admin/queue"), "client@", "onward@", "helper@", "!private@")

	id := n.Value(n.Run("queue list --to blind@far.example"), "id")
	n.Has(v.Post("/admin/queue", "do=queue-erase&sure=1&id="+id), "404 ")
	n.Wait("her mail is dropped", func() bool { // not while it is being tried
		return !strings.Contains(v.Post("/admin/queue", "do=queue-erase&sure=1&all=2100-01-01T00:00:00Z"), "@far.")
	})
	n.Has(v.Get("/admin/queue"), `!"count">1<`, `!"count">2<`, `!"count">3<`)
	n.Run("queue list", "private@", "blind@")
}

func TestPeopleReportsOfOtherDomains(t *testing.T) {
	t.Parallel()
	w, n := harness.NewWorld(t), harness.NewOffice(t, "ann@a.example")
	w.Address("elsewhere.example")
	w.Record(`_dmarc.elsewhere.example. 60 IN TXT "v=DMARC1; p=reject"`)
	n.Flags = append(n.Flags, "--resolver", w.DNS)
	n.Later(0)
	dmarc, tls := n.Reported()
	v := n.Visitor("ann@a.example")
	for _, c := range [][2]string{{"a.example", "!Elsewhere"}, {domain, "Elsewhere"}} {
		n.Run("domain administrator " + c[0] + " ann@a.example")
		for _, path := range []string{"", "/tls", "/dmarc/" + dmarc, "/tls/" + tls} {
			n.Has(v.Get("/admin/reports"+path), c[1])
		}
	}
}
