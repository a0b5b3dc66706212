package upgrade

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"trivet/node/datadir"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestTrialNamesWhatStaysClosed(t *testing.T) {
	f, root := storagetest.NewFixture(t), t.TempDir()
	f.Must(os.WriteFile(root+"/.htaccess", []byte("<Files *.sql>\nRequire all denied\n</Files>"), 0o600))
	f.Must(os.WriteFile(root+"/dump.sql", nil, 0o600))
	for name, rules := range map[string]string{
		"blog": fmt.Sprintf("rule = [{root = %q}]", root), "wiki": `rule = [{allow = ["accounts"]}]`, "www": "",
	} {
		f.Must(f.Sites.Create(t.Context(), name, []string{name + ".example.org"}, rules))
	}

	check := &trial{store: f.Store}
	f.Must(check.protection(t.Context(), datadir.Dir(t.TempDir())))

	got := strings.Join(check.lines, "\n")
	for _, want := range []string{"site blog answers 403 where an .htaccess restricts access: /dump.sql;", "site wiki has restrictions"} {
		if !strings.Contains(got, want) || len(check.lines) != 2 {
			t.Errorf("got %q, want two lines, and one with %q", got, want)
		}
	}
}

func TestTrialNamesPublicDeployments(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	for name, rules := range map[string]string{"club": "", "wiki": `rule = [{allow = ["accounts"]}]`, "www": ""} {
		f.Must(f.Sites.Create(ctx, name, []string{name + ".example.org"}, rules))
		site, err := f.Sites.ByName(ctx, name)
		f.Must(err)

		draft := f.Sites.NewDraft()
		f.Must(draft.Add(ctx, "index.html", strings.NewReader("Welcome")))
		number, err := draft.Commit(ctx, site.ID, "", false)
		f.Must(err)
		f.Must(f.Sites.Switch(ctx, site.ID, storage.Production, number, ""))
	}

	check := &trial{store: f.Store}
	f.Must(check.protection(ctx, datadir.Dir(t.TempDir())))
	if got, want := strings.Join(check.lines, "\n"), "ignored any .htaccess, and stay public: club, www;"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
