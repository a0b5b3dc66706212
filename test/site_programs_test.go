package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/net/websocket"

	"trivet/internal/testkit/need"
)

// siteProgram runs a server until the test ends, and returns its process id once it listens.
func siteProgram(t *testing.T, n *node, address, name string, args ...string) int {
	t.Helper()
	need.Program(t, name)
	cmd := exec.Command(name, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	var log strings.Builder
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		if cmd.Wait(); t.Failed() {
			t.Logf("%s: %.1000s", name, &log)
		}
	})
	n.wait("beside "+name, func() bool { return answers(address) })
	return cmd.Process.Pid
}

func sitePHP(t *testing.T, n *node, settings string) (address string) {
	found, _ := filepath.Glob("/usr/sbin/php-fpm*")
	address = free(t)
	dir := siteFiles{"conf": fmt.Sprintf("error_log = %s/log\n[www]\nuser = %d\ngroup = %d\n"+
		"listen = %s\npm = static\npm.max_children = 1\n%s\n",
		t.TempDir(), os.Getuid(), os.Getgid(), address, settings)}.folder(t)
	siteProgram(t, n, address, append(found, "php-fpm")[0], "-F", "-R", "-y", dir+"/conf")
	return address
}

func TestSitePHP(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	const tell = `<?php foreach ($_SERVER as $k => $v) if (is_string($v)) echo "$k=$v\n";
		foreach ($_FILES as $f) echo "size=", $f["size"];`
	root := siteFiles{"index.php": tell, "admin/index.php": tell, "dav.php": tell,
		"login.php": tell, "style.css": "body {}", "a.jpg": `<?php echo "ex", "ecuted";`,
		"uploads/a/index.php": tell, "config.bak": "secret", "config.php.bak": "secret",
		".env":   "secret",
		"go.php": `<?php setcookie("a", "b"); header("Location: /there");`}.folder(t)
	siteRules(n, `rule = [{path = "/login.php", deny = true},
		{path = "/uploads/*.php", deny = true},
		{proxy = ["fastcgi://%s"], root = %q}]`, sitePHP(t, n, ""), root)
	v := newSiteVisitor(n)
	v.get("/2026/a-post/?p=1", "Proxy: forged", "X_Trivet_User: forged").lacks("forged").is(200,
		"SCRIPT_NAME=/index.php", "REQUEST_URI=/2026/a-post/?p=1", "HTTPS=on", "ADDR=127.0.0.1")
	v.get("/admin/").is(200, "SCRIPT_NAME=/admin/index.php")
	v.get("/admin").is(308).has("Location", "/admin/")
	v.ask("PROPFIND", "/dav.php/files/ann", "").is(200, "PATH_INFO=/files/ann")
	v.get("/go.php").is(302).has("Set-Cookie", "a=b")
	v.get("/style.css").is(200, "body {}")
	closed := siteFiles{"key": "secret"}.folder(t)
	os.Chmod(closed, 0o700)
	os.Symlink(closed, root+"/link")
	v.get("/link/key").lacks("secret")
	v.get("/login.php/x").is(403)
	v.get("/uploads/a/").is(403)
	v.post("/uploads/a", "").is(403)
	v.get("/config.bak").lacks("secret")
	for _, path := range strings.Fields("/a.jpg/x.php /config.php.bak /.env /go.php/ /go.PHP") {
		v.get(path).lacks("executed").lacks("secret").lacks("<?php")
	}
	body, kind := siteUpload("a", "b", "photo", strings.Repeat("x", 300_000))
	v.post("/", body, kind).is(200, "size=300000")
	siteRefused(n, "data directory", "site", "deploy", "club", siteFiles{"site.toml": fmt.Sprintf(
		"[[rule]]\nproxy = ['fastcgi://%s']\nroot = %q", free(t), n.data)}.folder(t))
}

// Debian's DokuWiki and websocketd stand behind one name and Trivet's login.
func TestSiteRealPrograms(t *testing.T) {
	t.Parallel()
	need.Program(t, "dokuwiki-addsite")
	n, sockets := newSiteNode(t), free(t)
	siteProgram(t, n, sockets, "websocketd", "--address=127.0.0.1", "--port="+port(sockets),
		"sh", "-c", `while read line; do echo "$HTTP_X_TRIVET_USER: $line"; done`)
	wiki := siteFiles{
		"first.php": `<?php define("DOKU_CONF", __DIR__ . "/");`,
		"local.php": `<?php $conf["savedir"] = __DIR__; $conf["updatecheck"] = 0;
			$conf["dnslookups"] = 0;`}
	for _, folder := range strings.Fields(
		"pages attic media media_attic media_meta meta cache index locks tmp log") {
		wiki[folder+"/.keep"] = ""
	}
	php := sitePHP(t, n, "php_value[auto_prepend_file] = "+wiki.folder(t)+"/first.php")
	siteRules(n, `rule = [{allow = ["accounts"]}, {path = "/live", proxy = ["http://%s"]},
		{proxy = ["fastcgi://%s"], root = "/usr/share/dokuwiki"}]`, sockets, php)
	v := newSiteVisitor(n)
	v.get("/doku.php").is(401)
	pass := v.get(v.logIn("admin").ticket("/")).Cookies()[0].Value
	editor := v.get("/doku.php?id=start&do=edit").is(200, "wikitext").text
	_, token, _ := strings.Cut(editor, `name="sectok" value="`)
	token, _, _ = strings.Cut(token, `"`)
	v.post("/doku.php", "id=start&do[save]=1&wikitext=**Minutes**&sectok="+token).is(302)
	v.get("/doku.php?id=start").is(200, "<strong>Minutes</strong>", "admin@"+domain)
	v.get("/lib/tpl/dokuwiki/images/logo.png").is(200, "PNG")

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
	n := newSiteNode(t)
	files := siteFiles{"index.html": "a page", "hosts": "127.0.0.1 " + siteHost + "\n"}
	siteDeploy(n, files)
	root := files.folder(t)
	// h2spec connects to the name that it asks for, so it gets an /etc/hosts of its own.
	run := func(name, address string) (failures string) {
		out, err := tool(t, "", "unshare", "--map-root-user", "--mount", "sh", "-c",
			`mount --bind "$0" /etc/hosts && exec "$@"`, root+"/hosts",
			h2spec, "-t", "-k", "-h", siteHost, "-p", port(address))
		if !strings.Contains(out, " passed") {
			t.Fatalf("%v\n%s", err, out)
		}
		_, failures, _ = strings.Cut(out, "Failures:")
		t.Log(name, failures)
		return failures
	}
	caddy, _ := siteCaddy(t, n, root, "")
	ours, theirs := run("Trivet", n.at("https")), run("Caddy", caddy)
	unexplained := strings.Count(ours, "×")
	for _, known := range []string{"multiple values of SETTINGS_INITIAL_WINDOW_SIZE",
		"the connection-specific header field", "the TE header field"} { // see docs/testing.md
		unexplained -= min(strings.Count(ours, known), strings.Count(theirs, known))
	}
	if unexplained > 0 {
		t.Errorf("%d failures besides those of net/http", unexplained)
	}
	if !strings.Contains(string(n.plain("site", "log", "club")), "200 GET /") {
		t.Error("h2spec did not reach the site")
	}
}
