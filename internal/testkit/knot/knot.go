// Package knot runs the name server Knot DNS on loopback, for tests. It is authoritative only, so it
// contacts no other server.
package knot

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
)

const secret = "c2VjcmV0IG9mIGEgdGVzdCwgMzIgYnl0ZXMgbG9uZy4="

// Key is the TSIG key that may update the zones, as ALGORITHM:NAME:SECRET.
const Key = "hmac-sha256:trivet:" + secret

const configuration = `server:
  listen: %[1]s
  rundir: %[2]s
  udp-workers: 1
  tcp-workers: 1
  background-workers: 1
database:
  storage: %[2]s
log:
  - target: stderr
    any: warning
key:
  - id: trivet
    algorithm: hmac-sha256
    secret: ` + secret + `
acl:
  - id: update
    key: trivet
    action: update
template:
  - id: default
    storage: %[2]s
    acl: update
    journal-content: none
zone:
`

// Server is a running name server.
type Server struct {
	Address string // IP:PORT
	t       *testing.T
}

// Start serves zones until the test ends. Each has an SOA record, an NS record that names ns.ZONE,
// and the given lines of a zone file.
func Start(t *testing.T, zones map[string][]string) *Server {
	t.Helper()
	return StartAt(t, freeport.Addr(t), zones)
}

// StartAt is like [Start] at a given IP:PORT, for a test that has its own network.
func StartAt(t *testing.T, address string, zones map[string][]string) *Server {
	t.Helper()
	program, dir := need.Program(t, "knotd"), t.TempDir()
	s := &Server{Address: address, t: t}
	text := fmt.Sprintf(configuration, strings.Replace(s.Address, ":", "@", 1), dir)
	for zone, lines := range zones {
		text += "  - domain: " + zone + "\n"
		s.write(filepath.Join(dir, zone+".zone"), "$TTL 600\n@ SOA ns admin 1 60 60 60 1\n@ NS ns\n"+
			"ns A 127.0.0.1\n"+strings.Join(lines, "\n")+"\n")
	}
	s.write(filepath.Join(dir, "knot.conf"), text)
	server := need.CommandContext(t.Context(), t, program, "-c", filepath.Join(dir, "knot.conf"))
	server.Stderr = t.Output()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test's context kills it
	for zone := range zones {
		await.True(t, "Knot to serve "+zone, func() bool {
			reply, err := s.ask(zone, dns.TypeSOA)
			return err == nil && len(reply.Answer) > 0
		})
	}
	return s
}

func (s *Server) write(path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *Server) ask(name string, qtype uint16) (*dns.Msg, error) {
	client := dns.Client{Net: "tcp", Timeout: time.Minute}
	reply, _, err := client.Exchange(new(dns.Msg).SetQuestion(name+".", qtype), s.Address)
	return reply, err
}

// Values returns the sorted data of a name's records of one type. Texts have no quotes.
func (s *Server) Values(name, kind string) []string {
	s.t.Helper()
	reply, err := s.ask(name, dns.StringToType[kind])
	if err != nil {
		s.t.Fatal(err)
	}
	var values []string
	for _, rr := range reply.Answer {
		if txt, ok := rr.(*dns.TXT); ok {
			values = append(values, strings.Join(txt.Txt, ""))
		} else if rr.Header().Rrtype == dns.StringToType[kind] {
			values = append(values, strings.TrimPrefix(rr.String(), rr.Header().String()))
		}
	}
	slices.Sort(values)
	return values
}

// Want fails the test unless a name has exactly these values of a type, in sorted order.
func (s *Server) Want(name, kind string, values ...string) {
	s.t.Helper()
	if got := s.Values(name, kind); !slices.Equal(got, values) {
		s.t.Errorf("%s %s: got %q, want %q", kind, name, got, values)
	}
}
