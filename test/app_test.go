package test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const appStaging = "https://staging." + siteHost

// appEvaluator runs the body of a POST as that of its handler, and serves files otherwise.
const appEvaluator = `const AsyncFunction = (async () => {}).constructor
export default { async fetch(request, env) {
  if (request.method !== 'POST') return env.FILES.fetch(request)
  const sql = (text: string, ...args) => env.DB.prepare(text).bind(...args)
  const run = AsyncFunction('env', 'sql', await request.text())
  return Response.json(await run(env, sql).catch(error => error.message) ?? null)
} }`

// appSays fails the test unless a command prints some texts.
func appSays(n *node, command string, texts ...string) string {
	n.t.Helper()
	out := string(n.command("", strings.Fields(command)...))
	for _, text := range texts {
		if !strings.Contains(out, text) {
			n.t.Errorf("%s lacks %q: %.2000s", command, text, out)
		}
	}
	return out
}

func appLogs(n *node, site, text string) {
	n.t.Helper()
	n.wait("logging "+text, func() bool {
		return strings.Contains(appSays(n, "site log "+site), text)
	})
}

func TestAppEnvironments(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	files := siteFiles{"app.ts": appEvaluator, "migrations/9.sql": "CREATE TABLE t (a UNIQUE);\n"}
	n.command("sesame-1", "site", "set", "club", "--on", "staging", "--secret", "KEY", "STAGE=yes")
	siteDeploy(n, files, "--to", "staging")
	v.post(appStaging, "").is(401)
	v.get(v.logIn("admin").ticket(appStaging)).is(303)
	const state = `return [await sql('SELECT * FROM t').raw(), env.KEY, env.STAGE,
		await env.CACHE.get('k'), env.user?.email]`
	v.post(appStaging, `await sql('INSERT INTO t VALUES (?)', 1).run(); console.error(env)
		await env.CACHE.put('k', 'v');`+state).is(200, `[[[1]],"sesame-1","yes","v","admin@`)

	appSays(n, "site promote club staging production", `9.sql\" has run`)
	v.post("/", state, "X-Trivet-User: admin@"+domain).is(200, "[[],null,null,null,null]")
	v.post("/", `return sql('SELECT * FROM site_club_staging.t').raw()`).is(200, "no such table")
	v.post("/", `return sql('SELECT * FROM messages').raw()`).is(200, "no such table")
	for _, command := range []string{"set", "log", "trace"} {
		out := appSays(n, "site "+command+" club --on staging", "KEY")
		if strings.Contains(out, "sesame") {
			t.Errorf("site %s shows the secret: %s", command, out)
		}
	}
	siteRefused(n, "is a secret", "site", "set", "club", "--on", "staging", "KEY=open")
	n.command("", "site", "set", "club", "STAGE=no")
	v.post("/", state).is(200, `[[],null,"no"`)

	v.post("/", `return sql('BEGIN').run()`).is(200, "use env.DB.batch")
	const batch = `.map(a => sql('INSERT INTO t VALUES (?) RETURNING a', a)))`
	v.post("/", "return env.DB.batch([]"+batch).is(200, "[]")
	v.post("/", "return env.DB.batch([2, 2]"+batch).is(200, "UNIQUE")
	v.post("/", "return env.DB.batch([2, 3]"+batch).is(200, `"last_row_id":2`, `[{"a":3}]`)

	files["migrations/10.sql"] = "ALTER TABLE t ADD b DEFAULT ';'"
	for _, c := range [][3]string{
		{"migrations/11.sql", "DELETE FROM t;\n\nDROP TABLE u;", "migrations/11.sql:3: no such"},
		{"migrations/11.sql", "DELETE FROM t; COMMIT;", "11.sql:1: transaction control statements"},
		{"migrations/9.sql", "CREATE TABLE u (a)", "has changed since it ran"},
		{"app.ts", "\nthrow Error('early')", "app.ts:2"},
	} {
		before := files[c[0]]
		files[c[0]] = c[1]
		siteRefused(n, c[2], "site", "deploy", "club", files.folder(t))
		files[c[0]] = before
		v.post("/", state).is(200, "[[[2],[3]],")
	}
	siteDeploy(n, files)
	appSays(n, "site rollback club", `10.sql\" is not undone`)
	v.post("/", state).is(200, `[[[2,";"],[3,";"]],`)

	n.command("", "site", "remove", "club")
	n.wait("without children", func() bool { return len(descendants(n.process.Process.Pid)) == 1 })
	n.verify()
}

func TestAppBesideMail(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	far := w.sink("far.example")
	n := newSiteNode(t, w.flags(domain)...)
	v := newSiteVisitor(n)
	page := strings.Repeat("<p>Welcome", 500)
	siteDeploy(n, siteFiles{"app.ts": appEvaluator, "public/index.html": page,
		"public/board/a.txt": "minutes",
		"site.toml":          "[[rule]]\npath='/board/*'\nallow=['accounts']"})
	tag := v.get("/").is(200, page).Header.Get("Etag")
	v.get("/", "If-None-Match: "+tag).is(304)
	v.get("/", "Accept-Encoding: gzip").is(200).has("Content-Encoding", "gzip")
	v.get("/", "Range: bytes=3-9").is(206, "Welcome")
	v.ask("HEAD", "/", "").is(200).has("Content-Length", "5000")
	v.get("/app.ts").is(404)
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", descendants(n.process.Process.Pid)[1]))
	for _, fd := range open {
		to, _ := os.Readlink(fd)
		if strings.Contains(to, "socket") || strings.Contains(to, n.data) {
			t.Errorf("the child has %s open", to)
		}
	}
	for _, path := range []string{"/board/a.txt", "/x/%2e%2e/board/a.txt", `/board\a.txt`} {
		v.get(path).lacks("minutes")
	}
	v.post("/", "return fetch('http://"+n.at("http")+"/metrics')").is(200, "not allowed")

	send := func(from string) siteAnswer {
		return v.post("/", fmt.Sprintf(`await sql('SELECT 1').run()
			return env.MAIL.send({ from: '%s@%s', to: 'x@far.example', text: 'Hi' })`,
			from, domain))
	}
	n.command("", "alias", "add", "club@"+domain, "admin@"+domain)
	n.command("", "account", "limit", "admin@"+domain, "--messages", "1")
	send("club").is(200, "not a permitted sender")
	n.command("", "site", "set", "club", "--send-from", "Club@"+domain)
	send("admin").is(200, "not a permitted sender")
	trace := send("club").is(200, "messageId").Header.Get("X-Trivet-Trace")
	send("club").is(200, "as much as you may in an hour")
	appSays(n, "site trace club "+trace, "SELECT 1", "to x@far.example")
	n.wait("done sending", func() bool { return len(far.got()) > 0 })
	if sent := far.got()[0].data; !strings.Contains(sent, "DKIM-Signature") {
		t.Errorf("not signed: %s", sent)
	}
	n.command("", "domain", "rename", domain, "renamed.example")
	send("club").is(200, "as much as you may in an hour")
	n.command("", "site", "set", "club", "--send-from", "")
	send("club").is(200, "not a permitted sender")
}

// Each bomb goes off again and again, from before a message is sent until it has been read.
func TestAppBombsLeaveMailAlone(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	siteDeploy(n, siteFiles{"app.ts": appEvaluator})
	var mails []mail
	beside := func(program, want string) {
		ctx, stop := context.WithCancel(t.Context())
		var bombs sync.WaitGroup
		defer bombs.Wait()
		defer stop()
		lit := fmt.Sprintf("bomb %d is lit", len(mails))
		bombs.Go(func() {
			for ctx.Err() == nil {
				a, err := v.try("POST", "/",
					"console.log('"+lit+"'); await env.CACHE.get('');"+program)
				if !strings.Contains(a.text, want) {
					t.Errorf("%s: %.300s %v", program, a.text, err)
					return
				}
			}
		})
		appLogs(n, "club", lit)
		mails = append(mails, newMail(uint64(len(mails)), 1000, "admin@"+domain))
		sendAll(t, n.at("smtp"), 1, mails[len(mails)-1:])
		n.checkInbox("admin", mails)
	}
	beside(`return sql('SELECT ' + Array(12).fill('zeroblob(3e7) || random()')).run()`,
		"more than 256 MiB")
	for _, c := range [][2]string{
		{`for (;;);`, "cpu=200ms"},
		{`/(?=a)(a+)+$/.test('a'.repeat(40) + 'b')`, "cpu=200ms"},
		{`for (;;) eval('[' + '1,'.repeat(5e5) + ']')`, "cpu=200ms"},
		{`'x'.repeat(2 ** 29)`, "memory=64MiB"},
		{`for (const all = []; ;) all.push(new ArrayBuffer(1e6))`, "memory=8MiB"},
		{`await new Promise(() => {})`, "wall=1s"},
		{`return sql('WITH c(x) AS (SELECT 1 UNION ALL SELECT 1 FROM c) ' +
			'SELECT count(*) FROM c').run()`, "wall=1s"},
	} {
		n.command("", "site", "set", "club", "--limit", c[1])
		beside(c[0], c[1])
		if !strings.HasPrefix(c[1], "wall") { // a child that was still starting may live
			n.wait("childless", func() bool { return len(descendants(n.process.Process.Pid)) == 1 })
		}
	}
}

func TestAppInbox(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	deliver := func(subject string) {
		raw := "From: sender@elsewhere.example\r\nSubject: " + subject + "\r\n\r\nText\r\n"
		sendAll(t, n.at("smtp"), 1, []mail{{to: "admin@" + domain, raw: []byte(raw)}})
	}
	deliver("earlier")
	siteDeploy(n, siteFiles{"app.ts": appEvaluator})
	n.command("", "site", "set", "club", "--inbox", "admin@"+domain)
	deliver("bad")
	deliver("good")
	appLogs(n, "club", "messages wait for a deployment")
	siteDeploy(n, siteFiles{"public/a.txt": "seen:", "app.ts": `const seen = []
		export default { async email(message, env) {
			seen.push(message.headers.get('subject'))
			if (seen.at(-1) === 'bad') throw Error('unreadable')
			console.log(await (await env.FILES.fetch('/a.txt')).text(), seen.join())
		} }`})
	appLogs(n, "club", "seen: bad,bad,bad,good")
	appLogs(n, "club", "gave up on message 2")
}

func TestAppDev(t *testing.T) {
	t.Parallel()
	dir := siteFiles{"app.ts": appEvaluator, "migrations/1.sql": "CREATE TABLE t (a)",
		".dev.vars": "A=replaced\nKEY=local"}.folder(t)
	dev := (&node{t: t}).exec(t.Context(), "site", "dev", dir, "A=b", "--port", "0", "--json",
		"--send-from", "club@other.example")
	pipe, err := dev.StdoutPipe()
	if dev.Stderr = t.Output(); err != nil || dev.Start() != nil {
		t.Fatal("site dev does not start", err)
	}
	output := json.NewDecoder(pipe)
	next := func(key string) string {
		for {
			var value any
			if err := output.Decode(&value); err != nil {
				t.Fatal(err)
			}
			if object, _ := value.(map[string]any); object[key] != nil {
				return fmt.Sprint(object[key])
			}
		}
	}
	defer time.AfterFunc(2*patience, func() { dev.Process.Kill() }).Stop()
	save := func(name, text string) {
		os.WriteFile(filepath.Join(dir, ".new"), []byte(text), 0o644)
		os.Rename(filepath.Join(dir, ".new"), filepath.Join(dir, name))
		next("url")
	}
	data, url := next("data"), next("url")
	address := "127.0.0.1" + strings.TrimSuffix(url[strings.LastIndex(url, ":"):], "/")
	v := siteVisitorOf(t, address, address)
	v.post(url, "return [env.A, env.KEY]").is(200, `["b","local"]`)
	v.post(url, `await sql('INSERT INTO t VALUES (?)', env.A).run()
		return env.MAIL.send({ from: 'club@other.example', to: 'ann@demo.example' })`).
		is(200, "messageId")
	save("app.ts", `export default { async fetch(request, env) {
		throw Error(JSON.stringify(await env.DB.prepare('SELECT * FROM t').raw())) } }`)
	v.get(url).is(500, `[["b"]]`, "app.ts:2")
	save("migrations/1.sql", "CREATE TABLE t AS SELECT 7")
	v.get(url).is(500, "[[7]]")
	dev.Process.Signal(syscall.SIGINT)
	if err := dev.Wait(); err != nil || isDir(data) {
		t.Errorf("%v; the data is left: %v", err, isDir(data))
	}
}

func TestAppPage(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	n.command(password, "account", "add", "ann@"+domain, "--password-stdin")
	trace := appWithErrors(n)
	const page = siteWebmail + "/sites/club/app"
	ann, admin := newSiteVisitor(n).logIn("ann"), newSiteVisitor(n).logIn("admin")
	ann.get(page).is(404)
	n.command("", "site", "grant", "club", "ann@"+domain, "viewer")
	ann.get(page+"?trace="+trace).is(200, "2×", "&lt;b&gt;", "app.ts:4", "SELECT 1").lacks("TITLE")
	ann.get(siteWebmail+"/sites/club/log").is(200, "app.ts:3: counted")
	ann.post(page, "do=set&key=A&value=b").is(403)
	saved := admin.post(page+"?on=staging", "do=set&on=staging&key=TOKEN&value=sesame&secret=on")
	admin.get(siteWebmail+saved.is(303).Header.Get("Location")).is(200, "TOKEN").lacks("sesame")
	admin.get(page).is(200, "TITLE=Club").lacks("TOKEN")
	admin.post(page, "do=set&unset=TITLE").is(303)
	admin.get(page).is(200).lacks("TITLE")
}

// appWithErrors gives the site club an application that has failed twice, and returns a trace.
func appWithErrors(n *node) string {
	n.command("sesame", "site", "set", "club", "TITLE=Club", "--secret", "API_KEY")
	siteDeploy(n, siteFiles{"app.ts": `export default { async fetch(request, env) {
		const count = await env.DB.prepare('SELECT 1 AS members').first()
		console.log('counted', count)
		throw new RangeError('<b> is not a member')
	} }`})
	v := siteVisitorOf(n.t, n.at("http"), "")
	v.get("http://" + siteHost).is(500).lacks("RangeError")
	trace := v.get("http://" + siteHost + "/members").Header["X-Trivet-Trace"][0]
	n.wait("tracing", func() bool { return strings.Contains(appSays(n, "site trace club"), trace) })
	return trace
}
