package clock

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestWrongClock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "offset")
	t.Setenv(clockVariable, path)
	synctest.Test(t, func(t *testing.T) {
		now := New()
		if off := time.Until(now()); off != 0 {
			t.Errorf("without a file it is wrong by %v", off)
		}
		for _, want := range []time.Duration{-3 * time.Hour, 5 * time.Hour} {
			if err := os.WriteFile(path, []byte(want.String()+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			if off := time.Until(now()); off != want {
				t.Errorf("it is wrong by %v, not by %v", off, want)
			}
		}
	})
}
