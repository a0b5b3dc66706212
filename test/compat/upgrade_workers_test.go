package compat

import (
	"trivet/internal/app/workers"
	"trivet/test/internal/harness"
)

// mixedWorkers deploys a Worker with both releases. The new one refuses, since the old nodes would
// give other results. The old one's deployment behaves alike on all nodes.
func mixedWorkers(c *harness.Cluster) {
	older, newer := c.Nodes[1], c.Nodes[2]
	status, err := newer.Status()
	if err != nil {
		c.T.Fatal(err)
	}
	if status.Level < workers.Level || status.Level >= workers.WorkerdLevel {
		return
	}
	project := harness.SiteFiles{
		"wrangler.toml": "main = 'main.js'\nd1_databases = [{binding = 'DB'}]",
		"main.js": `export default {
			fetch: (_, env) => env.DB.prepare('SELECT 5 / ?').bind(2).raw().then(Response.json) }`,
	}.Folder(c.T)
	newer.Command("", "site", "add", "club", "--host", harness.SiteHost)
	c.Settle()
	older.Command("", "site", "deploy", "club", project)
	harness.SiteRefused(newer, "deploy with the earlier release's trivet", "site", "deploy", "club", project)
	for _, n := range c.Nodes {
		c.Settle()
		harness.SiteVisitorOf(c.T, n.At("http"), "").Get("http://"+harness.SiteHost).Is(200, "[[2]]")
	}
}
