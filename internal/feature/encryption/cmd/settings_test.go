package cmd

import (
	"errors"
	"os"
	"strings"
	"testing"

	"trivet/internal/feature/encryption"
	"trivet/node/datadir"
)

func TestWithSource(t *testing.T) {
	const rest = "# mine\r\nhostname = 'mx.example'\r\n[listen]\r\nsmtp = ':25'\r\n"
	for _, before := range []string{"", "\ufeff", "encryption-key-file = '/old'\r\n", ` "encryption-key-command"="old" # why` + "\n"} {
		for _, source := range []encryption.Source{{}, {File: `/a "b"`}, {Command: "echo 'a'\necho b"}} {
			dir := datadir.Dir(t.TempDir())
			err := errors.Join(os.WriteFile(dir.SettingsFile(), []byte(before+rest), 0o600), saveSource(dir, source))
			got, _ := os.ReadFile(dir.SettingsFile()) // checked below
			if err != nil || !strings.HasSuffix(string(got), rest) || strings.Contains(string(got), "old") {
				t.Errorf("%q with %+v: %q, %v", before, source, got, err)
			}
		}
	}
	if got, err := withSource([]byte("encryption-key-command = '''\nold\n'''\n"), encryption.Source{}); err == nil {
		t.Errorf("a value of several lines became %q", got)
	}
}
