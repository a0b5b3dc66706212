package node

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"testing"

	"trivet/auth"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/replica"
	"trivet/storage"
)

// startNode sets a folder up and serves it in this process until stop is called or the test ends.
func startNode(t *testing.T, change ...func(*config.Settings)) (n *Node, stop func()) {
	t.Helper()
	return serveNode(t, setUpNode(t, change...))
}

// setUpNode prepares a data directory with example.org and its administrator.
func setUpNode(t *testing.T, change ...func(*config.Settings)) Options {
	t.Helper()
	s := config.Default()
	s.Node, s.Resolver = "one", "off"

	s.Listen = config.ListenMap{
		config.ListenSMTP: "127.0.0.1:0",
		config.ListenIMAP: "127.0.0.1:0",
		config.ListenHTTP: "127.0.0.1:0",
	}

	for _, f := range change {
		f(&s)
	}

	dir := datadir.Dir(t.TempDir())
	verifier, err := auth.NewVerifier("correct horse")
	if err != nil {
		t.Fatal(err)
	}

	admin := storage.NewAccount{Address: "admin@example.org", Admin: true, Verifier: verifier}
	if err := SetUp(t.Context(), dir, FirstAdmin{NewAccount: admin}, "example.org", "", s); err != nil {
		t.Fatal(err)
	}
	return Options{Dir: dir, Settings: s, Log: slog.New(slog.DiscardHandler)}
}

func serveNode(t *testing.T, o Options) (n *Node, stop func()) {
	t.Helper()
	n, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	ready, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		if err := n.Serve(ctx, func() { close(ready) }); err != nil {
			t.Errorf("serve = %v", err)
		}
	}()

	stop = func() {
		cancel()
		<-ended
	}

	t.Cleanup(func() {
		stop()
		if err := n.Close(); err != nil {
			t.Errorf("close = %v", err)
		}
	})

	select {
	case <-ready:
	case <-ended:
		t.FailNow()
	}
	return n, stop
}

func readyz(t *testing.T, n *Node) int {
	t.Helper()
	response, err := http.Get("http://" + n.Listeners[config.ListenHTTP].Addr().String() +
		"/readyz")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()

	_, _ = io.Copy(io.Discard, response.Body)
	return response.StatusCode
}

func TestNodeStopsServing(t *testing.T) {
	n, stop := startNode(t)
	if status := readyz(t, n); status != http.StatusOK {
		t.Errorf("readyz: %d, want %v", status, http.StatusOK)
	}

	addresses := n.Listeners.Addresses()
	stop()
	for name, address := range addresses {
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			t.Errorf("%s still listens", name)
		}
	}

	if _, err := os.Stat(n.Dir.Socket()); err == nil {
		t.Error("the control socket is still there")
	}
}

// A node whose disk fails reports the fault, refuses changes, serves reads, and recovers by itself.
func TestNodeWithAFault(t *testing.T) {
	need.FullRun(t)
	o := setUpNode(t)
	t.Setenv(replica.FailpointVariable, "storage.mail.commit.before=eio@5-12")

	n, _ := serveNode(t, o)
	made := 0
	var err error
	await.True(t, "a change fails", func() bool {
		_, err = n.Store.CreateDomain(t.Context(), fmt.Sprintf("d%d.example", made))
		made++
		return err != nil
	})

	if kind := storage.KindOf(err); kind != storage.KindUnknown && kind != storage.KindUnavailable {
		t.Errorf("the change that met the fault: %v", err)
	}

	await.True(t, "it is not ready", func() bool { return readyz(t, n) == http.StatusServiceUnavailable })
	if status, err := n.cluster.Status(t.Context(), control.Nothing{}); err != nil ||
		status.Ready || status.Problem == "" {
		t.Errorf("status %+v, %v, want not ready, with a problem", status, err)
	}
	if err := n.Healthy(t.Context()); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("healthy: %v, want kind %v", err, storage.KindUnavailable)
	}
	if _, err := n.Store.Accounts(t.Context()); err != nil {
		t.Errorf("reading: %v", err)
	}

	await.True(t, "it is ready again", func() bool { return readyz(t, n) == http.StatusOK })
	if _, err := n.Store.CreateDomain(t.Context(), "after.example"); err != nil {
		t.Errorf("after the fault: %v", err)
	}
}

// The operators' addresses of a new domain go to the administrator.
func TestAddDomainGivesOperators(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)
	for range 2 { // the second time it exists, and nothing is there twice
		err := control.NewClient(n.Dir).Ask(t.Context(), "domain.add",
			control.Named{Name: "example.net"}, &control.Nothing{})
		if err != nil && storage.KindOf(err) != storage.KindExists {
			t.Fatal(err)
		}
	}

	for _, local := range []string{"postmaster", "abuse"} {
		r, err := n.Store.Resolve(t.Context(), local+"@example.net")
		if err != nil || len(r.Accounts) != 1 || r.Accounts[0].Address != "admin@example.org" {
			t.Errorf("%s: %+v, %v, want only admin@example.org", local, r, err)
		}
	}
}
