package web

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// The second page shows how far it had loaded when it got a click or a key.
var loadingPages = map[string]string{
	"/first": `<!doctype html><main><a href="/second">Next</a></main>`,
	"/second": `<!doctype html><link rel="stylesheet" href="/style.css">
		<body onclick="this.append(document.readyState)" onkeydown="this.click()">
		<button>Press</button>`,
}

// Click and Text wait for a page whose style sheet is still on its way.
func TestBrowserWaitsForLoad(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		io.WriteString(w, loadingPages[r.URL.Path])
	}))
	t.Cleanup(server.Close)

	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	b := browser.New(t, n)
	b.URL = server.URL
	b.SlowLink()

	b.Open("/first")
	b.Do("click through", browser.Click("a[href]"), browser.Click("body > button"))
	b.Text("complete")

	b.Open("/first")
	b.Follow("Next")
	b.Text("Press")
	b.Key("x")
	b.Text("complete")
}
