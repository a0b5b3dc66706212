package postgres

import (
	"crypto/rand"
	"net"
	"os"
	"path/filepath"
	"testing"

	"trivet/internal/testkit/freeport"
)

// StartDurable runs a server that listens on loopback and fsyncs each commit, as Trivet does, and returns
// the server's URL. Otherwise it is like Start.
func StartDurable(t testing.TB) string {
	t.Helper()
	address := freeport.Addr(t)
	_, password := install(t).serveTCP(address)
	return connectionURL(address, password)
}

// serveTCP runs a server that also listens at address, where it asks for a password. It returns the
// connection string of its socket, and the password.
func (in installation) serveTCP(address string, flags ...string) (socket, password string) {
	rules := "local all all trust\nhost all,replication all samehost scram-sha-256\n"
	if err := os.WriteFile(filepath.Join(in.dir, "data/pg_hba.conf"), []byte(rules), 0o600); err != nil {
		in.t.Fatal(err)
	}

	host, port, _ := net.SplitHostPort(address) // the server does not start if it is invalid
	socket = in.serve("data", port, append(flags, "-h", host)...)

	// A local commit does not wait for StartReplicated's standbys, which start later.
	password = rand.Text()
	in.query(socket, "SET synchronous_commit = local; ALTER ROLE ann PASSWORD '"+password+"'")
	return socket, password
}

func (in installation) query(socket, sql string) string {
	return in.run("psql", "-XAt", "-c", sql, socket)
}

func connectionURL(address, password string) string {
	return "postgres://ann:" + password + "@" + address + "/postgres?sslmode=disable"
}
