package apps

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

func TestSiteNames(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v, bare, other := harness.NewSiteVisitor(n), "https://"+domain, "https://other.example"
	v.Get("/login").Is(404)
	v.Get(other + "/login").Is(404)
	v.Get(other + "/readyz").Is(200)
	v.Get(other+"/login", "X-Forwarded-For: 192.0.2.1").Is(200)
	for _, own := range []string{harness.SiteWebmail, "https://127.0.0.1", "http://localhost"} {
		v.Get(own + "/login").Is(200)
	}
	v.Get(bare+"/a?b").Is(308).Has("Location", harness.SiteURL+"/a?b")
	v.Get(bare+"/.well-known/autoconfig/mail/config-v1.1.xml").Is(200, "<clientConfig")
	for _, path := range []string{"/.well-known/caldav", "/.well-known/carddav"} {
		v.Ask("PROPFIND", bare+path, "").Is(307).Has("Location", harness.SiteWebmail+path)
	}
	harness.SiteRefused(n, "mail server", "site", "add", "b", "--host", "Autoconfig."+domain)
	harness.SiteRefused(n, "already exists", "site", "add", "b", "--host", harness.SiteHost)

	n.Command("", "site", "settings", "--webmail-names", "other.example")
	v.Get(other + "/login").Is(200)
	n.Command("", "site", "settings", "--trusted-proxies", "127.0.0.1", "--webmail-names", "")
	v.Get("http://"+harness.SiteHost+"/a", "X-Forwarded-For: 192.0.2.1").Is(308).
		Has("Location", harness.SiteURL+":"+harness.Port(n.At("https"))+"/a")
	n.Command("", "site", "settings", "--trusted-proxies", "")
	n.Command("", "site", "remove", "club")
	v.Get("/login").Is(404) // what the site left in browsers must not see the webmail
}

func TestSiteFiles(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "one", "about.html": "about", "docs/index.html": "docs",
		"404.html": "lost", "app.js": "alert(1)", "main.3f9a1c0b.js": "old script",
		"gru\u0308n.txt": "green", ".env": "secret", "config.php": "secret", "inner.png": "secret",
		"migrations/1.sql": "CREATE TABLE secret (a)",
		"site.toml":        "[[rule]]\npath = '/inner.png'\ndeny = true",
		"_headers":         "/docs/*\n  X-Frame-Options: DENY\n  Cache-Control: max-age=60",
		"_redirects":       "/old/* /:splat 302\n/about /never\n/en/* /:splat 200"})
	tag := v.Get("/").Is(200, "one").Has("Cache-Control", "no-cache").Header.Get("Etag")
	v.Get("/", "If-None-Match: "+tag).Is(304)
	v.Get("/about").Is(200, "about")
	v.Get("/grün.txt").Is(200, "green")
	v.Get("/app.js").Is(200, "alert")
	v.Get("/docs?a").Is(308).Has("Location", "/docs/?a")
	v.Get("/docs/").Is(200, "docs").Has("X-Frame-Options", "DENY")
	v.Get("/main.3f9a1c0b.js").Has("Cache-Control", "max-age=31536000, immutable")
	v.Get("/old//evil.example?a").Is(302).Has("Location", "/evil.example?a")
	v.Get("/docs/none").Is(404).Has("Cache-Control", "no-cache")
	v.Get("/en/about").Is(200, "about")
	v.Get("/en/inner.png").Is(403)
	for _, path := range strings.Fields(".env config.php site.toml _headers migrations/1.sql") {
		v.Get("/"+path).Is(404, "lost")
	}

	harness.SiteDeploy(n, harness.SiteFiles{"public/index.html": "two", "notes.txt": "secret",
		"site.toml": "fallback = '/index.html'"})
	v.Get("/", "If-None-Match: "+tag).Is(200, "two")
	v.Get("/deep/link").Is(200, "two")
	v.Get("/notes.txt").Is(404)
	v.Get("/about.html").Is(404)
	v.Get("/main.3f9a1c0b.js").Is(200, "old script")
	v.Get("/inner.png").Is(403)

	wrong := harness.SiteFiles{"index.html": "three", "site.toml": "[[rule]]\nalow = []"}.Folder(t)
	harness.SiteRefused(n, "site.toml: line 2: unknown key", "site", "deploy", "club", wrong)
	harness.SiteRefused(n, "not found", "site", "deploy", "none", wrong)
	os.Symlink("index.html", wrong+"/link.html")
	harness.SiteRefused(n, "link.html", "site", "deploy", "club", wrong)
	v.Get("/").Is(200, "two")
	n.Command("", "site", "rollback", "club", "--keep-closed=false") // it serves inner.png again
	v.Get("/").Is(200, "one")
	harness.SiteRefused(n, "no earlier", "site", "rollback", "club")
	n.Stop()
	n.Start()
	harness.NewSiteVisitor(n).Get("/").Is(200, "one")
	if log := string(n.Plain("site", "log", "club")); !strings.Contains(log, "404 GET /notes.txt") {
		t.Errorf("the log after a restart:\n%s", log)
	}
	n.Verify()
}

func TestSiteLogin(t *testing.T) {
	t.Parallel()
	n, staging := harness.NewSiteNode(t), "https://staging."+harness.SiteHost+"/"
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	n.Command("", "group", "add", "board@"+domain, "ann@"+domain)
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "open", "board/index.html": "minutes",
		"board.html": "minutes",
		"site.toml":  "[[rule]]\npath = '/board/*'\nallow = ['group:board@" + domain + "']"},
		"--to", "staging")
	stranger, ann := harness.NewSiteVisitor(n), harness.NewSiteVisitor(n).LogIn("ann")
	stranger.Get("/").Is(404)
	stranger.Get(staging).Is(401)
	cookie := ann.Get(ann.Ticket(staging)).Is(303).Cookies()[0]
	ann.Get(staging).Is(403)
	n.Command("", "site", "grant", "club", "ann@"+domain)
	ann.Get(staging).Is(200, "open").Has("X-Robots-Tag", "noindex")

	n.Command("", "site", "promote", "club", "staging", "production")
	stranger.Get("/").Is(200, "open")
	for _, path := range strings.Fields(`/board /board/ //board/ /%62oard/ /board%2findex.html
		/board.html /BOARD/ /board;x/`) {
		stranger.Get(path).Is(401)
	}
	stranger.Get("/x/../board/").Is(400)
	stranger.Get("/board/", "Cookie: "+cookie.Name+"="+cookie.Value).Is(401) // staging's
	stranger.Get("/board/", harness.SiteBasic("admin", password)).Is(403)
	stranger.Get("/board/", harness.SiteBasic("ann", password)).Is(200)
	stranger.Get("/board/", harness.SiteBasic("ann", "wrong")).Is(401)
	stranger.Get("/.trivet/logout?next=//evil.example").Has("Location", "/")

	ticket := ann.Ticket("/board/?a")
	stranger.Get("/board/", "Accept: text/html").Is(303)
	stranger.Get(ticket).Is(403)
	ann.Get(ticket).Is(303).Has("Location", "/board/?a")
	ann.Get("/board/").Is(200, "minutes").Has("Cache-Control", "private, no-cache")
	ann.Post("/board/", "", "Sec-Fetch-Site: same-site").Is(401)
	ann.Post(harness.SiteWebmail+"/logout", "").Is(303)
	ann.Get("/board/").Is(401)
}

func TestSiteConnectionsLeaveRoomForMail(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	ask := func(times, want int) (conns []net.Conn) {
		for range times {
			conn, err := harness.Dial(n.At("http"), patience)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
			fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", harness.SiteHost)
			conns = append(conns, conn)
		}
		for _, conn := range conns {
			conn.SetReadDeadline(time.Now().Add(patience))
			r, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil || r.StatusCode != want {
				t.Fatalf("%v, %v; want %d", r, err, want)
			}
		}
		return conns
	}
	held := ask(4096, 404) // all that sites have
	ask(600, 503)          // more than the mail side has
	v := harness.NewSiteVisitor(n)
	v.Get("http://localhost/login").Is(200)
	held[0].Close()
	n.Wait("open to sites", func() bool { return v.Get("http://"+harness.SiteHost).StatusCode == 404 })
}
