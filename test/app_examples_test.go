package test

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

const appHono = "hono@4.13.28"

// appInstallHono copies Hono into a folder, without its types and its CommonJS build.
func appInstallHono(t *testing.T, dir string) {
	if err := os.CopyFS(dir, os.DirFS(npmPackage(t, appHono))); err != nil {
		t.Fatal(err)
	}
	os.RemoveAll(filepath.Join(dir, "node_modules/hono/dist/types"))
	os.RemoveAll(filepath.Join(dir, "node_modules/hono/dist/cjs"))
}

// appFollowManual writes the files of the manual's examples, and runs its commands.
func appFollowManual(t *testing.T, n *node) {
	text, err := os.ReadFile("../docs/howto/application-examples.md")
	if err != nil {
		t.Fatal(err)
	}
	page, files := strings.ReplaceAll(string(text), "example.org", domain), siteFiles{}
	file := regexp.MustCompile("(?s)\n`(\\S+)`\n\n```\\w+\n(.*?)```")
	for _, m := range file.FindAllStringSubmatch(page, -1) {
		files[m[1]] = m[2]
	}
	dir := files.folder(t)
	appInstallHono(t, filepath.Join(dir, "members"))
	word := regexp.MustCompile(`'.*?'|\S+`)
	for _, line := range regexp.MustCompile(`(?m)^trivet .*`).FindAllString(page, -1) {
		args := word.FindAllString(line, -1)[1:]
		for i := range args {
			args[i] = strings.Replace(strings.Trim(args[i], "'"), "./", dir+"/", 1)
		}
		n.command("", args...)
	}
}

func TestAppExamples(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	for _, name := range []string{"club", "invoices", "ann"} {
		n.command(password, "account", "add", name+"@"+domain, "--password-stdin")
	}
	appFollowManual(t, n)
	v := newSiteVisitor(n)

	const members = "https://members." + domain
	v.get(members).is(401)
	v.get(v.logIn("ann").ticket(members)).is(303)
	v.post(members, "phone=1", "Sec-Fetch-Site: cross-site").is(401)
	v.post(members, "phone=%3Cb%3E+12").is(303)
	v.get(members).is(200, "<li>ann@"+domain+": &lt;b&gt; 12")

	const booking = "https://booking." + domain
	today := time.Now().UTC()
	book := func(days int, user string) siteAnswer {
		day := today.AddDate(0, 0, days).Format(time.DateOnly)
		return v.post(booking+"/book", "day="+day+"&email="+user+"@"+domain)
	}
	v.get(booking).is(200).lacks("disabled>")
	book(2, "nobody").is(400, "Nothing is booked")
	book(2, "ann").is(200)
	book(2, "club").is(409)
	book(1, "ann") // whichever is tomorrow by then
	v.get(booking).is(200, "disabled>")
	n.arrives("ann@"+domain, "Subject: Your booking", "booking.ics")
	n.command("", "site", "set", "booking", "--cron", "@every 1s")
	n.arrives("ann@"+domain, "Subject: Reminder")
	n.command("", "site", "set", "booking", "--cron", "")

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
	sendAll(t, n.at("smtp"), 1, []mail{{to: "invoices@" + domain, raw: []byte(invoice)}})
	n.wait("done with the invoice", func() bool {
		rows := n.command("", "sql", "-d", "site_invoices_production", "-c",
			"SELECT concat_ws(' ', sender, number, cents, pdf) FROM invoice")
		return strings.Contains(string(rows), "sender@elsewhere.example R-26/7 123450 %PDF")
	})
	v.get("https://invoices." + domain).is(404)
}

func TestAppHonoMiddleware(t *testing.T) {
	t.Parallel()
	dir := siteFiles{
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
	}.folder(t)
	appInstallHono(t, dir)
	n := newSiteNode(t)
	n.command("", "site", "deploy", "club", dir)
	v := newSiteVisitor(n)
	v.get("/error").is(500)
	page := v.get("/page/%3C%C3%A4").is(200, "<h1>&lt;ä</h1>").
		has("Access-Control-Allow-Origin", "*")
	v.get("/page/%3C%C3%A4", "If-None-Match: "+page.Header.Get("Etag")).is(304)
	v.get("/env").is(200, "object")
	v.get("/me").is(401)
	v.get("/me", "Authorization: Bearer "+v.get("/token").text).is(200, `["ann",{"a":"b"}]`)
	v.get("/events").is(200, "data: a\n\ndata: b\n\n")
	appSays(n, "site trace club", "Error: broken", "app.ts:21")
}

// TestAppHonoExamples runs those of Hono's examples that are for Workers and need no other service.
func TestAppHonoExamples(t *testing.T) {
	t.Parallel()
	root := need.Variable(t, "TRIVET_HONO_EXAMPLES", "make hono HONO_EXAMPLES=DIR")
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	deploy := func(example string) {
		dir := siteFiles{"app.ts": `import app from './src/index'
			export default { fetch: (r, env) =>
				app.fetch(r, { ...env, BLOG_EXAMPLE: env.CACHE }) }`,
		}.folder(t)
		appInstallHono(t, dir)
		os.Remove(filepath.Join(dir, "package.json"))
		if err := os.CopyFS(dir, os.DirFS(filepath.Join(root, example))); err != nil {
			t.Fatal(err)
		}
		n.command("", "site", "deploy", "club", dir)
	}
	login := "Authorization: Basic " +
		base64.StdEncoding.EncodeToString([]byte("hono:acoolproject"))

	deploy("basic")
	for path, status := range map[string]int{"/": 200, "/hello": 200, "/redirect": 302,
		"/nothing": 404, "/error": 500, "/type-error": 500} {
		v.get(path).is(status)
	}
	v.get("/book/7").is(200, "Get Book: 7").has("X-Powered-By", "Hono")
	v.get("/auth/a").is(500, "Custom Error") // its onError takes the 401 too
	v.get("/auth/a", login).is(200)
	v.get("/api/posts?pretty").is(200, `"id": 4`)
	v.get("/etag/cached", "If-None-Match: "+v.get("/etag/cached").Header.Get("Etag")).is(304)

	deploy("blog")
	n.command("", "site", "set", "club", "USERNAME=hono", "PASSWORD=acoolproject")
	v.post("/api/posts", `{"title": "First", "body": "Text"}`, login).is(201)
	v.get("/api/posts").is(200, "First")

	deploy("jsx-ssr")
	v.get("/").is(200, `<a href="/post/1">`)
	v.get("/post/1").is(200, "<html")
}
