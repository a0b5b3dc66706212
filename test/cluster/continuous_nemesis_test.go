package cluster

import (
	"crypto/sha256"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/s3test"
	"trivet/test/internal/harness"
)

// reach makes an S3 server available at its usual address inside the node's network namespace.
func reach(n *harness.Node, s3 *s3test.Server) {
	if n.Netns == "" {
		return
	}
	target := &url.URL{Scheme: "http", Host: strings.TrimPrefix(s3.URL, "http://")}
	l, err := harness.InNamespace(n.Netns, func() (net.Listener, error) { return net.Listen("tcp", target.Host) })
	harness.Office{Node: n}.Must(err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	server := &http.Server{Handler: proxy}
	go server.Serve(l)
	n.T.Cleanup(func() { server.Close() })
}

// unreliable fails every fourth request: it refuses it, breaks the response off, or lets an upload of
// the log hang.
func unreliable() s3test.Fault {
	var turn atomic.Int64
	return s3test.Every(4, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		switch kind := turn.Add(1) % 3; {
		case kind == 0 && r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/log/"):
			s3test.Hang(w, r, server)
		case kind == 1:
			s3test.Cut(w, r, server)
		default:
			s3test.Down(w, r, server)
		}
	})
}

// TestNemesisDestroysAllNodes restores from a faulty S3 after the nemesis has ended by destroying
// every node amid deliveries. The restore has all mail up to the second that the leader had reported.
// With TRIVET_NEMESIS, which runs it alone on the machine, it must also lack at most five seconds.
func TestNemesisDestroysAllNodes(t *testing.T) {
	t.Parallel()
	long, alone := 8*time.Second, os.Getenv("TRIVET_NEMESIS") != ""
	if alone {
		long = harness.NemesisTime(t)
	}
	s3, where := s3test.Start(t), "s3://"+s3test.Bucket
	c, clocks := harness.NewTormented(t, long)
	for _, n := range c.Nodes {
		reach(n, s3)
	}
	c.Nodes[0].RunAgainst(s3, "backup schedule --plain --continuous "+where)
	harness.Office{Node: c.Leader()}.Until("backup schedule", `"from"`)
	s3.Inject(unreliable())

	stop := deliverMeanwhile(c, "dee")
	defer stop()
	did := c.Torment(long, clocks)
	reported := harness.Office{Node: c.Leader()}.RestorableUntil()
	destroyed := time.Now()
	n := replace(c)
	n.RunAgainst(s3, "restore "+where+" --listen "+n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	n.Verify()

	missing := stop()
	_, inbox := n.ReadInbox("dee")
	for _, m := range inbox {
		delete(missing, m.Sum)
	}
	var lacks time.Duration
	for _, acknowledged := range missing {
		lacks = max(lacks, destroyed.Sub(acknowledged))
	}
	t.Logf("%v; restored %d messages, and lacks %d of the last %v", did, len(inbox), len(missing), lacks)
	if destroyed.Add(-lacks).Before(reported) || alone && (lacks > 5*time.Second || len(inbox) == 0) {
		t.Errorf("the restore lacks %v; the leader had reported %v", lacks, destroyed.Sub(reported))
	}
}

// deliverMeanwhile sends mail to every node until stop is called, which returns the time at which
// each message was acknowledged, by its hash.
func deliverMeanwhile(c *harness.Cluster, account string) (stop func() map[[sha256.Size]byte]time.Time) {
	var mu sync.Mutex
	var senders sync.WaitGroup
	var stopped atomic.Bool
	acknowledged := map[[sha256.Size]byte]time.Time{}
	for _, n := range c.Nodes {
		senders.Go(func() {
			for ; !stopped.Load(); time.Sleep(100 * time.Millisecond) {
				s, err := harness.DialSMTP(n.At("smtp"))
				if err != nil {
					continue
				}
				if m := harness.NewMail(harness.NextSeed.Add(1), 3000, account+"@"+domain); s.Send(m) == nil {
					mu.Lock()
					acknowledged[sha256.Sum256(m.Raw)] = time.Now()
					mu.Unlock()
				}
				s.Close()
			}
		})
	}
	return func() map[[sha256.Size]byte]time.Time {
		stopped.Store(true)
		senders.Wait()
		return acknowledged
	}
}
