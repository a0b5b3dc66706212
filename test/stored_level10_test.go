package test

import (
	"strings"

	"trivet/internal/protocol/jmap/jmaptest"
)

const storedDesk = "desk@" + domain

func storedJMAP(n *node) *jmaptest.Client {
	c := jmaptest.NewClient(n.t, "http://"+n.at("http"), storedDesk, password)
	c.Session().Want(`{"primaryAccounts": {"urn:ietf:params:jmap:mail": "{{me}}"}}`)
	return c
}

// storeLevel10 leaves its web hook and its schedule paused.
func storeLevel10(n *node) {
	n.command(password, "account", "add", storedDesk, "--password-stdin")
	storeJMAP(storedJMAP(n))
	n.command("", "database", "create", "desk", "--owner", storedDesk)
	n.command("", "database", "outbox", "desk", "--send-from", storedDesk)
	n.command("", "database", "inbox", "desk", storedDesk)
	n.command("", "sql", "-d", "desk", "-c", "INSERT INTO mail_outbox (recipient, subject) VALUES ('"+storedDesk+"', 'Kept')")
	n.wait("the inbox's row", func() bool {
		return strings.Contains(n.outcome("sql", "-d", "desk", "-c", "SELECT subject FROM mail_inbox"), "Kept")
	})
	n.command("", "suppression", "add", storedDesk, "gone@example.net")
	n.command("", "webhook", "add", storedDesk, "crm", "http://"+n.at("http")+"/healthz", "--event", "mail.received")
	n.command("", "webhook", "set", storedDesk, "crm", "--paused")
	n.command("", "schedule", "set", storedDesk, "desk", "Stock", "--sql", "SELECT 1", "--cron", "@daily", "--paused")
	n.command("", "site", "add", "worker", "--host", "worker."+domain)
	n.command("", "site", "deploy", "worker", siteFiles{"main.ts": appEvaluator, "wrangler.toml": `main = "main.ts"
		vars = { TITLE = "ten" }
		kv_namespaces = [{ binding = "KV", id = "a" }]
		r2_buckets = [{ binding = "R2", bucket_name = "b" }]`}.folder(n.t))
	siteVisitorOf(n.t, n.at("http"), "").
		post("http://worker."+domain, "await env.KV.put('k', 'value'); await env.R2.put('k', 'object')").is(200, "null")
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
func findLevel10(n *node) {
	c := storedJMAP(n)
	for kind, want := range map[string]string{"Mailbox": `"sortOrder":10`, "SieveScript": `"ten"`,
		"ContactCard": `"example.org:level":10`, "VacationResponse": "<p>Ten"} {
		wantAll(n.t, c.Call(kind+`/get {"accountId": "{{me}}"}`).Body, want)
	}
	c.Call(`Email/query {"accountId": "{{me}}", "filter": {"hasKeyword": "ten"}}`).Want(`{"ids": ["*"]}`)
	wantAll(n.t, n.outcome("sql", "-d", "desk", "-c", "SELECT subject FROM mail_inbox"), "Kept")
	appSays(n, "database mail desk", storedDesk)
	appSays(n, "suppression list "+storedDesk, "gone@example.net")
	appSays(n, "webhook list", "crm")
	appSays(n, "schedule list", "Stock")
	newSiteVisitor(n).post("https://worker."+domain, "return [env.TITLE, await env.KV.get('k'), await (await env.R2.get('k')).text()]").
		is(200, `["ten","value","object"]`)
}
