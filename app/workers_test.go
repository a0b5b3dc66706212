package app

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"trivet/internal/app/workers"
	"trivet/internal/testkit/need"
)

func TestCaches(t *testing.T) {
	t.Parallel()
	f := run(t, evaluator)
	const helpers = `const cache = await caches.open(crypto.randomUUID()), url = 'https://a.example/'
		const put = (headers, status) => cache.put(url, new Response('a\nb', { headers, status }))
		const get = async init => (await cache.match(new Request(url, init)))?.status
		`
	for code, want := range map[string]string{
		`await put({ x: 'y' }); const r = await cache.match(url); return r.headers.get('x') + await r.text()`: "ya\nb",

		`await put(); return [await caches.default.match(url), (await env.CACHE.list()).keys.length]`: ",0",

		`await put(); return [await cache.delete(url), await cache.delete(url)]`:            "true,false",
		`await put(); return get({ method: 'POST' })`:                                       "undefined",
		`await put({}, 500); return get()`:                                                  "undefined",
		`await put({ 'set-cookie': 'a=b' }); return get()`:                                  "undefined",
		`await put({ 'cache-control': 'private, max-age=999' }); return get()`:              "undefined",
		`await put({ 'cache-control': 'max-age=999, s-maxage=0' }); return get()`:           "undefined",
		`await put({ expires: new Date(0).toUTCString() }); return get()`:                   "undefined",
		`await put({ vary: 'a' }); return [await get({ headers: { a: 1 } }), await get()]`:  ",200",
		`await put({ etag: '"1"' }); return get({ headers: { 'if-none-match': 'W/"1"' } })`: "304",
		`return put({}, 206).catch(error => error.name)`:                                    "TypeError",
	} {
		f.expect(helpers+code, "200 "+want)
	}
}

// consistency is a database that answers whether a statement asked for the latest state.
type consistency struct{ Database }

func (consistency) Query(_ context.Context, s Statement, into *Result) error {
	return into.Row([]any{fmt.Sprint(s.Latest)})
}

func TestWorkersModuleAndBindings(t *testing.T) {
	t.Parallel()
	f := run(t, files{"app.ts": `import { env, waitUntil, WorkerEntrypoint } from 'cloudflare:workers'
		const { TITLE, SHOP } = (await import('cloudflare:workers')).env
		await WebAssembly.compile().catch(error => console.log(error.message))
		export default class extends WorkerEntrypoint {
			async fetch(request) {
				if (await request.text()) this.env.IMAGES.input()
				this.ctx.passThroughOnException()
				waitUntil(new Promise(done => setTimeout(done)).then(() => console.log('later')))
				const first = SHOP.withSession()
				const all = [env.DB, SHOP, first, SHOP.withSession(first.getBookmark())]
				const latest = await Promise.all(all.map(db => db.prepare('').bind().raw()))
				return new Response([TITLE, this.env.MAIL.n, latest].join(' '))
			}
		}`}, func(c *Config) {
		c.Database, c.Variables = consistency{}, files{"TITLE": "Club"}
		c.Bindings = []workers.Binding{{Name: "SHOP", Kind: workers.D1},
			{Name: "IMAGES", Kind: workers.Unsupported},
			{Name: "MAIL", Kind: workers.JSON, Value: []byte(`{"n": 7}`)}}
	})
	f.expect("", "200 Club 7 true,true,false,true")
	f.awaitOutput("later")
	f.awaitOutput("WebAssembly is not supported")
	f.expect("images", "the binding IMAGES is not supported")
}

func TestOnlyNewWorkersProjectsBehaveAsInWorkerd(t *testing.T) {
	t.Parallel()
	bound := func(c *Config) { c.Bindings = []workers.Binding{{Name: "SHOP", Kind: workers.D1}} }
	released := run(t, evaluator, bound)
	workerd := run(t, evaluator, bound, func(c *Config) { c.Workerd, c.D1 = true, echo{} })
	upstream := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "br")
		fmt.Fprintf(w, "%x", r.Header.Get("A"))
	})
	released.Transport, workerd.Transport = client.Transport, client.Transport
	for _, c := range []struct{ code, released, workerd string }{
		{`return [typeof request.cf, typeof addEventListener]`, "undefined,undefined", "object,function"},
		{`return (await env.SHOP.prepare('a').bind([1]).raw())[0][1].constructor.name`, "200 Uint8Array", "200 Array"},
		{`return fetch('` + upstream + `', { headers: { a: 'ü' } })`, "200 fc", "200 c3bc"},
		{`return new Response('a plain text', { headers: { 'content-encoding': 'gzip' } })`, "gzip: invalid", "200 a plain"},
	} {
		released.expect(c.code, c.released)
		workerd.expect(c.code, c.workerd)
	}
	for code, want := range map[string]string{
		`return new Response('a', { headers: { 'content-encoding': 'br' } })`: "[] 1",
		`const r = await fetch('` + upstream + `', { headers: { a: 1 } })
		return new Response(r.body, { headers: r.headers })`: "[br] -1",
		`return new Response(new Response('ab').body.pipeThrough(new FixedLengthStream(2)))`: "[] 2",
	} {
		r, err := client.Post(workerd.url, "", strings.NewReader(code))
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if got := fmt.Sprint(r.Header["Content-Encoding"], r.ContentLength); got != want {
			t.Errorf("%s: the encoding and length are %s", code, got)
		}
	}
}

func TestListenersGetSchedules(t *testing.T) {
	t.Parallel()
	f := run(t, files{"app.ts": `addEventListener('scheduled', event => {
		if (!event.cron) throw new Error('no cron')
		event.waitUntil(scheduler.wait(1).then(() => console.log('ran', event.cron)))
	})`}, func(c *Config) { c.Workerd = true })
	if err := f.Scheduled(t.Context(), "@daily", time.Now()); err != nil {
		t.Error(err)
	}
	f.awaitOutput("ran @daily")
	if err := f.Scheduled(t.Context(), "", time.Now()); !strings.Contains(fmt.Sprint(err), "no cron") {
		t.Error(err)
	}
}

func TestJobsHaveTheirOwnProcessorLimit(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	busy := files{"app.ts": `function work() { for (let i = 0; i < 1e6; i++); }
		export default { fetch: work, email: work, scheduled: work }`}
	jobs := func(f *fixture) string {
		return fmt.Sprint(f.Scheduled(t.Context(), "", time.Now()),
			f.Email(t.Context(), Message{Raw: strings.NewReader("")}))
	}
	f := run(t, busy, limited(Limits{CPU: millisecond}))
	if got := jobs(f); got != "<nil> <nil>" {
		t.Error(got)
	}
	f.expect("", "(cpu=1ms)")
	if got := jobs(run(t, busy, limited(Limits{JobCPU: millisecond}))); strings.Count(got, "(job-cpu=1ms)") != 2 {
		t.Error(got)
	}
}
