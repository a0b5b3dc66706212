package part

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOtherProgram(t *testing.T) {
	for _, test := range []struct {
		target, content string
		other           bool
	}{
		{"trivet", "\x7fELF", false},
		{"wrapper", "#!/bin/sh\nexec trivet sendmail --data /srv/mail \"$@\"\n", false},
		{"wrapper", "#!/bin/sh\nexec msmtp \"$@\"\n", true},
		{"exim4", "\x7fELF", true},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "sendmail")
		if got := otherProgram(path); got != "" {
			t.Errorf("without a link: got %q, want none", got)
		}

		err := errors.Join(os.WriteFile(filepath.Join(dir, test.target), []byte(test.content), 0o700), os.Symlink(test.target, path))
		if err != nil {
			t.Fatal(err)
		}
		if got := otherProgram(path); (got != "") != test.other {
			t.Errorf("%s with %q: got %q, want another program: %v", test.target, test.content, got, test.other)
		}
	}
}
