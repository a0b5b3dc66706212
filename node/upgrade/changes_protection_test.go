package upgrade

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"trivet/node/datadir"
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
