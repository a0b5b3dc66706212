package spamcmd

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/node/antispam"
)

// A file that is too large for a message is not taught, and not read to its end.
func TestTrainingFileLimit(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	for over := range int64(2) {
		path := filepath.Join(t.TempDir(), "message")
		if err := os.WriteFile(path, []byte("Subject: large\r\n\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(path, antispam.MaxTrainingFile+over); err != nil {
			t.Fatal(err)
		}
		l := &training{}
		if err := l.file(path); errors.Is(err, errTaughtSize) != (over > 0) ||
			len(l.Messages) != int(1-over) {
			t.Errorf("%d bytes: %d messages, %v", antispam.MaxTrainingFile+over,
				len(l.Messages), err)
		}
	}
}
