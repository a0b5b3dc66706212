package datadir

import (
	"cmp"
	"maps"
	"os"
	"strings"
	"testing"

	"trivet/node/config"
)

func TestSaveListenerChangesNothingElse(t *testing.T) {
	for _, file := range []string{
		"# mine\nhostname = 'a'\n[listen] # ports\r\nsmtp = ':26'",
		"hostname = 'a'\n",
		"hostname = 'a'\nlisten = 'smtp=:26'\n",
		"hostname = 'a'\nlisten.smtp = ':26'\n",
		"hostname = 'a'\n[listen]\nsql = ':1'\n",
		"# mine\nhostname = 'a'\n[listen]\nsql = ':5432'\n",
	} {
		dir := Dir(t.TempDir())
		want, got := config.Default(), config.Default()
		if err := cmp.Or(WriteFile(dir.SettingsFile(), []byte(file)), want.Read([]byte(file), "")); err != nil {
			t.Fatal(err)
		}
		want.Listen["sql"] = ":5432"
		_, err := dir.SaveListener("sql", ":5432")
		text, _ := os.ReadFile(dir.SettingsFile())
		if err := cmp.Or(err, got.Read(text, "")); err != nil || got.Hostname != "a" ||
			!maps.Equal(got.Listen, want.Listen) ||
			strings.Contains(file, "# mine") != strings.Contains(string(text), "# mine") {
			t.Errorf("%q became %q: %v", file, text, err)
		}
	}
}
