package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"time"

	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/storage"
)

// Below engine.MinLevel, a node votes and applies the log, and serves nobody. It does not exit, because its
// former release cannot open the migrated files, and the cluster needs its vote to raise the level.

// hold tells requests on the control socket whether they must wait. Serve closes its channels.
type hold struct {
	lasts chan struct{} // closed if the raise has not come within readyTimeout
	ended chan struct{} // closed once the servers exist
}

func newHold() hold { return hold{lasts: make(chan struct{}), ended: make(chan struct{})} }

// holdBack returns true once the node may serve, and false if ctx ends first. Clients wait for up to readyTimeout,
// which is enough for the usual upgrade. After that they are turned away, so that they try another node, and onReady
// is called, so that whoever starts the nodes in turn gets to the next one.
func (n *Node) holdBack(ctx context.Context, onReady func()) bool {
	limited, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()

	if n.cluster.AwaitMinLevel(limited) {
		return true
	}

	close(n.hold.lasts)
	if ctx.Err() != nil {
		return false
	}

	for name, l := range n.Listeners {
		if name != config.ListenCluster {
			defer n.turnAway(name, l)()
		}
	}

	onReady()
	return n.awaitMinLevel(ctx)
}

// problemRepeat is how often a node repeats in its log why it does not serve.
const problemRepeat = time.Minute

// awaitMinLevel is [cluster.Membership.AwaitMinLevel], and logs what it waits for.
func (n *Node) awaitMinLevel(ctx context.Context) bool {
	var logged string
	var loggedAt time.Time

	for {
		problem := n.cluster.MinLevelProblem(ctx)
		if problem != nil && (problem.Error() != logged || time.Since(loggedAt) >= problemRepeat) {
			logged, loggedAt = problem.Error(), time.Now()
			n.Log.Error("not serving", "error", problem)
		}

		limited, cancel := context.WithTimeout(ctx, readyTimeout)
		reached := n.cluster.AwaitMinLevel(limited)
		cancel()

		if reached || ctx.Err() != nil {
			return reached
		}
	}
}

// turnAway closes the connections to a listener until stop is called, which leaves the listener open. HTTP gets an
// answer, because a supervisor would restart a node whose /healthz fails.
func (n *Node) turnAway(name string, original net.Listener) (stop func()) {
	l, err := duplicate(original)
	if err != nil {
		n.Log.Warn("clients of this listener must wait", "listener", name, "error", err)
		return func() {}
	}

	if name == config.ListenHTTPS {
		l = tls.NewListener(l, n.certs.Keyring.Server("http/1.1"))
	}
	if name == config.ListenHTTP || name == config.ListenHTTPS {
		server := &http.Server{Handler: http.HandlerFunc(answerHeld), ReadTimeout: readyTimeout, WriteTimeout: readyTimeout,
			MaxHeaderBytes: heldHeaderBytes, ErrorLog: slog.NewLogLogger(n.Log.Handler(), slog.LevelDebug)}
		server.SetKeepAlivesEnabled(false)
		go server.Serve(l)
		return func() { server.Close(); l.Close() }
	}

	go closeAll(l)
	return func() { l.Close() }
}

// heldHeaderBytes bounds what a stranger's request costs.
const heldHeaderBytes = 16 << 10

const heldText = "the node waits for the upgrade of its cluster; see 'trivet cluster status'"

func answerHeld(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/healthz" {
		fmt.Fprintln(w, "ok")
		return
	}
	http.Error(w, heldText, http.StatusServiceUnavailable)
}

// duplicate returns a second listener on the socket of l, which can be closed by itself.
func duplicate(l net.Listener) (net.Listener, error) {
	file, err := l.(*net.TCPListener).File()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return net.FileListener(file)
}

func closeAll(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		conn.Close()
	}
}

// repairPaths are the requests of the control socket that help a cluster to reach the level.
var repairPaths = []string{"/cluster.remove", "/cluster.skip", "/cluster.trust", "/verify"}

// afterHold makes the requests of the control socket wait for the servers, or refuses them if the hold lasts.
// Repairs and backups pass at once: what they write means the same at every level.
func (n *Node) afterHold(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if control.SuitsAnyLevel(r.URL.Path) || slices.Contains(repairPaths, r.URL.Path) {
			next.ServeHTTP(w, r.WithContext(replica.AtAnyLevel(r.Context())))
			return
		}

		if err := n.awaitHold(r.Context()); err != nil {
			control.Respond(w, nil, &storage.Error{Kind: storage.KindUnavailable, Err: err})
			return
		}
		next.ServeHTTP(w, r)
	})
}

// awaitHold waits for the end of the hold, unless that lasts. It then returns the reason.
func (n *Node) awaitHold(ctx context.Context) error {
	lasts := n.hold.lasts
	for {
		select {
		case <-n.hold.ended:
			if n.HasOldState() { // fetched in place of a damaged one
				return n.cluster.MinLevelProblem(ctx)
			}
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-lasts:
			if err := n.cluster.MinLevelProblem(ctx); err != nil {
				return err
			}
			lasts = nil
		}
	}
}

// fromMinLevel refuses another node's request, such as forwarded SQL, while the state is below [engine.MinLevel].
func (n *Node) fromMinLevel(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.HasOldState() {
			http.Error(w, heldText, http.StatusServiceUnavailable)
			return
		}
		next.ServeHTTP(w, r)
	})
}
