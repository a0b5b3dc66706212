package test

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
)

func TestSiteNames(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v, bare, other := newSiteVisitor(n), "https://"+domain, "https://other.example"
	v.get("/login").is(404)
	v.get(other + "/login").is(404)
	v.get(other + "/readyz").is(200)
	v.get(other+"/login", "X-Forwarded-For: 192.0.2.1").is(200)
	for _, own := range []string{siteWebmail, "https://127.0.0.1", "http://localhost"} {
		v.get(own + "/login").is(200)
	}
	v.get(bare+"/a?b").is(308).has("Location", siteURL+"/a?b")
	v.get(bare+"/.well-known/autoconfig/mail/config-v1.1.xml").is(200, "<clientConfig")
	for _, path := range []string{"/.well-known/caldav", "/.well-known/carddav"} {
		v.ask("PROPFIND", bare+path, "").is(307).has("Location", siteWebmail+path)
	}
	siteRefused(n, "mail server", "site", "add", "b", "--host", "Autoconfig."+domain)
	siteRefused(n, "already exists", "site", "add", "b", "--host", siteHost)

	n.command("", "site", "settings", "--webmail-names", "other.example")
	v.get(other + "/login").is(200)
	n.command("", "site", "settings", "--trusted-proxies", "127.0.0.1", "--webmail-names", "")
	v.get("http://"+siteHost+"/a", "X-Forwarded-For: 192.0.2.1").is(308).
		has("Location", siteURL+":"+port(n.at("https"))+"/a")
	n.command("", "site", "settings", "--trusted-proxies", "")
	n.command("", "site", "remove", "club")
	v.get("/login").is(404) // what the site left in browsers must not see the webmail
}

func TestSiteFiles(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	siteDeploy(n, siteFiles{"index.html": "one", "about.html": "about", "docs/index.html": "docs",
		"404.html": "lost", "app.js": "alert(1)", "main.3f9a1c0b.js": "old script",
		"gru\u0308n.txt": "green", ".env": "secret", "config.php": "secret", "inner.png": "secret",
		"migrations/1.sql": "CREATE TABLE secret (a)",
		"site.toml":        "[[rule]]\npath = '/inner.png'\ndeny = true",
		"_headers":         "/docs/*\n  X-Frame-Options: DENY\n  Cache-Control: max-age=60",
		"_redirects":       "/old/* /:splat 302\n/about /never\n/en/* /:splat 200"})
	tag := v.get("/").is(200, "one").has("Cache-Control", "no-cache").Header.Get("Etag")
	v.get("/", "If-None-Match: "+tag).is(304)
	v.get("/about").is(200, "about")
	v.get("/grün.txt").is(200, "green")
	v.get("/app.js").is(200, "alert")
	v.get("/docs?a").is(308).has("Location", "/docs/?a")
	v.get("/docs/").is(200, "docs").has("X-Frame-Options", "DENY")
	v.get("/main.3f9a1c0b.js").has("Cache-Control", "max-age=31536000, immutable")
	v.get("/old//evil.example?a").is(302).has("Location", "/evil.example?a")
	v.get("/docs/none").is(404).has("Cache-Control", "no-cache")
	v.get("/en/about").is(200, "about")
	v.get("/en/inner.png").is(403)
	for _, path := range strings.Fields(".env config.php site.toml _headers migrations/1.sql") {
		v.get("/"+path).is(404, "lost")
	}

	siteDeploy(n, siteFiles{"public/index.html": "two", "notes.txt": "secret",
		"site.toml": "fallback = '/index.html'"})
	v.get("/", "If-None-Match: "+tag).is(200, "two")
	v.get("/deep/link").is(200, "two")
	v.get("/notes.txt").is(404)
	v.get("/about.html").is(404)
	v.get("/main.3f9a1c0b.js").is(200, "old script")
	v.get("/inner.png").is(403)

	wrong := siteFiles{"index.html": "three", "site.toml": "[[rule]]\nalow = []"}.folder(t)
	siteRefused(n, "site.toml: line 2: unknown key", "site", "deploy", "club", wrong)
	siteRefused(n, "not found", "site", "deploy", "none", wrong)
	os.Symlink("index.html", wrong+"/link.html")
	siteRefused(n, "link.html", "site", "deploy", "club", wrong)
	v.get("/").is(200, "two")
	n.command("", "site", "rollback", "club")
	v.get("/").is(200, "one")
	siteRefused(n, "no earlier", "site", "rollback", "club")
	n.stop()
	n.start()
	newSiteVisitor(n).get("/").is(200, "one")
	if log := string(n.plain("site", "log", "club")); !strings.Contains(log, "404 GET /notes.txt") {
		t.Errorf("the log after a restart:\n%s", log)
	}
	n.verify()
}

func siteBasic(user, secret string) string {
	return "Authorization: Basic " +
		base64.StdEncoding.EncodeToString([]byte(user+"@"+domain+":"+secret))
}

func TestSiteLogin(t *testing.T) {
	t.Parallel()
	n, staging := newSiteNode(t), "https://staging."+siteHost+"/"
	n.command(password, "account", "add", "ann@"+domain, "--password-stdin")
	n.command("", "group", "add", "board@"+domain, "ann@"+domain)
	siteDeploy(n, siteFiles{"index.html": "open", "board/index.html": "minutes",
		"board.html": "minutes",
		"site.toml":  "[[rule]]\npath = '/board/*'\nallow = ['group:board@" + domain + "']"},
		"--to", "staging")
	stranger, ann := newSiteVisitor(n), newSiteVisitor(n).logIn("ann")
	stranger.get("/").is(404)
	stranger.get(staging).is(401)
	cookie := ann.get(ann.ticket(staging)).is(303).Cookies()[0]
	ann.get(staging).is(403)
	n.command("", "site", "grant", "club", "ann@"+domain)
	ann.get(staging).is(200, "open").has("X-Robots-Tag", "noindex")

	n.command("", "site", "promote", "club", "staging", "production")
	stranger.get("/").is(200, "open")
	for _, path := range strings.Fields(`/board /board/ //board/ /%62oard/ /board%2findex.html
		/board.html /BOARD/ /board;x/`) {
		stranger.get(path).is(401)
	}
	stranger.get("/x/../board/").is(400)
	stranger.get("/board/", "Cookie: "+cookie.Name+"="+cookie.Value).is(401) // staging's
	stranger.get("/board/", siteBasic("admin", password)).is(403)
	stranger.get("/board/", siteBasic("ann", password)).is(200)
	stranger.get("/board/", siteBasic("ann", "wrong")).is(401)
	stranger.get("/.trivet/logout?next=//evil.example").has("Location", "/")

	ticket := ann.ticket("/board/?a")
	stranger.get("/board/", "Accept: text/html").is(303)
	stranger.get(ticket).is(403)
	ann.get(ticket).is(303).has("Location", "/board/?a")
	ann.get("/board/").is(200, "minutes").has("Cache-Control", "private, no-cache")
	ann.post("/board/", "", "Sec-Fetch-Site: same-site").is(401)
	ann.post(siteWebmail+"/logout", "").is(303)
	ann.get("/board/").is(401)
}

func TestSiteConnectionsLeaveRoomForMail(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	ask := func(times, want int) (conns []net.Conn) {
		for range times {
			conn, err := dial(n.at("http"), patience)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
			fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", siteHost)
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
	v := newSiteVisitor(n)
	v.get("http://localhost/login").is(200)
	held[0].Close()
	n.wait("open to sites", func() bool { return v.get("http://"+siteHost).StatusCode == 404 })
}
