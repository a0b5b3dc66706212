package hosting

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// fromApache is a folder as it comes from a shared host.
var fromApache = files{
	".htaccess": "RewriteEngine On\nRewriteRule . /index.php [L]\n<Files *.sql>\nDeny from all\n</Files>",
	"index.php": "", "open.txt": "open", "dump.sql": secret,
	"members/.htaccess": "AuthType Basic\nRequire valid-user", "members/list.txt": secret, "members/index.html": secret,
	"cafe\u0301/.htaccess": "Deny from all", "cafe\u0301/a.txt": secret,
	"members/old/run.php": "", "members/dump.sql": secret,
	"plugin/.htaccess":    "Require all denied\n<FilesMatch \"\\.css$\">\nRequire all granted\n</FilesMatch>",
	"plugin/inc/view.css": "style", "plugin/readme.txt": secret,
}

func TestHtaccessClosesBelowRoot(t *testing.T) {
	f := newFixture(t, nil)
	root := fromApache.onDisk(t)

	for _, rule := range []string{`root = %q`, `root = %q, proxy = ["fastcgi://php.test:9000"]`, `root = %q, strip = "/files"`} {
		f.setRules(fmt.Sprintf(`rule = [{path = "/members/*", rate = "100/s"}, {`+rule+`}]`, root))
		f.get(200, www+"/open.txt").hasBody("open")
		f.get(200, www+"/plugin/inc/view.css").hasBody("style")

		for path := range strings.FieldsSeq(`/dump.sql /plugin/readme.txt /members/ /members/list.txt //members//list.txt
			/%6dembers/list.txt /members/list.txt/ /cafe%CC%81/a.txt /members/old/run.php/a.css /members/old/run.php`) {
			f.get(403, www+path)
		}
		if got, want := f.lastLogged(), "/members/.htaccess restricts access; add a rule"; !strings.Contains(got, want) {
			t.Errorf("the log says %q, want %q", got, want)
		}
	}

	f.setRules(fmt.Sprintf(`rule = [{root = %q, proxy = ["fastcgi://php.test:9000"]}]`, root))
	f.get(403, www+"/dump.sql/")
}

func TestRuleTakesOverFromHtaccess(t *testing.T) {
	f := newFixture(t, nil)
	root, ann := fromApache.onDisk(t), basic(f.ann.Address, password)
	set := func(rule string) { f.setRules(fmt.Sprintf(`rule = [{%s}, {root = %q}]`, rule, root)) }

	set(`allow = ["accounts"]`)
	f.get(403, www+"/members/list.txt", ann)
	f.get(403, www+"/dump.sql", ann)

	set(`path = "/members/*", allow = ["accounts"]`)
	f.get(401, www+"/members/list.txt")
	f.get(200, www+"/members/list.txt", ann)
	f.get(403, www+"/members/dump.sql", ann)

	set(`path = "/members/*"`)
	f.get(200, www+"/members/list.txt")

	site, err := f.Sites.ByName(t.Context(), "www")
	f.Must(err)
	got, err := ClosedIn(t.Context(), f.Store, site)
	if want := []string{"/cafe\u0301/*", "/dump.sql", "/members/dump.sql", "/plugin/*"}; err != nil || !slices.Equal(got.ByHtaccess, want) {
		t.Errorf("the closed paths are %q (%v), want %q", got.ByHtaccess, err, want)
	}
}

func TestRuleForNamesLeavesTheirFolderClosed(t *testing.T) {
	f := newFixture(t, nil)
	f.setRules(fmt.Sprintf(`rule = [{path = "/*.sql"}, {root = %q}]`, fromApache.onDisk(t)))

	f.get(200, www+"/dump.sql")
	f.get(403, www+"/members/dump.sql")
}

func TestRuleForFolderTakesOverFromSectionForAllNames(t *testing.T) {
	f := newFixture(t, nil)
	root := files{"members/.htaccess": "<Files *>\nRequire valid-user\n</Files>", "members/list.txt": secret}.onDisk(t)
	f.setRules(fmt.Sprintf(`rule = [{path = "/members/*", allow = ["accounts"]}, {root = %q}]`, root))

	f.get(401, www+"/members/list.txt")
	f.get(200, www+"/members/list.txt", basic(f.ann.Address, password))
}

func TestRuleForAllPathsLeavesInnerFoldersClosed(t *testing.T) {
	f := newFixture(t, nil)
	root := files{".htaccess": "<Files *>\nDeny from all\n</Files>", "open.txt": "open",
		"members/.htaccess": "Require valid-user", "members/list.txt": secret}.onDisk(t)
	f.setRules(fmt.Sprintf(`rule = [{path = "/*"}, {root = %q}]`, root))

	f.get(200, www+"/open.txt")
	f.get(403, www+"/members/list.txt")
}
