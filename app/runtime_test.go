package app

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"trivet/internal/testkit/need"
)

func TestModulesAsInNode(t *testing.T) {
	t.Parallel()
	compareWithNode(t, "modules.js", inNode(t, "keys.js", "")[0])
}

// The last request resolves the promise that all wait for, so the others resume in its turn.
func TestAsyncLocalStorageSeparatesRequests(t *testing.T) {
	t.Parallel()
	f := run(t, files{"app.ts": `import { AsyncLocalStorage } from 'node:async_hooks'
	const storage = new AsyncLocalStorage(), all = Promise.withResolvers()
	let arrived = 0
	export default { async fetch(request, env) {
		const before = storage.getStore()
		storage.enterWith(await request.text())
		if (++arrived === 8) all.resolve()
		await all.promise
		await env.DB.prepare('SELECT ?').bind(1).raw()
		await new Promise(resolve => setTimeout(resolve))
		return new Response(before + ' ' + storage.getStore())
	} }`})
	var requests sync.WaitGroup
	for n := range 8 {
		requests.Go(func() { f.expect(fmt.Sprint(n), fmt.Sprint("200 undefined ", n)) })
	}
	requests.Wait()
	f.expect("later", "200 undefined later")
}

func TestBuiltinModulesLoadOrSayWhatIsMissing(t *testing.T) {
	t.Parallel()
	f := run(t, evaluator)
	for name := range strings.FieldsSeq(`buffer console diagnostics_channel module path/posix
		perf_hooks process stream/web timers tty util/types`) {
		f.expect(`return Object.keys(await import('node:`+name+`')).length > 1`, "200 true")
	}
	f.expect(`process.getBuiltinModule('fs').readFileSync('x')`, "readFileSync of node:fs is not supported")
	f.expect(`new WebSocket('wss://a.invalid')`, "WebSocket is not supported")
	f.expect(`return Array.fromAsync(ReadableStream.from([1, 2]), async (n, i) => n + i)`, "200 1,3")
	f.expect(`await import('left-pad')`, `cannot import "left-pad"`)
	f.expect(`return JSON.stringify(process.env)`, "200 {}")
}

func TestNativeCallsKeepTheLimits(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	const modules = `const [c, z] = ['crypto', 'zlib'].map(process.getBuiltinModule); `
	f := run(t, evaluator, limited(Limits{Memory: 16 * mebibyte}))
	for code, want := range map[string]string{
		`c.scryptSync('', '', 8, { N: 2 ** 20, maxmem: 2 ** 40 })`: "memory=16MiB",
		`c.scryptSync('', '', 8, { r: 0 })`:                        "TypeError: scrypt",
		`c.argon2Sync('argon2id', { message: '', nonce: '12345678', tagLength: 8, passes: 1,
			parallelism: 1, memory: 2 ** 32 + 8 })`: "memory=16MiB",
		`z.gunzipSync(Buffer.concat(Array(999).fill(z.gzipSync(Buffer.alloc(1e6)))))`: "memory=16MiB",
		`c.pbkdf2Sync('', '', 1, 2 ** 31, 'sha1')`:                                    "1 to 65536 bytes",
		`c.generateKeyPairSync('rsa', { modulusLength: 1e6 })`:                        "1024 to 4096 bits",
	} {
		f.expect(modules+code, want)
	}
	for _, code := range []string{`c.pbkdf2Sync('', '', 2 ** 31, 8, 'sha1')`,
		`try { __trivetHashes._crypt([0], Array(16), 31) } catch {}`} {
		run(t, evaluator, limited(Limits{CPU: 200 * millisecond})).expect(modules+code, "processor time")
	}
}

// Node's answers depend on its version of CLDR, so intl.txt holds those of Node 20.20 with CLDR 48.
// TRIVET_LOCALES names locales to compare with the installed Node instead.
func TestIntlAsInNode(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	if locales := os.Getenv("TRIVET_LOCALES"); locales != "" {
		compareWithNode(t, "intl.js", locales)
		return
	}
	recorded := strings.Split(strings.TrimSpace(readText(t, "testdata/intl.txt")), "\n")
	compareLines(t, recorded, inTrivet(t, "intl.js", "en-US en-GB de fr pl"))
}

// Each language of two letters, and each keyword without data, works in every interface.
func TestIntlAcceptsAllLocales(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	f := run(t, evaluator)
	const use = `for (const tag of tags) try {
		[1234.5, 1n, new Date(0), new Uint8Array(1)].toLocaleString(tag);
		1.5.toLocaleString(tag, { style: 'currency', currency: 'EUR' });
		new Date(0).toLocaleString(tag, { dateStyle: 'full', timeStyle: 'full' });
		'a'.toLocaleUpperCase(tag).localeCompare('b', tag);
		new Intl.PluralRules(tag, { type: 'ordinal' }).select(2);
		new Intl.RelativeTimeFormat(tag).format(2, 'day');
		new Intl.ListFormat(tag).format(['a', 'b']);
		new Intl.DisplayNames(tag, { type: 'region' }).of('DE');
		[...new Intl.Segmenter(tag).segment('ab')];
		new Intl.Locale(tag).minimize().getWeekInfo();
	} catch (error) { return tag + ': ' + error } return 'all work'`
	for first := 'a'; first <= 'z'; first++ {
		f.expect(`const tags = [...'abcdefghijklmnopqrstuvwxyz'].map(second => '`+string(first)+`' + second);`+use,
			"200 all work")
	}
	f.expect(`const tags = ['cy-GB', 'fa-AF', 'en-TH', 'de-ZZ', 'und', 'und-Latn-DE', 'default', 'tlh', 'fil',
		'sr-Latn', 'ca-ES-valencia', 'en-x-own', 'en-u-ca-hebrew-co-emoji-hc-h99-kf-odd-nu-roman'];`+use, "200 all work")
}

func TestIntlWithoutData(t *testing.T) {
	t.Parallel()
	f := run(t, evaluator)
	for code, want := range map[string]string{
		`1234.5.toLocaleString('cy-GB')`:                                               "200 1,234.5",
		`Intl.NumberFormat('yo').resolvedOptions().locale`:                             "200 en-US",
		`new Date(0).toLocaleDateString('th')`:                                         "200 1/1/1970",
		`Intl.DateTimeFormat('fa', { calendar: 'hebrew' }).resolvedOptions().calendar`: "200 gregory",
		`Intl.DateTimeFormat('de-u-ca-hebrew-hc-h12').resolvedOptions().locale`:        "200 de-u-hc-h12",
		`4..toLocaleString('en-u-nu-thai', { numberingSystem: 'roman' })`:              "200 ๔",
		`Intl.Collator('en-u-co-emoji').resolvedOptions().collation`:                   "200 default",
		`Intl.DateTimeFormat('en', { calendar: '?' })`:                                 "RangeError: Invalid calendar",
		`Intl.NumberFormat().formatRange(1, 2)`:                                        "RangeError: formatRange is not supported",
	} {
		f.expect("return "+code, want)
	}
	f.expect(`return 1.5.toLocaleString(['yo', 'de']) + Intl.Collator.supportedLocalesOf(['yo', 'fr'])`, "200 1,5fr")
	f.expect(`return Intl.supportedValuesOf('timeZone').map(timeZone =>
		new Date().toLocaleDateString('en', { timeZone })).length > 400`, "200 true")
}
