package apps

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const appHono = "hono@4.13.28"

// appInstallHono copies Hono into a folder, without its types and its CommonJS build.
func appInstallHono(t *testing.T, dir string) {
	if err := os.CopyFS(dir, os.DirFS(harness.NPMPackage(t, appHono))); err != nil {
		t.Fatal(err)
	}
	os.RemoveAll(filepath.Join(dir, "node_modules/hono/dist/types"))
	os.RemoveAll(filepath.Join(dir, "node_modules/hono/dist/cjs"))
}

// appFollowManual writes the files of the manual's examples, and runs its commands.
func appFollowManual(t *testing.T, n *harness.Node) {
	text, err := os.ReadFile("../../docs/howto/application-examples.md")
	if err != nil {
		t.Fatal(err)
	}
	page, files := strings.ReplaceAll(string(text), "example.org", domain), harness.SiteFiles{}
	file := regexp.MustCompile("(?s)\n`(\\S+)`\n\n```\\w+\n(.*?)```")
	for _, m := range file.FindAllStringSubmatch(page, -1) {
		files[m[1]] = m[2]
	}
	dir := files.Folder(t)
	appInstallHono(t, filepath.Join(dir, "members"))
	word := regexp.MustCompile(`'.*?'|\S+`)
	for _, line := range regexp.MustCompile(`(?m)^trivet .*`).FindAllString(page, -1) {
		args := word.FindAllString(line, -1)[1:]
		for i := range args {
			args[i] = strings.Replace(strings.Trim(args[i], "'"), "./", dir+"/", 1)
		}
		n.Command("", args...)
	}
}

func TestAppExamples(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	for _, name := range []string{"club", "invoices", "ann"} {
		n.Command(password, "account", "add", name+"@"+domain, "--password-stdin")
	}
	appFollowManual(t, n)
	v := harness.NewSiteVisitor(n)

	const members = "https://members." + domain
	v.Get(members).Is(401)
	v.Get(v.LogIn("ann").Ticket(members)).Is(303)
	v.Post(members, "phone=1", "Sec-Fetch-Site: cross-site").Is(401)
	v.Post(members, "phone=%3Cb%3E+12").Is(303)
	v.Get(members).Is(200, "<li>ann@"+domain+": &lt;b&gt; 12")

	const booking = "https://booking." + domain
	today := time.Now().UTC()
	book := func(days int, user string) harness.SiteAnswer {
		day := today.AddDate(0, 0, days).Format(time.DateOnly)
		return v.Post(booking+"/book", "day="+day+"&email="+user+"@"+domain)
	}
	v.Get(booking).Is(200).Lacks("disabled>")
	book(2, "nobody").Is(400, "Nothing is booked")
	book(2, "ann").Is(200)
	book(2, "club").Is(409)
	book(1, "ann") // whichever is tomorrow by then
	v.Get(booking).Is(200, "disabled>")
	n.Arrives("ann@"+domain, "Subject: Your booking", "booking.ics")
	n.Command("", "site", "set", "booking", "--cron", "@every 1s")
	n.Arrives("ann@"+domain, "Subject: Reminder")
	n.Command("", "site", "set", "booking", "--cron", "")

	invoice := strings.ReplaceAll(`From: sender@elsewhere.example
Subject: =?utf-8?q?Invoice_no._R-26/7?=
Content-Type: multipart/mixed; boundary=b

--b
Content-Type: text/html

<p>Subtotal 1.00<p>Total: &euro; 1,234.50
--b
Content-Type: application/pdf; name=a.PDF
Content-Transfer-Encoding: base64

JVBERg==
--b--
`, "\n", "\r\n")
	harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{{To: "invoices@" + domain, Raw: []byte(invoice)}})
	n.Wait("done with the invoice", func() bool {
		rows := n.Command("", "sql", "-d", "site_invoices_production", "-c",
			"SELECT concat_ws(' ', sender, number, cents, pdf) FROM invoice")
		return strings.Contains(string(rows), "sender@elsewhere.example R-26/7 123450 %PDF")
	})
	v.Get("https://invoices." + domain).Is(404)
}

func TestAppHonoMiddleware(t *testing.T) {
	t.Parallel()
	dir := harness.SiteFiles{
		"tsconfig.json": `{"compilerOptions": {"jsx": "react-jsx", "jsxImportSource": "hono/jsx"}}`,
		"page.tsx":      `export default (name: string) => <h1>{name}</h1>`,
		"app.ts": `import { Hono } from 'hono'
			import { getSignedCookie, setSignedCookie } from 'hono/cookie'
			import { cors } from 'hono/cors'
			import { env } from 'hono/adapter'
			import { etag } from 'hono/etag'
			import { jwt, sign } from 'hono/jwt'
			import { logger } from 'hono/logger'
			import { streamSSE } from 'hono/streaming'
			import page from './page'
			export default new Hono().use(logger(), cors())
				.get('/page/:name', etag(), c => c.html(page(c.req.param('name'))))
				.get('/token', async c => {
					await setSignedCookie(c, 'a', 'b', 'key')
					return c.text(await sign({ sub: 'ann' }, 'key'))
				})
				.get('/me', jwt({ secret: 'key', alg: 'HS256' }),
					async c => c.json([c.get('jwtPayload').sub, await getSignedCookie(c, 'key')]))
				.get('/events', c => streamSSE(c, async s => {
					for (const data of 'ab') await s.writeSSE({ data }).then(() => s.sleep(1))
				}))
				.get('/error', () => { throw Error('broken') })
				.get('/env', c => c.text(typeof env(c).DB))`,
	}.Folder(t)
	appInstallHono(t, dir)
	n := harness.NewSiteNode(t)
	n.Command("", "site", "deploy", "club", dir)
	v := harness.NewSiteVisitor(n)
	v.Get("/error").Is(500)
	page := v.Get("/page/%3C%C3%A4").Is(200, "<h1>&lt;ä</h1>").
		Has("Access-Control-Allow-Origin", "*")
	v.Get("/page/%3C%C3%A4", "If-None-Match: "+page.Header.Get("Etag")).Is(304)
	v.Get("/env").Is(200, "object")
	v.Get("/me").Is(401)
	v.Get("/me", "Authorization: Bearer "+v.Get("/token").Text).Is(200, `["ann",{"a":"b"}]`)
	v.Get("/events").Is(200, "data: a\n\ndata: b\n\n")
	harness.AppSays(n, "site trace club", "Error: broken", "app.ts:21")
}

// TestAppHonoExamples runs those of Hono's examples that are for Workers and need no other service.
func TestAppHonoExamples(t *testing.T) {
	t.Parallel()
	root := need.Variable(t, "TRIVET_HONO_EXAMPLES", "make hono HONO_EXAMPLES=DIR")
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	deploy := func(example string) {
		dir := harness.SiteFiles{"app.ts": `import app from './src/index'
			export default { fetch: (r, env) =>
				app.fetch(r, { ...env, BLOG_EXAMPLE: env.CACHE }) }`,
		}.Folder(t)
		appInstallHono(t, dir)
		os.Remove(filepath.Join(dir, "package.json"))
		if err := os.CopyFS(dir, os.DirFS(filepath.Join(root, example))); err != nil {
			t.Fatal(err)
		}
		n.Command("", "site", "deploy", "club", dir)
	}
	login := "Authorization: Basic " +
		base64.StdEncoding.EncodeToString([]byte("hono:acoolproject"))

	deploy("basic")
	for path, status := range map[string]int{"/": 200, "/hello": 200, "/redirect": 302,
		"/nothing": 404, "/error": 500, "/type-error": 500} {
		v.Get(path).Is(status)
	}
	v.Get("/book/7").Is(200, "Get Book: 7").Has("X-Powered-By", "Hono")
	v.Get("/auth/a").Is(500, "Custom Error") // its onError takes the 401 too
	v.Get("/auth/a", login).Is(200)
	v.Get("/api/posts?pretty").Is(200, `"id": 4`)
	v.Get("/etag/cached", "If-None-Match: "+v.Get("/etag/cached").Header.Get("Etag")).Is(304)

	deploy("blog")
	n.Command("", "site", "set", "club", "USERNAME=hono", "PASSWORD=acoolproject")
	v.Post("/api/posts", `{"title": "First", "body": "Text"}`, login).Is(201)
	v.Get("/api/posts").Is(200, "First")

	deploy("jsx-ssr")
	v.Get("/").Is(200, `<a href="/post/1">`)
	v.Get("/post/1").Is(200, "<html")
}
