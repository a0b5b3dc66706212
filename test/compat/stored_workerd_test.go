package compat

import "trivet/test/internal/harness"

// storeWorkerd deploys a script whose manifest asks for workerd's behaviour.
func storeWorkerd(n *harness.Node) {
	n.Command("", "site", "add", "script", "--host", "script."+domain)
	n.Command("", "site", "deploy", "script", harness.SiteFiles{
		"wrangler.toml": "main = 'main.js'\nd1_databases = [{binding = 'DB'}]",
		"main.js": `addEventListener('fetch', event =>
			event.respondWith(DB.prepare('SELECT 5 / ?').bind(2).raw().then(Response.json)))`,
	}.Folder(n.T))
}

func findWorkerd(n *harness.Node) {
	harness.SiteVisitorOf(n.T, n.At("http"), "").Get("http://script."+domain).Is(200, "[[2.5]]")
}
