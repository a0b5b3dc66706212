package encryption

import (
	"slices"
	"testing"
)

func TestKeyCommandWithoutAShell(t *testing.T) {
	for command, want := range map[string][]string{
		"/opt/vault  read -field=key mail": {"/opt/vault", "read", "-field=key", "mail"},
		"cat key | base64":                 nil,
		"cat 'my key'":                     nil,
		"echo $KEY":                        nil,
		" ":                                nil,
	} {
		got, err := commandWords(t.TempDir()+"/sh", command)
		if !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("%q: got %q, %v; want %q", command, got, err, want)
		}
	}
}
