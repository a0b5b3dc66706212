package nodetest

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"log/slog"
	"sync"
	"testing"
	"time"

	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

// Timeout limits each wait in a test.
const Timeout = 30 * time.Second

// Open opens the state of a new single node. It has no listeners and no resolver unless change adds
// them. Call [Start] next.
func Open(t *testing.T, change ...func(*config.Settings)) *replica.Replica {
	t.Helper()
	c := replica.Config{
		Dir:      datadir.Dir(t.TempDir()),
		Settings: config.Default(),
		Log:      slog.New(slog.DiscardHandler),
	}
	c.Settings.Node, c.Settings.Listen, c.Settings.Resolver = "one", nil, "off"
	for _, f := range change {
		f(&c.Settings)
	}
	must(t, raft.Bootstrap(replica.RaftConfig(c.Dir, c.Settings, c.Log, nil)))
	var err error
	c.Listeners, err = c.Settings.Listen.Open(false)
	must(t, err)
	r, err := replica.Open(c, nil)
	must(t, err)
	return r
}

// Start opens the log of r, waits until it leads, and closes both when the test ends.
func Start(t *testing.T, r *replica.Replica, network func(*raft.Config) error) {
	t.Helper()
	must(t, r.OpenLog(network))
	t.Cleanup(func() { must(t, r.Close()) })
	r.Attach(func(time.Duration, error) {})
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	defer cancel()
	must(t, r.WaitReady(ctx))
	must(t, r.Store.RaiseLevel(replica.AtAnyLevel(ctx), storage.Level))
}

// Replica returns a running single-node cluster that hosts example.org, with admin@example.org as
// its postmaster.
func Replica(t *testing.T, change ...func(*config.Settings)) *replica.Replica {
	t.Helper()
	r := Open(t, change...)
	Start(t, r, func(*raft.Config) error { return nil })
	AddDomain(t, r, "example.org")
	admin, err := r.Store.CreateAccount(t.Context(),
		storage.NewAccount{Address: "admin@example.org", Admin: true})
	must(t, err)
	_, err = r.Store.CreateAlias(t.Context(), "postmaster@example.org", []string{admin.Address})
	must(t, err)
	return r
}

var dkimKey = sync.OnceValues(func() (*rsa.PrivateKey, error) {
	return rsa.GenerateKey(rand.Reader, 2048)
})

// AddDomain creates a domain with an active DKIM key.
func AddDomain(t *testing.T, r *replica.Replica, name string) {
	t.Helper()
	key, err := dkimKey()
	must(t, err)
	_, err = r.Store.CreateDomain(t.Context(), name)
	must(t, err)
	must(t, r.Store.AddDKIMKey(t.Context(), name, "first", key, storage.DKIMActive))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
