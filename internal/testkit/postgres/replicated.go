package postgres

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"trivet/internal/testkit/await"
)

// StartReplicated runs a primary that listens at a loopback address, and two standbys that reach it at the
// address distant. A commit waits for the fsyncs of the primary and of one standby. It returns the primary's
// URLs with both addresses.
func StartReplicated(t testing.TB, address, distant string) (near, far string) {
	t.Helper()
	in := install(t)
	rules := "local all all trust\nhost all,replication all samehost scram-sha-256\n"
	if err := os.WriteFile(filepath.Join(in.dir, "data/pg_hba.conf"), []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}

	host, port, _ := net.SplitHostPort(address) // the server does not start if it is invalid
	socket := in.serve("data", port, "-h", host, "--synchronous_standby_names=ANY 1 (*)")
	query := func(sql string) string { return in.run("psql", "-XAt", "-c", sql, socket) }

	password := rand.Text()
	query("SET synchronous_commit = local; ALTER ROLE ann PASSWORD '" + password + "'")
	const url = "postgres://ann:%s@%s/postgres?sslmode=disable"
	near = fmt.Sprintf(url, password, address)
	far = fmt.Sprintf(url, password, distant)

	for _, standby := range []string{"1", "2"} {
		in.run("pg_basebackup", "-D", standby, "-d", far, "-c", "fast", "-N", "-R")
		in.serve(standby, standby, "-h", "")
	}
	await.True(t, "both standbys are synchronous", func() bool {
		return query("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'") == "2\n"
	})
	return near, far
}
