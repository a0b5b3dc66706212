package app

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"trivet/egress"
	"trivet/internal/testkit/need"
)

func TestBuildErrors(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	pool := newPool(t)
	for source, want := range map[string]string{
		"\nlet x: = 1":                 "app.ts:2:8",
		"import '../outside.json'":     "the deployed folder has no such file",
		"import '" + childBinary + "'": "the deployed folder has no such file",
	} {
		_, err := build(t, pool, files{"app.ts": source})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", source, err)
		}
	}
	for source, want := range map[string]string{"": "no handler", "\n\nnull.x": "app.ts:3"} {
		err := run(t, files{"app.ts": source}).Start(t.Context())
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", source, err)
		}
	}
}

func TestImports(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	run(t, files{
		"app.ts": `import a from './lib/a.js'; import b from '@x/b/deep/er'; import c from 'c'
			import d from './d.txt'
			const e = await Promise.resolve('e')
			export default { fetch: () => new Response(a + b + c + d + e) }`,
		"lib/a.ts": `enum E { a }; export default E[0]`,
		"d.txt":    "d",
		"node_modules/@x/b/package.json": `{"imports": {"#b": "./b.json"}, "exports": {"./*": null,
			"./deep/*": {"node": "./no.js", "import": ["./es/*.js"], "default": "./no.js"}}}`,
		"node_modules/@x/b/es/er.js":  `export { default } from '#b'`,
		"node_modules/@x/b/b.json":    `"b"`,
		"node_modules/c/package.json": `{"main": "lib"}`,
		"node_modules/c/lib/index.js": `try { require('absent') } catch { module.exports = 'c' }`,
	}).expect("", "200 abcde")
}

func TestLogHasSourceLinesAndNoSecrets(t *testing.T) {
	t.Parallel()
	f := run(t, files{"lib.ts": "type T = {\n}\nexport function fail(x: T) {\nthrow Error(x)\n}",
		"app.ts": `import { fail } from './lib'
			export default { async fetch(request, env, ctx) {
				console.warn('%d\x1b', 7, { key: env.KEY })
				Promise.reject(new RangeError('nobody waits'))
				ctx.waitUntil(env.DB.prepare('SELECT 1').run().then(() => console.log('later')))
				fail(env.KEY)
			} }`}, func(c *Config) { c.Secrets = map[string]string{"KEY": `open"sesame`} })
	f.expect("", "500 Error: [secret]\n    at fail (lib.ts:4:")
	for _, line := range []string{`app.ts:3: 7  { key: "[secret]" }`, "nobody waits", "5: later"} {
		f.awaitOutput(line)
	}
	f.eventually("the trace", func() bool { return len(f.Monitor.Report().Errors) == 1 })
	all := fmt.Sprint(f.Monitor.Report(), f.recorded())
	if strings.Contains(all, "sesame") || !strings.Contains(all, "query SELECT 1") {
		t.Error(all)
	}
}

func blockFiles(release chan struct{}) func(*Config) {
	return func(c *Config) {
		c.Files = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release })
	}
}

func TestRequestsShareTheModule(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	f := run(t, evaluator, limited(Limits{Queries: 1}))
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			f.expect(fmt.Sprintf(`globalThis.gate ??= { count: 0, ...Promise.withResolvers() }
				globalThis.kept ??= env.DB
				if (++gate.count === 20) gate.resolve()
				else await gate.promise.then(() => new Promise(wake => setTimeout(wake, 20)))
				return env.DB.prepare('').bind(%d).raw()`, i), fmt.Sprint("200 int64,", i))
		})
	}
	all.Wait()
	f.expect(`return kept.prepare('').bind(1.5, 2n ** 62n, 'é', Uint8Array.of(7), null).raw()`,
		"float64,1.5,int64,4611686018427387904,string,é,[]uint8,7,<nil>,")
}

func TestStreams(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	f := run(t, evaluator, func(c *Config) {
		c.Files = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Encoding", r.Header.Get("Accept-Encoding"))
			packed := gzip.NewWriter(w)
			io.WriteString(packed, r.URL.Path)
			packed.Close()
		})
	})
	f.expect(`return '`+strings.Repeat("x", 300_000)+`'.length`, "200 300000")
	f.expect(`return env.FILES.fetch('/passed')`, "200 /passed")
	f.expect(`return (await env.FILES.fetch('/read')).text()`, "200 /read")
	f.expect(`return new Response(new ReadableStream({ pull() { throw 1 } }))`, "EOF")
	response, err := client.Post(f.url, "", strings.NewReader(`
		return new Response(new ReadableStream({ start: c => c.enqueue(Uint8Array.of(1)),
			cancel: () => console.log('cancelled', request.signal.aborted) }))`))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(response.Body, make([]byte, 1)); err != nil {
		t.Error(err)
	}
	response.Body.Close()
	f.awaitOutput("cancelled true")
}

func TestCache(t *testing.T) {
	t.Parallel()
	f := run(t, evaluator, limited(Limits{CacheSize: 1000}))
	f.expect(`for (const key of 'abc') env.CACHE.put(key, '[1]')
		env.CACHE.get('a')
		env.CACHE.put('d', '', { expiration: 1 })`, "200")
	f.eventually("its end", func() bool { return f.Monitor.Report().Usage.Events == 2 })
	f.expect(`return JSON.stringify([(await env.CACHE.list()).keys,
		await env.CACHE.get('a', 'json'), await env.CACHE.get('d')])`,
		`[[{"name":"a"},{"name":"c"}],[1],null]`)
}

func TestMailComesBackAsItWasSent(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	f := run(t, evaluator)
	const send = `await env.MAIL.send({ from: 'Club <a@x.example>', to: 'b@x.example', `
	f.expect(send+`subject: 'a\r\nBcc: c@x.example' })`, "line breaks")
	f.expect(send+`replyTo: { name: 'a\nb', email: 'c@x.example' } })`, "invalid address")
	f.expect(send+`cc: 'c@x.example, d@x.example' })`, "invalid address")
	f.expect(send+`body: 'misnamed' })`, `unknown field "body"`)
	f.expect(send+`bcc: ['hidden@x.example'], subject: 'Grüße', text: 'ä', html: '<p>',
		attachments: [new File([Uint8Array.of(0, 255)], 'ö.png', { type: 'image/png' })] })`, "200")
	_, raw, found := strings.Cut(f.recorded(), "a@x.example[b@x.example hidden@x.example] ")
	if !found || strings.Contains(raw, "hidden") {
		t.Fatal(f.recorded())
	}
	if err := f.Email(t.Context(), Message{Raw: strings.NewReader(raw)}); err != nil {
		t.Fatal(err)
	}
	f.awaitOutput("Grüße|ä|<p>|ö.png|image/png|0,255")
}

// rebinding is a DNS that gives 127.0.0.1, until it is told to give 127.0.0.2.
type rebinding struct{ changed atomic.Bool }

func (r *rebinding) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	address := netip.MustParseAddr("127.0.0.1")
	if r.changed.Load() {
		address = address.Next()
	}
	return []netip.Addr{address}, nil
}

func TestFetch(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	private := httptest.NewUnstartedServer(http.NotFoundHandler())
	listener, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	private.Listener.Close()
	private.Listener = listener
	private.Start()
	defer private.Close()
	dns := &rebinding{}
	named := strings.NewReplacer("127.0.0.1", "api.test", "127.0.0.2", "api.test").Replace
	public := named(serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		case "/inward":
			dns.changed.Store(true)
			http.Redirect(w, r, named(private.URL), http.StatusFound)
		case "/hang":
			<-r.Context().Done()
		default:
			io.Copy(w, r.Body)
		}
	}))
	f := run(t, evaluator, func(c *Config) {
		allowed := egress.Networks{netip.MustParsePrefix("127.0.0.1/32")}
		c.Transport = (&egress.Dialer{Resolver: dns, Allow: allowed}).Client().Transport
		c.Variables = map[string]string{"API": public}
		c.Limits[Requests] = 1
	})
	f.expect(`return fetch(env.API, { method: 'PUT', body: 'echo' })`, "200 echo")
	f.expect(`return fetch(env.API + '/hang', { signal: AbortSignal.timeout(9) })`, "TimeoutError")
	f.expect(`return fetch(env.API + '/loop')`, "fetches=20")
	f.expect(`return (await fetch(env.API + '/loop', { redirect: 'manual' })).status`, "200 302")
	f.expect(`return fetch('file://`+childBinary+`')`, "unsupported protocol")
	f.expect(`return fetch(env.API + '/inward')`, "destination not allowed")
}
