package sendmail

import (
	"testing"
	"testing/synctest"
	"time"

	"trivet/internal/testkit/need"
)

func TestOnlyCronWaitsLong(t *testing.T) {
	need.Linux(t)
	dir := t.TempDir()
	for name, want := range map[string]time.Duration{"CronDaemon": 15 * time.Minute, "Anacron": 15 * time.Minute, "": 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			result := SendPatiently(t.Context(), dir, Envelope{Name: name}, nil)
			if waited := time.Since(began).Round(time.Second); result.Status != exitTemporary || waited != want {
				t.Errorf("-F %q: got status %d after %v, want %d after %v", name, result.Status, waited, exitTemporary, want)
			}
		})
	}
}
