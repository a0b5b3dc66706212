package sanitize

import (
	"bytes"

	"golang.org/x/net/html"

	"trivet/internal/base/lazyregexp"
)

// remoteURL matches a remote image in CSS as [stylist] writes it.
var remoteURL = lazyregexp.New(`(?i)url\('https?://[^']*'\)`)

// plainHost matches a host and port that a Content-Security-Policy can name.
var plainHost = lazyregexp.New(`^[a-zA-Z0-9.-]+(:\d+)?$`)

// Proxied returns a copy of the page that loads its remote images from the URLs that proxy returns,
// which are paths on the given host. Without that, the page's policy blocks remote images.
func (p *Page) Proxied(host string, proxy func(target string) string) *Page {
	proxied := *p
	proxied.sources = " 'self'"
	if plainHost.MatchString(host) { // browsers differ on what 'self' means in a sandbox
		proxied.sources += " " + host
	}
	proxied.css, proxied.html = proxyCSS(p.css, proxy), proxyHTML(p.html, proxy)
	return &proxied
}

func proxyCSS(css string, proxy func(string) string) string {
	return remoteURL.ReplaceAllStringFunc(css, func(match string) string {
		return "url('" + proxy(match[len("url('"):len(match)-len("')")]) + "')"
	})
}

func proxyHTML(source []byte, proxy func(string) string) []byte {
	var out bytes.Buffer
	for z := html.NewTokenizer(bytes.NewReader(source)); z.Next() != html.ErrorToken; {
		t := z.Token()
		for i, a := range t.Attr {
			switch {
			case a.Key == "style":
				t.Attr[i].Val = proxyCSS(a.Val, proxy)
			case a.Key == "src" && isRemote(a.Val):
				t.Attr[i].Val = proxy(a.Val)
			}
		}
		out.WriteString(t.String())
	}
	return out.Bytes()
}
