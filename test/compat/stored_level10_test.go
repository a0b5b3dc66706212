package compat

import (
	"strings"

	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/test/internal/harness"
)

const storedDesk = "desk@" + domain

func storedJMAP(n *harness.Node) *jmaptest.Client {
	c := jmaptest.NewClient(n.T, "http://"+n.At("http"), storedDesk, password)
	c.Session().Want(`{"primaryAccounts": {"urn:ietf:params:jmap:mail": "{{me}}"}}`)
	return c
}

// storeLevel10 leaves its webhook and its schedule paused.
func storeLevel10(n *harness.Node) {
	n.Command(password, "account", "add", storedDesk, "--password-stdin")
	storeJMAP(storedJMAP(n))
	n.Command("", "database", "add", "desk", "--dialect", "auto", "--owner", storedDesk)
	n.Command("", "database", "outbox", "desk", "--send-from", storedDesk)
	n.Command("", "database", "inbox", "desk", storedDesk)
	n.Command("", "sql", "-d", "desk", "-c", "INSERT INTO mail_outbox (recipient, subject, text) VALUES ('"+storedDesk+"', 'Kept', '')")
	n.Wait("the inbox's row", func() bool {
		return strings.Contains(n.Outcome("sql", "-d", "desk", "-c", "SELECT subject FROM mail_inbox"), "Kept")
	})
	n.Command("", "suppression", "add", storedDesk, "gone@example.net")
	n.Command("", "webhook", "add", storedDesk, "crm", "http://"+n.At("http")+"/healthz", "--event", "mail.received")
	n.Command("", "webhook", "set", storedDesk, "crm", "--paused")
	n.Command("", "schedule", "set", storedDesk, "desk", "Stock", "--sql", "SELECT 1", "--cron", "@daily", "--paused")
	n.Command("", "site", "add", "worker", "--host", "worker."+domain)
	n.Command("", "site", "deploy", "worker", harness.SiteFiles{"main.ts": harness.AppEvaluator, "wrangler.toml": `main = "main.ts"
		vars = { TITLE = "ten" }
		kv_namespaces = [{ binding = "KV", id = "a" }]
		r2_buckets = [{ binding = "R2", bucket_name = "b" }]`}.Folder(n.T))
	harness.SiteVisitorOf(n.T, n.At("http"), "").
		Post("http://worker."+domain, "await env.KV.put('k', 'value'); await env.R2.put('k', 'object')").Is(200, "null")
}

func storeJMAP(c *jmaptest.Client) {
	c.Vars["address"] = storedDesk
	c.Do(201, "POST", "/jmap/upload/{{me}}", "keep;").Want(`{"blobId": "{{blob}}"}`)
	c.Call(`Identity/get {"accountId": "{{me}}"}`).Want(`{"list": [{"id": "{{identity}}"}]}`)
	c.Call(`AddressBook/get {"accountId": "{{me}}"}`).Want(`{"list": [{"id": "{{book}}"}]}`)
	for _, record := range [][2]string{
		{"Mailbox", `{"name": "Ten", "sortOrder": 10}`},
		{"Email", `{"mailboxIds": {"{{Mailbox}}": true}, "keywords": {"ten": true}, "subject": "Ten",
			"from": [{"email": "{{address}}"}], "to": [{"email": "{{address}}"}]}`},
		{"EmailSubmission", `{"identityId": "{{identity}}", "emailId": "{{Email}}"}`},
		{"SieveScript", `{"name": "ten", "blobId": "{{blob}}"}`},
		{"ContactCard", `{"addressBookIds": {"{{book}}": true}, "example.org:level": 10}`},
	} {
		c.Call(record[0] + `/set {"accountId": "{{me}}", "create": {"a": ` + record[1] + `}}`).
			Want(`{"created": {"a": {"id": "{{` + record[0] + `}}"}}}`)
	}
	c.Call(`VacationResponse/set {"accountId": "{{me}}", "update": {"singleton": {"htmlBody": "<p>Ten"}}}`).Want(`{"updated": "*"}`)
}

// findLevel10 does not look for the upload and the submission, which expire.
func findLevel10(n *harness.Node) {
	c := storedJMAP(n)
	for kind, want := range map[string]string{"Mailbox": `"sortOrder":10`, "SieveScript": `"ten"`,
		"ContactCard": `"example.org:level":10`, "VacationResponse": "<p>Ten"} {
		harness.WantAll(n.T, c.Call(kind+`/get {"accountId": "{{me}}"}`).Body, want)
	}
	c.Call(`Email/query {"accountId": "{{me}}", "filter": {"hasKeyword": "ten"}}`).Want(`{"ids": ["*"]}`)
	harness.WantAll(n.T, n.Outcome("sql", "-d", "desk", "-c", "SELECT subject FROM mail_inbox"), "Kept")
	harness.AppSays(n, "database mail desk", storedDesk)
	harness.AppSays(n, "suppression list "+storedDesk, "gone@example.net")
	harness.AppSays(n, "webhook list", "crm")
	harness.AppSays(n, "schedule list", "Stock")
	n.Command("", "database", "drop", "desk", "--yes")
	n.Command("", "database", "restore", "desk", "--as", "counter")
	n.Wait("the schedule to follow its database", func() bool {
		return strings.Contains(n.Outcome("schedule", "list"), "counter")
	})
	harness.NewSiteVisitor(n).Post("https://worker."+domain, "return [env.TITLE, await env.KV.get('k'), await (await env.R2.get('k')).text()]").
		Is(200, `["ten","value","object"]`)
}
