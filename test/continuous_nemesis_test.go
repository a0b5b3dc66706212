package test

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
)

// runAgainst runs a command with the credentials of an S3 server.
func (n *node) runAgainst(s3 *s3test.Server, line string) {
	n.t.Helper()
	cmd := n.exec(n.t.Context(), append(strings.Fields(line), "--data", n.data)...)
	cmd.Env = append(os.Environ(), s3.Env()...)
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("%s: %v: %s", line, err, out)
	}
}

// reach makes an S3 server available at its usual address inside the node's network namespace.
func (n *node) reach(s3 *s3test.Server) {
	if n.netns == "" {
		return
	}
	target := &url.URL{Scheme: "http", Host: strings.TrimPrefix(s3.URL, "http://")}
	l, err := inNamespace(n.netns, func() (net.Listener, error) { return net.Listen("tcp", target.Host) })
	peopleNode{n}.must(err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	server := &http.Server{Handler: proxy}
	go server.Serve(l)
	n.t.Cleanup(func() { server.Close() })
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
		long = nemesisTime(t)
	}
	s3, where := s3test.Start(t), "s3://"+s3test.Bucket
	c, clocks := newTormented(t, long)
	for _, n := range c.nodes {
		n.reach(s3)
	}
	c.nodes[0].runAgainst(s3, "backup schedule --continuous "+where)
	peopleNode{c.leader()}.until("backup schedule", `"from"`)
	s3.Inject(unreliable())

	stop := c.deliverMeanwhile("dee")
	defer stop()
	did := c.torment(long, clocks)
	reported := peopleNode{c.leader()}.restorableUntil()
	destroyed := time.Now()
	n := c.replace()
	n.runAgainst(s3, "restore "+where+" --listen "+n.listenFlag())
	n.start()
	t.Cleanup(n.stop)
	n.verify()

	missing := stop()
	_, inbox := n.readInbox("dee")
	for _, m := range inbox {
		delete(missing, m.sum)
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
func (c *cluster) deliverMeanwhile(account string) (stop func() map[[sha256.Size]byte]time.Time) {
	var mu sync.Mutex
	var senders sync.WaitGroup
	var stopped atomic.Bool
	acknowledged := map[[sha256.Size]byte]time.Time{}
	for _, n := range c.nodes {
		senders.Go(func() {
			for ; !stopped.Load(); time.Sleep(100 * time.Millisecond) {
				s, err := dialSMTP(n.at("smtp"))
				if err != nil {
					continue
				}
				if m := newMail(nextSeed.Add(1), 3000, account+"@"+domain); s.send(m) == nil {
					mu.Lock()
					acknowledged[sha256.Sum256(m.raw)] = time.Now()
					mu.Unlock()
				}
				s.close()
			}
		})
	}
	return func() map[[sha256.Size]byte]time.Time {
		stopped.Store(true)
		senders.Wait()
		return acknowledged
	}
}
