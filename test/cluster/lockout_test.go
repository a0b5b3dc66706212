package cluster

import (
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/test/internal/harness"
)

func TestLockoutIsSeenAndLiftedOnAnotherNode(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 2, harness.ClusterOptions{Flags: []string{"--login-throttle=on", "--login-failures=1"}}, "ann")
	there, here := harness.Office{Node: c.Nodes[0]}, harness.Office{Node: c.Nodes[1]}

	// Each failure doubles the lock-out, so one lasts long enough on any machine.
	here.Wait("a lock-out that is listed and lifted", func() bool {
		there.IMAP("ann@"+domain, auth.NewPassword())

		began := time.Now()
		listed := here.Run("ban list --lockouts")
		if !strings.Contains(listed, "failed logins as ann@"+domain) {
			return false
		}

		// A removal that comes too late fails, and resets the doubling.
		expires, err := time.Parse(time.RFC3339, here.Value(listed, "expires"))
		here.Must(err)
		if time.Until(expires) < 3*time.Since(began) {
			return false
		}

		here.Run("ban list", "!127.0.0.1")
		_, err = here.Try("", "ban", "remove", "127.0.0.1")
		return err == nil
	})

	here.Run("ban list --lockouts", "!127.0.0.1")
	there.Has(there.IMAP("ann@"+domain, password), " OK ")
}
