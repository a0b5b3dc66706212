package hosting

import (
	"strings"
	"testing"

	"trivet/hosting/form"
)

func TestWhichNamesShowTheWebmail(t *testing.T) {
	f := newFixture(t, files{"index.html": "home"})
	for url, want := range map[string]struct{ site, webmail bool }{
		"https://WWW.example.org.:8443/":                 {site: true},
		"https://node.example.org/":                      {webmail: true},
		"https://mail.example.org/":                      {webmail: true},
		"https://192.0.2.9/":                             {webmail: true},
		"https://unknown.example.org/":                   {},
		"https://example.org/.well-known/autoconfig/any": {},
	} {
		site, webmail := f.server.Route(request("GET", url, ""))
		if (site != nil) != want.site || webmail != want.webmail {
			t.Errorf("%s: site %t, webmail %t", url, site != nil, webmail)
		}
	}
	f.get(307, "https://example.org/.well-known/caldav").
		hasField("Location", "https://node.example.org/.well-known/caldav")
}

func TestRedirectToHTTPSAndTheMainName(t *testing.T) {
	f := newFixture(t, files{"index.html": "home"})
	f.get(308, "http://www.example.org/a?b").hasField("Location", www+"/a?b")
	f.get(308, "https://example.org/a?b").hasField("Location", www+"/a?b")
	local := request("GET", "http://www.example.org/", "")
	local.RemoteAddr = "127.0.0.1:1234"
	f.send(200, local)
}

func TestPathsOfFiles(t *testing.T) {
	f := newFixture(t, files{"index.html": "home", "about.html": "about", "404.html": "missing",
		"docs/index.html": "docs", ".env": "secret", "site.toml": "", "config.php.bak": "secret"})
	f.get(200, www+"/").hasBody("home").hasField("Content-Type", "text/html; charset=utf-8")
	f.get(200, www+"/about").hasBody("about")
	f.get(200, www+"/docs/").hasBody("docs")
	f.get(308, www+"/docs?q").hasField("Location", "/docs/?q")
	f.get(308, www+"/about/").hasField("Location", "/about")
	for _, path := range []string{"/absent", "/.env", "/site.toml", "/config.php.bak"} {
		f.get(404, www+path).hasBody("missing")
	}
	f.get(400, www+"/docs/%2e%2e/about")
	f.get(414, www+"/"+strings.Repeat("a", maxPath))
	f.send(405, request("POST", www+"/about", "")).hasField("Allow", "GET, HEAD")
}

func TestFallbackIsOnlyForPages(t *testing.T) {
	f := newFixture(t, files{"index.html": "home", "site.toml": `fallback = "/index.html"`})
	f.get(200, www+"/users/7").hasBody("home")
	f.get(200, www+"/users/a.b", "Accept: text/html").hasBody("home")
	f.get(404, www+"/absent.js")
}

func TestRedirectsAndHeadersFiles(t *testing.T) {
	f := newFixture(t, files{"index.html": "home", "gone.html": "gone", "old/kept.txt": "kept",
		"_redirects": "/old/* /new/:splat 301\n/start /index.html 200\n/shop /gone.html 410\n",
		"_headers":   "/*\n  Cache-Control: max-age=60\n  X-Frame-Options: DENY\n"})
	f.get(301, www+"/old/a/b").hasField("Location", "/new/a/b")
	f.get(200, www+"/old/kept.txt").hasBody("kept")
	f.get(200, www+"/start").hasBody("home").hasField("Cache-Control", "max-age=60")
	f.get(410, www+"/shop").hasBody("gone").hasField("X-Frame-Options", "DENY").
		hasField("Cache-Control", "no-cache")
}

func TestApplicationServesOnlyPublicFiles(t *testing.T) {
	f := newFixture(t, files{"app.js": "export default {}", "lib.js": "source",
		"public/logo.txt": "logo"})
	f.get(200, www+"/by-app/logo.txt").hasBody("logo")
	f.get(404, www+"/by-app/lib.js")
	f.get(404, www+"/by-app/app.js")
}

func TestLogOmitsTheQuery(t *testing.T) {
	f := newFixture(t, files{"index.html": "home"})
	f.get(200, www+"/?token=secret")
	entries := f.log.Snapshot().Entries
	if len(entries) != 1 {
		t.Fatalf("the log has %v", entries)
	}
	if e := entries[0]; e.Path != "/" || e.Status != 200 || e.Bytes != 4 ||
		e.Client.String() != "192.0.2.1" {
		t.Errorf("the log has %+v", e)
	}
}

func TestForm(t *testing.T) {
	f := newFixture(t, files{"site.toml": `[[form]]
		path = "/join"
		then = "/thanks"
		required = ["name"]
		max-body = "1KB"`})
	var names []string
	f.submit = func(s *form.Submission) error {
		if s.Fields[0].Value == "spam" {
			return ErrSpam
		}
		names = append(names, s.Fields[0].Value)
		return nil
	}
	post := func(status int, body string, fields ...string) reply {
		t.Helper()
		return f.send(status, request("POST", www+"/join", body,
			append(fields, "Content-Type: application/x-www-form-urlencoded")...))
	}
	post(303, "name=Zoe").hasField("Location", "/thanks")
	post(303, "name=robot&_gotcha=filled")
	post(400, "other=1")
	post(403, "name=spam")
	post(403, "name=elsewhere", "Sec-Fetch-Site: cross-site")
	post(413, "name="+strings.Repeat("a", 2000))
	if len(names) != 1 || names[0] != "Zoe" {
		t.Errorf("submitted: %q", names)
	}
}
