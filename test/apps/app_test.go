package apps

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

	"trivet/test/internal/harness"
)

func appLogs(n *harness.Node, site, text string) {
	n.T.Helper()
	n.Wait("logging "+text, func() bool {
		return strings.Contains(harness.AppSays(n, "site log "+site), text)
	})
}

func TestAppEnvironments(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	files := harness.SiteFiles{"app.ts": harness.AppEvaluator, "migrations/9.sql": "CREATE TABLE t (a UNIQUE);\n"}
	n.Command("sesame-1", "site", "set", "club", "--on", "staging", "--secret", "KEY", "STAGE=yes")
	harness.SiteDeploy(n, files, "--to", "staging")
	v.Post(harness.AppStaging, "").Is(401)
	v.Get(v.LogIn("admin").Ticket(harness.AppStaging)).Is(303)
	const state = `return [await sql('SELECT * FROM t').raw(), env.KEY, env.STAGE,
		await env.CACHE.get('k'), env.user?.email]`
	v.Post(harness.AppStaging, `await sql('INSERT INTO t VALUES (?)', 1).run(); console.error(env)
		await env.CACHE.put('k', 'v');`+state).Is(200, `[[[1]],"sesame-1","yes","v","admin@`)

	harness.AppSays(n, "site promote club staging production", `9.sql\" has run`)
	v.Post("/", state, "X-Trivet-User: admin@"+domain).Is(200, "[[],null,null,null,null]")
	v.Post("/", `return sql('SELECT * FROM site_club_staging.t').raw()`).Is(200, "no such table")
	v.Post("/", `return sql('SELECT * FROM messages').raw()`).Is(200, "no such table")
	for _, command := range []string{"set", "log", "trace"} {
		out := harness.AppSays(n, "site "+command+" club --on staging", "KEY")
		if strings.Contains(out, "sesame") {
			t.Errorf("site %s shows the secret: %s", command, out)
		}
	}
	harness.SiteRefused(n, "is a secret", "site", "set", "club", "--on", "staging", "KEY=open")
	n.Command("", "site", "set", "club", "STAGE=no")
	v.Post("/", state).Is(200, `[[],null,"no"`)

	v.Post("/", `return sql('BEGIN').run()`).Is(200, "use env.DB.batch")
	const batch = `.map(a => sql('INSERT INTO t VALUES (?) RETURNING a', a)))`
	v.Post("/", "return env.DB.batch([]"+batch).Is(200, "[]")
	v.Post("/", "return env.DB.batch([2, 2]"+batch).Is(200, "UNIQUE")
	v.Post("/", "return env.DB.batch([2, 3]"+batch).Is(200, `"last_row_id":2`, `[{"a":3}]`)

	files["migrations/10.sql"] = "ALTER TABLE t ADD b DEFAULT ';'"
	for _, c := range [][3]string{
		{"migrations/11.sql", "DELETE FROM t;\n\nDROP TABLE u;", "migrations/11.sql:3: no such"},
		{"migrations/11.sql", "DELETE FROM t; COMMIT;", "11.sql:1: transaction control statements"},
		{"migrations/9.sql", "CREATE TABLE u (a)", "has changed since it ran"},
		{"app.ts", "\nthrow Error('early')", "app.ts:2"},
	} {
		before := files[c[0]]
		files[c[0]] = c[1]
		harness.SiteRefused(n, c[2], "site", "deploy", "club", files.Folder(t))
		files[c[0]] = before
		v.Post("/", state).Is(200, "[[[2],[3]],")
	}
	harness.SiteDeploy(n, files)
	harness.AppSays(n, "site rollback club", `10.sql\" is not undone`)
	v.Post("/", state).Is(200, `[[[2,";"],[3,";"]],`)

	n.Command("", "site", "remove", "club")
	n.Wait("without children", func() bool { return len(harness.Descendants(n.Process.Process.Pid)) == 1 })
	n.Verify()
}

func TestAppBesideMail(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	far := w.Sink("far.example")
	n := harness.NewSiteNode(t, w.Flags(domain)...)
	n.WithClock()(harness.ToNextHour())
	v := harness.NewSiteVisitor(n)
	page := strings.Repeat("<p>Welcome", 500)
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": harness.AppEvaluator, "public/index.html": page,
		"public/board/a.txt": "minutes",
		"site.toml":          "[[rule]]\npath='/board/*'\nallow=['accounts']"})
	tag := v.Get("/").Is(200, page).Header.Get("Etag")
	v.Get("/", "If-None-Match: "+tag).Is(304)
	v.Get("/", "Accept-Encoding: gzip").Is(200).Has("Content-Encoding", "gzip")
	v.Get("/", "Range: bytes=3-9").Is(206, "Welcome")
	v.Ask("HEAD", "/", "").Is(200).Has("Content-Length", "5000")
	v.Get("/app.ts").Is(404)
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", harness.Descendants(n.Process.Process.Pid)[1]))
	for _, fd := range open {
		to, _ := os.Readlink(fd)
		if strings.Contains(to, "socket") || strings.Contains(to, n.Data) {
			t.Errorf("the child has %s open", to)
		}
	}
	for _, path := range []string{"/board/a.txt", "/x/%2e%2e/board/a.txt", `/board\a.txt`} {
		v.Get(path).Lacks("minutes")
	}
	v.Post("/", "return fetch('http://"+n.At("http")+"/metrics')").Is(200, "not allowed")

	send := func(from string) harness.SiteAnswer {
		return v.Post("/", fmt.Sprintf(`await sql('SELECT 1').run()
			return env.MAIL.send({ from: '%s@%s', to: 'x@far.example', text: 'Hi' })`,
			from, domain))
	}
	n.Command("", "alias", "add", "club@"+domain, "admin@"+domain)
	n.Command("", "account", "limit", "admin@"+domain, "--messages", "1")
	send("club").Is(200, "not a permitted sender")
	n.Command("", "site", "set", "club", "--send-from", "Club@"+domain)
	send("admin").Is(200, "not a permitted sender")
	trace := send("club").Is(200, "messageId").Header.Get("X-Trivet-Trace")
	send("club").Is(200, "as much as you may in an hour")
	harness.AppSays(n, "site trace club "+trace, "SELECT 1", "to x@far.example")
	n.Wait("done sending", func() bool { return len(far.Got()) > 0 })
	if sent := far.Got()[0].Data; !strings.Contains(sent, "DKIM-Signature") {
		t.Errorf("not signed: %s", sent)
	}
	n.Command("", "domain", "rename", domain, "renamed.example")
	send("club").Is(200, "as much as you may in an hour")
	n.Command("", "site", "set", "club", "--send-from", "")
	send("club").Is(200, "not a permitted sender")
}

// Each bomb goes off again and again, from before a message is sent until it has been read.
func TestAppBombsLeaveMailAlone(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": harness.AppEvaluator})
	var mails []harness.Mail
	beside := func(program, want string) {
		ctx, stop := context.WithCancel(t.Context())
		var bombs sync.WaitGroup
		defer bombs.Wait()
		defer stop()
		lit := fmt.Sprintf("bomb %d is lit", len(mails))
		bombs.Go(func() {
			for ctx.Err() == nil {
				a, err := v.Try("POST", "/",
					"console.log('"+lit+"'); await env.CACHE.get('');"+program)
				if !strings.Contains(a.Text, want) {
					t.Errorf("%s: %.300s %v", program, a.Text, err)
					return
				}
			}
		})
		appLogs(n, "club", lit)
		mails = append(mails, harness.NewMail(uint64(len(mails)), 1000, "admin@"+domain))
		harness.SendAll(t, n.At("smtp"), 1, mails[len(mails)-1:])
		n.CheckInbox("admin", mails)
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
		n.Command("", "site", "set", "club", "--limit", c[1])
		beside(c[0], c[1])
		if !strings.HasPrefix(c[1], "wall") { // a child that was still starting may live
			n.Wait("childless", func() bool { return len(harness.Descendants(n.Process.Process.Pid)) == 1 })
		}
	}
}

func TestAppInbox(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	deliver := func(subject string) {
		raw := "From: sender@elsewhere.example\r\nSubject: " + subject + "\r\n\r\nText\r\n"
		harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{{To: "admin@" + domain, Raw: []byte(raw)}})
	}
	deliver("earlier")
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": harness.AppEvaluator})
	n.Command("", "site", "set", "club", "--inbox", "admin@"+domain)
	deliver("bad")
	deliver("good")
	appLogs(n, "club", "messages wait for a deployment")
	harness.SiteDeploy(n, harness.SiteFiles{"public/a.txt": "seen:", "app.ts": `const seen = []
		export default { async email(message, env) {
			seen.push(message.headers.get('subject'))
			if (seen.at(-1) === 'bad') throw Error('unreadable')
			console.log(await (await env.FILES.fetch('/a.txt')).text(), seen.join())
		} }`})
	appLogs(n, "club", "seen: bad,bad,bad,good")
	appLogs(n, "club", "gave up on message "+nthUID(n, 2))
}

func TestAppDev(t *testing.T) {
	t.Parallel()
	dir := harness.SiteFiles{"app.ts": harness.AppEvaluator, "migrations/1.sql": "CREATE TABLE t (a)",
		".dev.vars": "A=replaced\nKEY=local"}.Folder(t)
	dev := (&harness.Node{T: t}).Exec(t.Context(), "site", "dev", dir, "A=b", "--port", "0", "--json",
		"--send-from", "club@other.example")
	pipe, err := dev.StdoutPipe()
	dev.Stderr = t.Output()
	if err != nil || dev.Start() != nil {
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
	v := harness.SiteVisitorOf(t, address, address)
	v.Post(url, "return [env.A, env.KEY]").Is(200, `["b","local"]`)
	v.Post(url, `await sql('INSERT INTO t VALUES (?)', env.A).run()
		return env.MAIL.send({ from: 'club@other.example', to: 'ann@demo.example' })`).
		Is(200, "messageId")
	save("app.ts", `export default { async fetch(request, env) {
		throw Error(JSON.stringify(await env.DB.prepare('SELECT * FROM t').raw())) } }`)
	v.Get(url).Is(500, `[["b"]]`, "app.ts:2")
	save("migrations/1.sql", "CREATE TABLE t AS SELECT 7")
	v.Get(url).Is(500, "[[7]]")
	dev.Process.Signal(syscall.SIGINT)
	if err := dev.Wait(); err != nil || harness.IsDir(data) {
		t.Errorf("%v; the data is left: %v", err, harness.IsDir(data))
	}
}

func TestAppPage(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	trace := harness.AppWithErrors(n)
	const page = harness.SiteWebmail + "/sites/club/app"
	ann, admin := harness.NewSiteVisitor(n).LogIn("ann"), harness.NewSiteVisitor(n).LogIn("admin")
	ann.Get(page).Is(404)
	n.Command("", "site", "grant", "club", "ann@"+domain, "viewer")
	ann.Get(page+"?trace="+trace).Is(200, "2×", "&lt;b&gt;", "app.ts:4", "SELECT 1").Lacks("TITLE")
	ann.Get(harness.SiteWebmail+"/sites/club/log").Is(200, "app.ts:3: counted")
	ann.Post(page, "do=set&key=A&value=b").Is(403)
	saved := admin.Post(page+"?on=staging", "do=set&on=staging&key=TOKEN&value=sesame&secret=on")
	admin.Get(harness.SiteWebmail+saved.Is(303).Header.Get("Location")).Is(200, "TOKEN").Lacks("sesame")
	admin.Get(page).Is(200, "TITLE=Club").Lacks("TOKEN")
	admin.Post(page, "do=set&sure=1&unset=TITLE").Is(303)
	admin.Get(page).Is(200).Lacks("TITLE")
}
