package htaccess

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	frontController = "# BEGIN Blog\n<IfModule mod_rewrite.c>\nRewriteEngine On\nRewriteRule ^private - [F]\nRewriteRule . /index.php [L]\n</IfModule>"
	plugin          = `<IfModule !mod_authz_core.c>
			Order Deny,Allow
			Deny from all
		</IfModule>
		<IfModule mod_authz_core.c>
			Require all denied
		</IfModule>
		<FilesMatch "^(view|plugin)\.(css|js)$">
			<IfModule !mod_authz_core.c>
				Allow from all
			</IfModule>
			<IfModule mod_authz_core.c>
				Require all granted
			</IfModule>
		</FilesMatch>`
	login = "AuthType Basic\nAuthName \"Members\"\nRequire valid-user\n"
)

func TestOnlyRestrictionsClose(t *testing.T) {
	for _, test := range []struct {
		top, sub     string // the files in / and /sub/
		open, closed string // paths, with POST: in front for that method
	}{
		{top: frontController, open: "/a /private/a"},
		{top: frontController, sub: plugin, open: "/a /sub/view.js /sub/inc/plugin.css", closed: "/sub/readme.txt /sub/inc/a.php /sub/"},
		{top: "Require all granted", sub: "Order allow,deny\nAllow from all\n# Deny from all", open: "/a /sub/a"},
		{top: "Order allow,deny\nDeny from 192.0.2.7\nAllow from all", sub: "deny from env=robot", open: "/a /sub/a"},
		{top: "<RequireAll>\nRequire all granted\nRequire not ip 192.0.2.7\n</RequireAll>", open: "/a"},
		{top: "<RequireAll>\nRequire all granted\n<RequireNone>\nRequire ip 192.0.2.7\n</RequireNone>\n</RequireAll>", open: "/a"},
		{top: "AuthType None", open: "/a"},
		{sub: "\ufeffREQUIRE  all \\\r\n denied\r\n", open: "/a /subway/a", closed: "/sub/a /sub/b/c"},
		{sub: "# f\xfcr Ida\nRequire all denied", open: "/a", closed: "/sub/a"},
		{sub: "\xff\xfe" + strings.Join(strings.Split("Deny from all\n", ""), "\x00") + "\x00", open: "/a", closed: "/sub/a"},
		{sub: "Require ip 192.0.2.0/24", closed: "/sub/a"},
		{sub: "AuthType Basic", closed: "/sub/a"},
		{sub: "Order allow,deny", closed: "/sub/a"},
		{sub: "Order allow,deny\nAllow from all\nDeny from all", closed: "/sub/a"},
		{sub: "Order deny,allow\nDeny from all\nAllow from 192.0.2.7\nSatisfy any\n" + login, closed: "/sub/a"},
		{top: login, sub: "Require all granted", open: "/sub/a", closed: "/a"},
		{top: login, sub: "Allow from all", closed: "/sub/a"},
		{top: login, sub: "Allow from all\nSatisfy Any", open: "/sub/a"},
		{top: "Satisfy any\nRequire all granted", sub: "Deny from all", open: "/a", closed: "/sub/a"},
		{top: "Satisfy any\nAllow from all\n<Files *.sql>\nRequire all denied\n</Files>", sub: login, open: "/a", closed: "/a.sql /sub/a"},
		{top: "<FilesMatch \"\\\\.sql$\">\nRequire all denied\n</FilesMatch>", open: "/sql", closed: "/a.sql"},
		{top: "<FilesMatch \"^[a-f]{32}\\.log$\">\nDeny from all\n</FilesMatch>", sub: "<FilesMatch (abcdef){1000}>\nDeny from all\n</FilesMatch>",
			open: "/a.log", closed: "/sub/a"},
		{top: login, sub: "<If \"%{HTTP_HOST} == 'a'\">\nRequire all granted\n</If>", closed: "/sub/a"},
		{top: "AuthType Basic\n<Files login.php>\nRequire valid-user\n</Files>", open: "/a", closed: "/login.php /sub/login.php"},
		{top: "<Files \"*.sql\">\nDeny from all\n</Files>", sub: "Allow from all", open: "/a", closed: "/a.sql /sub/a.sql"},
		{top: "<files ~ \"(?i)\\.log$\">\nRequire all denied\n</files>", open: "/log", closed: "/a.LOG"},
		{top: "<FilesMatch \"\\.yml$|^\\.(?!well-known)\">\nRequire all denied\n</FilesMatch>", open: "/a", closed: "/a.yml"},
		{top: "<FilesMatch \"(a)\\1\">\nRequire all denied\n</FilesMatch>", closed: "/aa"},
		{top: login + "<FilesMatch \"^(?!secret)\">\nRequire all granted\n</FilesMatch>", closed: "/secret"},
		{top: "<LimitExcept GET POST>\nDeny from all\n</LimitExcept>", open: "/a HEAD:/a POST:/a", closed: "PUT:/a"},
		{top: "<Limit POST>\nRequire valid-user\n</Limit>", sub: "<Limit GET>\nRequire valid-user\n</Limit>", open: "/a", closed: "POST:/a HEAD:/sub/a"},
		{top: "Require method GET", open: "/a", closed: "POST:/a"},
		{top: strings.Repeat("#\n", maxBytes), closed: "/a"},
	} {
		lookup := In(fstest.MapFS{Name: {Data: []byte(test.top)}, "sub/" + Name: {Data: []byte(test.sub)}})
		for want, requests := range map[bool]string{false: test.open, true: test.closed} {
			for request := range strings.FieldsSeq(requests) {
				method, name, found := strings.Cut(request, ":")
				if !found {
					method, name = "GET", request
				}
				if got := Check(lookup, method, name); (got != nil) != want {
					t.Errorf("%.200q and %q: %s has the closure %v, want closed = %t", test.top, test.sub, request, got, want)
				}
			}
		}
	}
}

func TestUploadIsReadWithinABudget(t *testing.T) {
	files := fstest.MapFS{}
	large := &fstest.MapFile{Data: []byte(strings.Repeat("#", maxBytes))}
	lookup := In(files)

	for i := range maxUploadCost/maxBytes + 1 {
		folder := strconv.Itoa(i) + "/"
		files[folder+Name] = large
		if got, want := Check(lookup, "GET", "/"+folder+"a"), i == maxUploadCost/maxBytes; (got != nil) != want {
			t.Errorf("folder %d has the closure %v, want closed = %t", i, got, want)
		}
	}
}

func TestChangedFileCountsAtOnce(t *testing.T) {
	root := t.TempDir()
	lookup := new(Cache).Below(root)

	for _, text := range []string{"Options -Indexes", "Require all denied", "Require all granted"} {
		if err := os.WriteFile(filepath.Join(root, Name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, want := Check(lookup, "GET", "/a"), strings.HasSuffix(text, "denied"); (got != nil) != want {
			t.Errorf("%s: got the closure %v, want closed = %t", text, got, want)
		}
	}
}

func TestLinkedFileCountsOnceItExists(t *testing.T) {
	root, target := t.TempDir(), filepath.Join(t.TempDir(), "htaccess")
	lookup := new(Cache).Below(root)
	if err := os.Symlink(target, filepath.Join(root, Name)); err != nil {
		t.Fatal(err)
	}
	if got := Check(lookup, "GET", "/a"); got != nil {
		t.Errorf("a link to nothing gives the closure %v, want none", got)
	}

	if err := os.WriteFile(target, []byte(login), 0o600); err != nil {
		t.Fatal(err)
	}
	if Check(lookup, "GET", "/a") == nil {
		t.Error("the linked file closes nothing")
	}
}

func BenchmarkCheck(b *testing.B) {
	root := b.TempDir()
	if err := os.WriteFile(filepath.Join(root, Name), []byte(plugin), 0o600); err != nil {
		b.Fatal(err)
	}

	lookup := new(Cache).Below(root)
	for b.Loop() {
		Check(lookup, "GET", "/content/plugins/spam/inc/view.js")
	}
}
