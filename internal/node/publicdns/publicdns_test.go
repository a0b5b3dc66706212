package publicdns

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	wire "github.com/miekg/dns"

	"trivet/dns"
	"trivet/internal/testkit/freeport"
)

// serve answers each question for an address with the same one, and returns its own IP:PORT.
func serve(t *testing.T, answer string) string {
	conn, err := net.ListenPacket("udp", freeport.Addr(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })

	go wire.ActivateAndServe(nil, conn, wire.HandlerFunc(func(w wire.ResponseWriter, query *wire.Msg) {
		if record, err := wire.NewRR(query.Question[0].Name + " 0 A " + answer); err == nil && answer != "" {
			reply := new(wire.Msg).SetReply(query)
			reply.Answer = []wire.RR{record}
			w.WriteMsg(reply)
		}
	}))
	return conn.LocalAddr().String()
}

func TestWhoseAnswerCounts(t *testing.T) {
	const (
		own, listed, other   = "mx1.example.org", "Printer.example.org.", "example.net"
		public, local, loops = "203.0.113.1", "192.0.2.1", "127.0.1.1"
		stub, notStub        = "127.0.0.53", "127.0.0.11"
		silent, unknown      = "", "unchecked"
	)
	for name, test := range map[string]struct{ server, system, upstream, ask, want string }{
		"the stub is passed by":                {stub, local, public, own, public},
		"a name in the hosts file":             {stub, local, silent, listed, unknown},
		"a name of others":                     {stub, local, silent, other, local},
		"loopback from upstream":               {stub, local, loops, own, unknown},
		"no stub":                              {notStub, local, public, own, local},
		"the hosts file of a container's host": {notStub, loops, public, own, unknown},
		"loopback for others, as in SPF":       {notStub, loops, public, other, loops},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			write := func(text string) string {
				file := filepath.Join(t.TempDir(), "file")
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				return file
			}
			host, port, _ := net.SplitHostPort(serve(t, test.upstream))
			r := &Resolver{
				system: dns.New(dns.Config{Servers: []string{serve(t, test.system)}}),
				names:  func() []string { return []string{own} },
				check:  func() error { return nil },
				machine: &machine{resolvConf: write("nameserver " + test.server), upstream: write("nameserver " + host), port: port,
					hosts: write("# 192.0.2.9 example.net\n192.0.2.1\tprinter printer.example.org # example.net\n")},
			}

			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second) // less than a silent server takes
			defer cancel()
			found, err := r.LookupNetIP(ctx, "ip4", test.ask)

			got := fmt.Sprint(found, err)
			if errors.Is(err, ErrUnchecked) {
				got = unknown
			} else if len(found) == 1 {
				got = found[0].String()
			}
			if got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}
		})
	}
}
