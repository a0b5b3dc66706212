package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"trivet/auth"
	"trivet/node/config"
	"trivet/node/control"
)

// service pairs a listener with the server that handles it.
type service struct {
	name     string
	listener net.Listener
	serve    func(net.Listener) error
	shutdown func(context.Context) error
}

// Serve serves the listeners until ctx ends or a listener fails, and then closes them. It calls
// onReady once the node is ready, or waits for other nodes.
func (n *Node) Serve(ctx context.Context, onReady func()) error {
	group := &serviceGroup{log: n.Log, failed: make(chan error, len(config.ListenNames)+2)}
	defer group.stop(time.Duration(n.Settings.ShutdownTimeout))

	if err := n.serveControl(group); err != nil {
		n.ToServe().Close()
		return err
	}

	onReady = sync.OnceFunc(onReady)
	if !n.LacksState() && !n.holdBack(ctx, onReady) {
		n.transferLeadership(context.WithoutCancel(ctx))
		n.ToServe().Close()
		return nil
	}
	return n.serveClients(ctx, group, onReady)
}

// serveControl starts the control socket.
func (n *Node) serveControl(group *serviceGroup) error {
	if err := n.certs.Load(); err != nil {
		return err
	}

	socket, err := control.Listen(n.Dir)
	if err != nil {
		return err
	}

	n.sqlConns = newConnQueue(&net.UnixAddr{Name: "control", Net: "unix"})
	server := &http.Server{Handler: n.afterHold(n.controlRoutes()), ReadHeaderTimeout: control.Timeout}
	group.start([]service{{"control", socket, server.Serve, server.Shutdown}})
	return nil
}

// serveClients runs the servers and the jobs until ctx ends or a listener fails.
func (n *Node) serveClients(ctx context.Context, group *serviceGroup, onReady func()) error {
	open, ports := n.clientPorts()
	early, err := n.webServices(open)
	if err != nil {
		open.Close()
		return err
	}

	n.guard = auth.NewGuard(n.Store, n.guardConfig())
	close(n.hold.ended)

	var delayed []service
	if n.resumed && !n.LacksState() { // delay HTTP so that waiting clients get no 503
		early, delayed = nil, early
	}
	group.start(early)

	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()

	earlyJobs, lateJobs := n.backgroundJobs()
	n.jobsStarted.Store(true)
	group.wait.Go(func() { n.Work(background, earlyJobs...) })

	n.cluster.Gather(ctx)
	n.waitForMail(ctx)

	if ctx.Err() == nil {
		// Publish this node's details before it reports that it is ready.
		n.cluster.SettleOnce(ctx)
	}

	late, err := n.mailServices(open)
	if err != nil {
		n.Log.Error("cannot start the mail services", "error", err)
		group.failed <- err
	}

	group.start(delayed)
	group.start(late)
	group.wait.Go(func() { n.Work(background, lateJobs...) })

	if ctx.Err() == nil && err == nil {
		n.Log.Info("ready", "node", n.ID(), "listen", n.Listening().Addresses())
		onReady()
	}

	select {
	case <-ctx.Done():
		n.Log.Info("stopping")
		group.stopping.Store(true)
		n.divertClients(background)
		n.handOver(background, ports)
	case err = <-group.failed:
		n.failed = true
	}

	return err
}

// waitForMail waits until the node is ready, but at most readyTimeout, because reads need no
// majority. A node that has just joined or has a damaged state has nothing to read, so it waits
// without limit until it has caught up.
func (n *Node) waitForMail(ctx context.Context) {
	if n.LacksState() {
		n.Log.Info("fetching the state from other nodes; mail services start afterwards")
		if n.WaitReady(ctx) != nil || !n.awaitMinLevel(ctx) {
			return
		}
	}

	limited, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()

	if err := n.WaitReady(limited); err != nil && ctx.Err() == nil {
		n.Log.Warn("serving before the node is ready", "error", errors.Join(err, n.cluster.CheckAddress(ctx)))
	}
}

// serviceGroup tracks the running services.
// Only Serve calls its methods. Each service has a goroutine, which reports through failed.
type serviceGroup struct {
	log      *slog.Logger
	services []service
	failed   chan error     // the first error of each service
	stopping atomic.Bool    // the errors of services are now expected, and ignored
	wait     sync.WaitGroup // for the services and the background jobs
}

func (g *serviceGroup) start(services []service) {
	g.services = append(g.services, services...)
	for _, s := range services {
		g.wait.Go(func() {
			if err := s.serve(s.listener); err != nil && !g.stopping.Load() {
				g.failed <- fmt.Errorf("serve %s: %w", s.name, err)
			}
		})
	}
}

// stop shuts all services down in parallel and closes the sessions that remain after timeout.
func (g *serviceGroup) stop(timeout time.Duration) {
	g.stopping.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	var all sync.WaitGroup
	for _, s := range g.services {
		all.Go(func() {
			if err := s.shutdown(ctx); err != nil {
				g.log.Warn("sessions were cut off", "listener", s.name, "error", err)
			}
			s.listener.Close()
		})
	}

	all.Wait()
	g.wait.Wait()
}

// readyTimeout is how long the mail listeners wait for the Raft log before they serve anyway,
// because reads need no majority.
const readyTimeout = 5 * time.Second
