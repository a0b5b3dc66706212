package postgres

import (
	"testing"

	"trivet/internal/testkit/await"
)

// StartReplicated runs a primary that listens at a loopback address, and two standbys that reach it at the
// address distant. A commit waits for the fsyncs of the primary and of one standby. It returns the primary's
// URLs with both addresses.
func StartReplicated(t testing.TB, address, distant string) (near, far string) {
	t.Helper()
	in := install(t)
	socket, password := in.serveTCP(address, "--synchronous_standby_names=ANY 1 (*)")
	near = connectionURL(address, password)
	far = connectionURL(distant, password)

	for _, standby := range []string{"1", "2"} {
		in.run("pg_basebackup", "-D", standby, "-d", far, "-c", "fast", "-N", "-R")
		in.serve(standby, standby, "-h", "")
	}
	await.True(t, "both standbys are synchronous", func() bool {
		return in.query(socket, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'") == "2\n"
	})
	return near, far
}
