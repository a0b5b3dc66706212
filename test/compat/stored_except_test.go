package compat

import (
	"fmt"

	"trivet/test/internal/harness"
)

// storedRoot exists, with the file env, on every machine that opens the stored state.
const storedRoot = "/usr/bin"

// storeExcept stores except and a root without proxy, in a site's rules and in a deployment.
func storeExcept(n *harness.Node) {
	rules := harness.SiteFiles{"rules": fmt.Sprintf(`rule = [{allow = ["accounts"], except = ["/open/*", "/disk/*"]},
		{path = "/disk/*", strip = "/disk", root = %q}]`, storedRoot)}
	n.Command("", "site", "add", "hooks", "--host", "hooks."+domain, "--rules", rules.Folder(n.T)+"/rules")
	n.Command("", "site", "deploy", "hooks", harness.SiteFiles{"open/a.txt": "Open", "open/b.txt": "",
		"site.toml": `rule = [{path = "/open/*", deny = true, except = ["/open/a.txt"]}]`}.Folder(n.T))
}

func findExcept(n *harness.Node) {
	v, site := harness.SiteVisitorOf(n.T, n.At("http"), ""), "http://hooks."+domain
	v.Get(site + "/").Is(401)
	v.Get(site+"/open/a.txt").Is(200, "Open")
	v.Get(site + "/open/b.txt").Is(403)
	v.Get(site + "/disk/env").Is(200)
}
