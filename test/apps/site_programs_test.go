package apps

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/net/websocket"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

func sitePHP(t *testing.T, n *harness.Node, settings string) (address string) {
	found, _ := filepath.Glob("/usr/sbin/php-fpm*")
	address = freeport.Addr(t)
	dir := harness.SiteFiles{"conf": fmt.Sprintf("error_log = %s/log\n[www]\nuser = %d\ngroup = %d\n"+
		"listen = %s\npm = static\npm.max_children = 1\n%s\n",
		t.TempDir(), os.Getuid(), os.Getgid(), address, settings)}.Folder(t)
	harness.SiteProgram(t, n, address, append(found, "php-fpm")[0], "-F", "-R", "-y", dir+"/conf")
	return address
}

func TestSitePHP(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	const tell = `<?php foreach ($_SERVER as $k => $v) if (is_string($v)) echo "$k=$v\n";
		foreach ($_FILES as $f) echo "size=", $f["size"];`
	root := harness.SiteFiles{"index.php": tell, "admin/index.php": tell, "dav.php": tell,
		"login.php": tell, "style.css": "body {}", "a.jpg": `<?php echo "ex", "ecuted";`,
		"uploads/a/index.php": tell, "config.bak": "secret", "config.php.bak": "secret",
		".env":   "secret",
		"go.php": `<?php setcookie("a", "b"); header("Location: /there");`}.Folder(t)
	siteRules(n, `rule = [{path = "/login.php", deny = true},
		{path = "/uploads/*.php", deny = true},
		{proxy = ["fastcgi://%s"], root = %q}]`, sitePHP(t, n, ""), root)
	v := harness.NewSiteVisitor(n)
	v.Get("/2026/a-post/?p=1", "Proxy: forged", "X_Trivet_User: forged").Lacks("forged").Is(200,
		"SCRIPT_NAME=/index.php", "REQUEST_URI=/2026/a-post/?p=1", "HTTPS=on", "ADDR=127.0.0.1")
	v.Get("/admin/").Is(200, "SCRIPT_NAME=/admin/index.php")
	v.Get("/admin").Is(308).Has("Location", "/admin/")
	v.Ask("PROPFIND", "/dav.php/files/ann", "").Is(200, "PATH_INFO=/files/ann")
	v.Get("/go.php").Is(302).Has("Set-Cookie", "a=b")
	v.Get("/style.css").Is(200, "body {}")
	closed := harness.SiteFiles{"key": "secret"}.Folder(t)
	os.Chmod(closed, 0o700)
	os.Symlink(closed, root+"/link")
	v.Get("/link/key").Lacks("secret")
	v.Get("/login.php/x").Is(403)
	v.Get("/uploads/a/").Is(403)
	v.Post("/uploads/a", "").Is(403)
	v.Get("/config.bak").Lacks("secret")
	for _, path := range strings.Fields("/a.jpg/x.php /config.php.bak /.env /go.php/ /go.PHP") {
		v.Get(path).Lacks("executed").Lacks("secret").Lacks("<?php")
	}
	body, kind := harness.SiteUpload("a", "b", "photo", strings.Repeat("x", 300_000))
	v.Post("/", body, kind).Is(200, "size=300000")
	harness.SiteRefused(n, "data directory", "site", "deploy", "club", harness.SiteFiles{"site.toml": fmt.Sprintf(
		"[[rule]]\nproxy = ['fastcgi://%s']\nroot = %q", freeport.Addr(t), n.Data)}.Folder(t))
}

// Debian's DokuWiki and websocketd stand behind one name and Trivet's login.
func TestSiteRealPrograms(t *testing.T) {
	t.Parallel()
	need.Program(t, "dokuwiki-addsite")
	n, sockets := harness.NewSiteNode(t), freeport.Addr(t)
	harness.SiteProgram(t, n, sockets, "websocketd", "--address=127.0.0.1", "--port="+harness.Port(sockets),
		"sh", "-c", `while read line; do echo "$HTTP_X_TRIVET_USER: $line"; done`)
	wiki := harness.SiteFiles{
		"first.php": `<?php define("DOKU_CONF", __DIR__ . "/");`,
		"local.php": `<?php $conf["savedir"] = __DIR__; $conf["updatecheck"] = 0;
			$conf["dnslookups"] = 0;`}
	for _, folder := range strings.Fields(
		"pages attic media media_attic media_meta meta cache index locks tmp log") {
		wiki[folder+"/.keep"] = ""
	}
	php := sitePHP(t, n, "php_value[auto_prepend_file] = "+wiki.Folder(t)+"/first.php")
	siteRules(n, `rule = [{allow = ["accounts"]}, {path = "/live", proxy = ["http://%s"]},
		{proxy = ["fastcgi://%s"], root = "/usr/share/dokuwiki"}]`, sockets, php)
	v := harness.NewSiteVisitor(n)
	v.Get("/doku.php").Is(401)
	pass := v.Get(v.LogIn("admin").Ticket("/")).Cookies()[0].Value
	editor := v.Get("/doku.php?id=start&do=edit").Is(200, "wikitext").Text
	_, token, _ := strings.Cut(editor, `name="sectok" value="`)
	token, _, _ = strings.Cut(token, `"`)
	v.Post("/doku.php", "id=start&do[save]=1&wikitext=**Minutes**&sectok="+token).Is(302)
	v.Get("/doku.php?id=start").Is(200, "<strong>Minutes</strong>", "admin@"+domain)
	v.Get("/lib/tpl/dokuwiki/images/logo.png").Is(200, "PNG")

	if _, err := siteSocket(n, "/live"); err == nil {
		t.Error("a WebSocket opens without a login")
	}
	socket, err := siteSocket(n, "/live", "Cookie: trivet-site="+pass)
	if err != nil {
		t.Fatal(err)
	}
	var answer string
	fmt.Fprint(socket, "hello")
	if err := websocket.Message.Receive(socket, &answer); answer != "admin@"+domain+": hello" {
		t.Errorf("%q, %v", answer, err)
	}
}

// make h2spec runs it.
func TestSiteH2spec(t *testing.T) {
	t.Parallel()
	h2spec := need.Variable(t, "TRIVET_H2SPEC", "make h2spec H2SPEC=FILE")
	n := harness.NewSiteNode(t)
	files := harness.SiteFiles{"index.html": "a page", "hosts": "127.0.0.1 " + harness.SiteHost + "\n"}
	harness.SiteDeploy(n, files)
	root := files.Folder(t)
	// h2spec connects to the name that it asks for, so it gets an /etc/hosts of its own.
	run := func(name, address string) (failures string) {
		out, err := harness.Tool(t, "", "unshare", "--map-root-user", "--mount", "sh", "-c",
			`mount --bind "$0" /etc/hosts && exec "$@"`, root+"/hosts",
			h2spec, "-t", "-k", "-h", harness.SiteHost, "-p", harness.Port(address))
		if !strings.Contains(out, " passed") {
			t.Fatalf("%v\n%s", err, out)
		}
		_, failures, _ = strings.Cut(out, "Failures:")
		t.Log(name, failures)
		return failures
	}
	caddy, _ := harness.SiteCaddy(t, n, root, "")
	ours, theirs := run("Trivet", n.At("https")), run("Caddy", caddy)
	unexplained := strings.Count(ours, "×")
	for _, known := range []string{"multiple values of SETTINGS_INITIAL_WINDOW_SIZE",
		"the connection-specific header field", "the TE header field"} { // see docs/testing.md
		unexplained -= min(strings.Count(ours, known), strings.Count(theirs, known))
	}
	if unexplained > 0 {
		t.Errorf("%d failures besides those of net/http", unexplained)
	}
	if !strings.Contains(string(n.Plain("site", "log", "club")), "200 GET /") {
		t.Error("h2spec did not reach the site")
	}
}
