package sites

import (
	"errors"
	"net"
	"net/url"
	"os"
	"testing"

	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/node/nodetest"
)

func TestWhoReachesUnixSockets(t *testing.T) {
	s := upstreams{Replica: nodetest.Replica(t)}
	t.Chdir(t.TempDir()) // the path of a socket must be short
	own, ownErr := control.Listen(s.Dir)
	program, err := net.Listen("unix", "program")
	if err := errors.Join(err, ownErr, os.Symlink(s.Dir.Socket(), "link")); err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	defer program.Close()
	conn, err := s.dialTrusted(t.Context(), "unix", "program")
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if _, err := s.dialTrusted(t.Context(), "unix", "link"); err != errItself {
		t.Errorf("a link to the control socket: %v", err)
	}
	if _, err := s.dialUntrusted(t.Context(), "unix", "program"); err != errSocket {
		t.Errorf("an owner's request: %v", err)
	}
	if err := s.checkUpstream(t.Context(), &url.URL{Scheme: "unix", Path: "program"}, false); err != errSocket {
		t.Errorf("an owner's rule: %v", err)
	}
}

func TestUpstreamUnderWildcardIsNotThisServer(t *testing.T) {
	s := New(nodetest.Replica(t), Parts{Cluster: new(cluster.Membership)})
	if err := s.Store.Sites.Create(t.Context(), "all", []string{"www.example.org", "*.example.org"}, ""); err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]bool{"WWW.example.org.": true, "nas.example.org": false} {
		if got := s.upstreams.hosted(t.Context(), host); got != want {
			t.Errorf("%s counts as this server: %v", host, got)
		}
	}
}
