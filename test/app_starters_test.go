package test

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/need"
)

// openSite is like open for pages that may have no main element.
func openSite(b *browser, path string) {
	b.t.Helper()
	b.stop()
	b.ctx, b.stop = context.WithTimeout(b.tab, 2*patience)
	b.do("open "+path, chromedp.Navigate(b.url+path))
}

// starters holds what a visitor does with each project of testdata/starters/create, on node i.
var starters = map[string]func(b *browser, i int){
	"hono": func(b *browser, _ int) { b.text("Hello Hono!") },
	"vite-react-template": func(b *browser, _ int) {
		b.do("ask Hono", chromedp.Click(`[aria-label="get name"]`))
		b.text("Name from API is: Cloudflare")
	},
	"react-router-starter-template": func(b *browser, _ int) {
		b.text("Hello from Cloudflare")
		b.until("window.__reactRouterDataRouter?.state.initialized === true")
		openSite(b, "/nothing")
		b.text("could not be found")
	},
	"sveltekit": func(b *browser, i int) {
		openSite(b, "/sverdle")
		b.until(`!!document.querySelector("#svelte-announcer")`) // it has hydrated
		for _, key := range []string{"a", "b", "o", "u", "t", "enter"} {
			b.do("guess", chromedp.Click("[data-key="+key+"]:enabled"))
		}
		b.until(fmt.Sprintf(`document.querySelectorAll(".letter:is(.exact, .close, .missing)").length == %d`,
			5*(i+1)))
	},
	"astro-blog-starter-template": func(b *browser, _ int) {
		b.do("open the blog", chromedp.Click(`a[href="/blog"]`))
		b.text("First post")
		openSite(b, "/nothing")
		b.text("404")
	},
	"astro-server": func(b *browser, _ int) {
		b.do("post", chromedp.SetValue("form > input", "Ann"), chromedp.Click("form > button"))
		b.text("Hello, Ann")
	},
	"login": func(b *browser, i int) {
		submit := func(button, password, want string) {
			b.do(button, chromedp.SetValue("[name=password]", password), chromedp.Click("#"+button))
			b.text(button + " " + want)
		}
		if i == 0 {
			b.text(": nobody")
			submit("up", password, "200: Ann")
		}
		b.text(": Ann") // on later nodes, by the session that the previous one made
		submit("out", "-", "200: nobody")
		submit("in", "not the password", "401: nobody")
		submit("in", password, "200: Ann")
	},
}

// TestStarters deploys real projects as they were built.
func TestStarters(t *testing.T) {
	t.Parallel()
	root := need.Variable(t, "TRIVET_STARTERS", "make starters TEMPLATES=DIR")
	c := newCluster(t, 3)
	for name, visit := range starters {
		t.Run(name, func(t *testing.T) {
			first, site := c.nodes[0], name[:min(len(name), 10)]
			first.command("", "site", "add", site, "--host", site+".localhost")
			if name == "login" { // on a busy machine, scrypt can exceed the default limit
				first.command("a secret that is made up for this test", "site", "set", site,
					"--secret", "BETTER_AUTH_SECRET", "--limit", "cpu=1s")
			}
			defer func() { t.Logf("%s", first.plain("site", "trace", site)) }()
			out, err := first.try("", "site", "deploy", site, filepath.Join(root, name))
			if t.Logf("%s", out); err != nil {
				t.Fatal(err)
			}
			b := newBrowser(t, first, chromedp.Flag("no-proxy-server", true), // starters link to fonts
				chromedp.Flag("host-resolver-rules", "MAP *.localhost 127.0.0.1, MAP * ~NOTFOUND"))
			for i, n := range c.nodes {
				b.url = "http://" + site + ".localhost:" + port(n.at("http"))
				openSite(b, "/")
				visit(b, i)
			}
		})
	}
}
