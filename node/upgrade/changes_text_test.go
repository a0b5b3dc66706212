package upgrade

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"trivet/node/datadir"
)

func TestCertificateWithoutMarkIsNamed(t *testing.T) {
	dir := datadir.Dir(t.TempDir())
	wide := func(s string) string { return strings.Join(strings.Split(s, ""), "\x00") + "\x00" }
	for path, content := range map[string]string{
		dir.SettingsFile(): "\xff\xfe" + wide(fmt.Sprintf("tls-cert = %q\ntls-key = %q\n", dir.Path("cert"), dir.Path("key"))),
		dir.Path("cert"):   wide("-----BEGIN "),
		dir.Path("key"):    "\xff\xfe" + wide("-----BEGIN "),
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	var check trial
	check.ownCertificate(dir)
	if len(check.lines) != 1 || !strings.HasPrefix(check.lines[0], dir.Path("cert")+" is UTF-16") {
		t.Errorf("got %q, want a line about the certificate alone", check.lines)
	}
}
