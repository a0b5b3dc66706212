package sqlfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestScriptThatIsNotText(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dump.sql")
	for contents, want := range map[string]string{
		"--\r-- dump\rSELECT 1;\r":                "LF",
		"PGDMP\x01\x00":                           "pg_restore",
		"\x1f\x8b\x08":                            "gunzip",
		"\xff\xfe-\x00-\x00":                      "--encoding UTF8",
		"SET client_encoding = 'LATIN1'; -- \xf6": "--encoding UTF8",
	} {
		if err := os.WriteFile(path, []byte(contents), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readScript(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gave %v, want %s", contents, err, want)
		}
	}
}
