package sanitize

import (
	"cmp"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"io"
	"net/http"
	"strings"
)

// frameHead and frameBody precede a message's HTML, with its style sheets between them. The
// background is white, as authors expect. The meta element responsive-embedded-sizing lets
// supporting browsers fit the frame to its content.
const (
	frameHead = `<!doctype html><html><head><meta charset="utf-8"><meta name="referrer" content="no-referrer"><meta name="viewport" content="width=device-width">` +
		`<meta name="responsive-embedded-sizing" content="allow-origins=*">` +
		`<title>.</title><style>html{color-scheme:light;background:#fff;color:#1c2024;font:15px/1.5 system-ui,-apple-system,"Segoe UI",Roboto,sans-serif}` +
		`body{margin:16px;overflow-wrap:anywhere}img{max-width:100%;height:auto}table{max-width:100%}pre{white-space:pre-wrap}` +
		`:where(:is(body,p,div,li,td,h1,h2,h3,pre,blockquote):not([dir],[dir] *,` +
		`[style*=direction],[style*=direction] *)){unicode-bidi:plaintext}` +
		`blockquote{margin:0;padding-inline-start:.8em;` +
		`border-inline-start:2px solid #ddd;color:#555}` +
		`a{color:#b23c0a}`
	// frameNative styles HTML that sets no colours like the surrounding page.
	frameNative = `html{color-scheme:light dark;background:none;color:light-dark(#1c2024,#e9e7e3);font-size:16px;line-height:1.6}body{margin:0}blockquote{color:inherit;opacity:.75;border-color:#8888}a{color:light-dark(#b23c0a,#ff9a66)}@media print{html{color-scheme:light}}`
	frameBody   = `</style></head><body>`
)

// fitScript tells the page around a frame how high the frame has to be.
//
//go:embed fit.js
var fitScript string

var fitHash = sha256.Sum256([]byte(fitScript))

// policy returns the frame's Content-Security-Policy, which allows only the document and its
// images. Its sandbox removes the origin, even if the document is opened directly.
func policy(images, fit bool) string {
	sources, sandbox := "img-src data:", "sandbox allow-popups allow-popups-to-escape-sandbox"
	if images {
		sources += " https: http:"
	}
	if fit {
		sources += "; script-src 'sha256-" + base64.StdEncoding.EncodeToString(fitHash[:]) + "'"
		sandbox += " allow-scripts"
	}
	return "default-src 'none'; style-src 'unsafe-inline'; " + sources +
		"; form-action 'none'; base-uri 'none'; frame-ancestors 'self'; " + sandbox
}

// Serve sends the document of a frame. fit adds fitScript, which the policy then allows by its
// hash.
func (p *Page) Serve(w http.ResponseWriter, theme string, fit bool) {
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", policy(p.images, fit))
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "unsafe-none") // the sandbox is stricter
	head := frameHead
	if fit {
		head = strings.Replace(head, "<style>", "<script>"+fitScript+"</script><style>", 1)
	}
	if p.Native {
		head += strings.Replace(frameNative, "light dark", cmp.Or(theme, "light dark"), 1)
	}
	_, _ = io.WriteString(w, head+p.css+frameBody) // fails only when the client has gone away
	_, _ = w.Write(p.html)
}
