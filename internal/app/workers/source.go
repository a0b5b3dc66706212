package workers

import "trivet/internal/base/lazyregexp"

var (
	defaultExport = lazyregexp.New(`\bexport\s+default\b|\bexport\s*\{[^}]*\bdefault\b`)
	handler       = lazyregexp.New(`([{,/]|//.*\n)\s*(async\s+)?(fetch|scheduled|email)\s*` +
		`(\([^()]*\)\s*[{:]|:\s*(async\b|function\b|\(|\w+\s*=>))|` +
		`\bdefault\s*\{\s*fetch\s*[:,}]`)
	// namedHandler needs no other sign, because the handler's code may be in another file.
	namedHandler = lazyregexp.New(`\bexport\s+default\s*\{\s*fetch\s*:\s*[\w.]+\s*` +
		`(,?\s*\}|,\s*(async\s+)?(scheduled|email|queue)\b)`)
	responds      = lazyregexp.New(`\bResponse\b|[^.]\benv\b|\bfetch\(req`)
	workersImport = lazyregexp.New(`(?m)\bfrom\s*["'](cloudflare:\w+|hono|itty-router)["']|` +
		`^from workers import\b|\bdef on_fetch\(`)
	pagesHandler = lazyregexp.New(`\bexport\s*((async\s+)?(function|const|let|var)\s+|\{[^}]*\b)` +
		`onRequest(Get|Post|Put|Patch|Delete|Head|Options)?\b`)
	listener         = lazyregexp.New(`addEventListener\s*\(\s*\W(fetch|scheduled)\W`)
	usesEvent        = lazyregexp.New(`\b(respondWith|waitUntil)\b|Listener\(\Wfetch\W,\s*[\w.]+\)`)
	serviceWorkerAPI = lazyregexp.New(`addEventListener\s*\(\s*\W(install|activate|push)\W|` +
		`\b(importScripts|skipWaiting|caches\.match)\b`)
	webWorkerAPI = lazyregexp.New(`addEventListener\s*\(\s*\Wmessage\W|\b(onmessage|postMessage)\b`)
)

// HasDefaultExport reports whether a script exports a default value.
func HasDefaultExport(script []byte) bool { return defaultExport.Match(script) }

// IsPagesFunction reports whether a script exports a handler of Cloudflare Pages.
func IsPagesFunction(script []byte) bool { return pagesHandler.Match(script) }

// IsWorker reports whether a script looks like a Worker in any of its formats.
func IsWorker(script []byte) bool {
	return workersImport.Match(script) || IsPagesFunction(script) || namedHandler.Match(script) ||
		HasDefaultExport(script) && handler.Match(script) && responds.Match(script) ||
		listener.Match(script) && usesEvent.Match(script) && !serviceWorkerAPI.Match(script)
}

// IsWebWorker reports whether a script named _worker.js is meant for browsers. At the top of the
// assets, where Pages has its Worker, the script must use a browser's interfaces to count as one.
func IsWebWorker(script []byte, atTop bool) bool {
	return !HasDefaultExport(script) && !IsWorker(script) &&
		(!atTop || webWorkerAPI.Match(script) || serviceWorkerAPI.Match(script))
}
