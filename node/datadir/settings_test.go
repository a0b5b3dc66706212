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
		"hostname = 'a'\n[listen] # ports\r\nsmtp = ':26'",
		"hostname = 'a'\n",
		"hostname = 'a'\nlisten = 'smtp=:26'\n",
		"hostname = 'a'\nlisten.smtp = ':26'\n",
		"hostname = 'a'\n[listen]\nsql = ':1'\n",
		"hostname = 'a'\n[listen]\nsql = ':5432'\n",
		"hostname = 'a'\nlisten = {sql = ':1'}",
		"hostname = 'a'\n[listen]",
	} {
		file = "# mine\n" + file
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
			!strings.Contains(string(text), "# mine") {
			t.Errorf("%q became %q: %v", file, text, err)
		}
	}
}

func TestSaveListenerFollowsALinkAndRefusesToGuess(t *testing.T) {
	dir := Dir(t.TempDir())
	target := dir.Path("managed.toml")
	const file = "[listen]\n'sql' = ':1'\n"
	if err := cmp.Or(WriteFile(target, []byte(file)), os.Symlink(target, dir.SettingsFile())); err != nil {
		t.Fatal(err)
	}
	if _, err := dir.SaveListener("sql", ":5432"); err == nil {
		t.Error("a quoted key was overlooked")
	}
	_, err := dir.SaveListener("cluster", ":7000")
	if text, _ := os.ReadFile(target); string(text) != "[listen]\ncluster = \":7000\"\n'sql' = ':1'\n" {
		t.Errorf("%q, %v", text, err)
	}
}
