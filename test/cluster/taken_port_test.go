package cluster

import (
	"net"
	"testing"

	"trivet/test/internal/harness"
)

func TestAnotherMailServerIsNamed(t *testing.T) {
	t.Parallel()
	harness.Enclave(t, 0, func(*harness.Network) {
		n := harness.Office{Node: &harness.Node{T: t, Data: t.TempDir()}}
		other, err := net.Listen("tcp", "127.0.0.1:25")
		n.Must(err)

		named := []string{"the program cluster.test listens on port 25 (127.0.0.1), which the node needs for smtp; stop", "!port 587"}
		n.Has(textOf(n, "setup admin@"+domain), append(named, "is set up")...)
		n.Has(textOf(n, "doctor"), named...)
		n.Has(textOf(n, "serve --resolver off"), "stop or remove the other mail server", "!choose another")

		n.Must(other.Close())
		n.Has(textOf(n, "doctor"), "no node runs", "!port 25")
	})
}
