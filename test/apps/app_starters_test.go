package apps

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/need"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// openSite is like open for pages that may have no main element.
func openSite(b *browser.Browser, path string) {
	b.T.Helper()
	b.Stop()
	b.Ctx, b.Stop = context.WithTimeout(b.Tab, 2*patience)
	b.Do("open "+path, chromedp.Navigate(b.URL+path))
}

// starters holds what a visitor does with each project of testdata/starters/create, on node i.
var starters = map[string]func(b *browser.Browser, i int){
	"hono": func(b *browser.Browser, _ int) { b.Text("Hello Hono!") },
	"vite-react-template": func(b *browser.Browser, _ int) {
		b.Do("ask Hono", browser.Click(`[aria-label="get name"]`))
		b.Text("Name from API is: Cloudflare")
	},
	"react-router-starter-template": func(b *browser.Browser, _ int) {
		b.Text("Hello from Cloudflare")
		b.Until("window.__reactRouterDataRouter?.state.initialized === true")
		openSite(b, "/nothing")
		b.Text("could not be found")
	},
	"sveltekit": func(b *browser.Browser, i int) {
		openSite(b, "/sverdle")
		b.Until(`!!document.querySelector("#svelte-announcer")`) // it has hydrated
		for _, key := range []string{"a", "b", "o", "u", "t", "enter"} {
			b.Do("guess", browser.Click("[data-key="+key+"]:enabled"))
		}
		b.Until(fmt.Sprintf(`document.querySelectorAll(".letter:is(.exact, .close, .missing)").length == %d`,
			5*(i+1)))
	},
	"astro-blog-starter-template": func(b *browser.Browser, _ int) {
		b.Do("open the blog", browser.Click(`a[href="/blog"]`))
		b.Text("First post")
		openSite(b, "/nothing")
		b.Text("404")
	},
	"astro-server": func(b *browser.Browser, _ int) {
		b.Do("post", chromedp.SetValue("form > input", "Ann"), browser.Click("form > button"))
		b.Text("Hello, Ann")
	},
	"login": func(b *browser.Browser, i int) {
		submit := func(button, password, want string) {
			b.Do(button, chromedp.SetValue("[name=password]", password), browser.Click("#"+button))
			b.Text(button + " " + want)
		}
		if i == 0 {
			b.Text(": nobody")
			submit("up", password, "200: Ann")
		}
		b.Text(": Ann") // on later nodes, by the session that the previous one made
		submit("out", "-", "200: nobody")
		submit("in", "not the password", "401: nobody")
		submit("in", password, "200: Ann")
	},
}

// TestStarters deploys real projects as they were built.
func TestStarters(t *testing.T) {
	t.Parallel()
	root := need.Variable(t, "TRIVET_STARTERS", "make starters TEMPLATES=DIR")
	c := harness.NewCluster(t, 3)
	for name, visit := range starters {
		t.Run(name, func(t *testing.T) {
			first, site := c.Nodes[0], name[:min(len(name), 10)]
			first.Command("", "site", "add", site, "--host", site+".localhost")
			if name == "login" { // on a busy machine, scrypt can exceed the default limit
				first.Command("a secret that is made up for this test", "site", "set", site,
					"--secret", "BETTER_AUTH_SECRET", "--limit", "cpu=1s")
			}
			defer func() { t.Logf("%s", first.Plain("site", "trace", site)) }()
			out, err := first.Try("", "site", "deploy", site, filepath.Join(root, name))
			t.Logf("%s", out)
			if err != nil {
				t.Fatal(err)
			}
			b := browser.New(t, first, chromedp.Flag("no-proxy-server", true), // starters link to fonts
				chromedp.Flag("host-resolver-rules", "MAP *.localhost 127.0.0.1, MAP * ~NOTFOUND"))
			for i, n := range c.Nodes {
				b.URL = "http://" + site + ".localhost:" + harness.Port(n.At("http"))
				openSite(b, "/")
				visit(b, i)
			}
		})
	}
}
