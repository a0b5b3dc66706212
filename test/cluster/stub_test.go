package cluster

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/knot"
	"trivet/test/internal/harness"
)

const (
	stubHost     = "mx1." + domain
	stubUpstream = "127.0.0.2"
	stubIPv6     = "2001:db8:1::10"
)

// stub is a mock of systemd-resolved in an enclave. It answers by itself about the names and addresses in
// /etc/hosts, invents a name for the machine's IPv6 address, and passes all else on to stubUpstream.
type stub struct {
	t     *testing.T
	hosts string      // the file that is mounted on /etc/hosts
	alone atomic.Bool // whether it fails all that it would pass on
}

func newStub(t *testing.T, hosts ...string) *stub {
	c := harness.NewClient(t, "mount")
	s := &stub{t: t, hosts: c.Write("hosts", "")}
	c.Run("mount", "--bind", s.hosts, "/etc/hosts")
	s.write("/etc/resolv.conf", "nameserver 127.0.0.53\n") // the enclave has mounted its own
	c.Run("mount", "--mkdir", "-t", "tmpfs", "none", "/run/systemd")
	c.Run("mkdir", "/run/systemd/resolve")
	s.setHosts(hosts...)
	s.revealUpstream(stubUpstream)

	conn, err := net.ListenPacket("udp", "127.0.0.53:53")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go dns.ActivateAndServe(nil, conn, s)
	return s
}

// setHosts writes lines of the form ADDRESS NAME.
func (s *stub) setHosts(lines ...string) { s.write(s.hosts, strings.Join(lines, "\n")+"\n") }

// revealUpstream sets the server that the stub names in its file. The stub itself goes on using stubUpstream.
func (s *stub) revealUpstream(server string) {
	s.write("/run/systemd/resolve/resolv.conf", "nameserver "+server+"\n")
}

// blockUpstream leaves only the stub a way to the DNS, as a firewall does that allows only DNS over TLS.
func (s *stub) blockUpstream() { s.revealUpstream("127.0.0.3") }

// loseUpstream leaves the stub only its own answers.
func (s *stub) loseUpstream() {
	s.blockUpstream()
	s.alone.Store(true)
}

func (s *stub) write(file, text string) {
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// ServeDNS implements [dns.Handler].
func (s *stub) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	hosts, _ := os.ReadFile(s.hosts)
	reply, q := new(dns.Msg).SetReply(query), query.Question[0]
	for line := range strings.Lines(string(hosts) + stubIPv6 + " vps-1234.local") {
		address, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		reverse, _ := dns.ReverseAddr(address)
		for _, text := range []string{name + ". 0 A " + address, name + ". 0 AAAA " + address, reverse + " 0 PTR " + name + "."} {
			if record, err := dns.NewRR(text); err == nil && record != nil && record.Header().Name == q.Name {
				reply.Authoritative, reply.AuthenticatedData = true, true
				if record.Header().Rrtype == q.Qtype {
					reply.Answer = append(reply.Answer, record)
				}
			}
		}
	}

	switch {
	case reply.Authoritative:
	case s.alone.Load():
		reply.Rcode = dns.RcodeServerFailure
	default:
		var err error
		if reply, err = dns.Exchange(query, stubUpstream+":53"); err != nil {
			return
		}
	}
	w.WriteMsg(reply)
}

// besideStub starts a node with the system's resolver, on a machine with public addresses of both kinds.
func besideStub(t *testing.T, network *harness.Network) harness.Office {
	network.Must("addr add " + stubIPv6 + "/64 dev eth0 nodad")

	n := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t), SystemDNS: true,
		Flags: []string{"--hostname", stubHost, "--deliver-to-private", "on"}}
	n.Listen["submission"] = freeport.Addr(t)
	n.SetUp()
	n.Start()
	t.Cleanup(n.Stop)
	return harness.Office{Node: n}
}

// textOf returns what a command prints for people, whatever its status.
func textOf(n harness.Office, line string) string {
	out, _ := n.Exec(n.T.Context(), append(strings.Fields(line), "--data", n.Data)...).CombinedOutput()
	return "\n" + string(out)
}

func TestChecksPassTheStubBy(t *testing.T) {
	t.Parallel()
	harness.Enclave(t, 0, func(network *harness.Network) {
		resolved := newStub(t, harness.EnclaveHost+" "+stubHost)
		world := &guideInternet{t: t, zone: harness.NewZoneAt(t, stubUpstream+":53"), records: map[string][]string{}}
		n := besideStub(t, network)
		check := func(wanted ...string) { t.Helper(); n.Has(textOf(n, "domain check "+domain), wanted...) }

		check("fail  A "+stubHost, "fail  PTR 100.113.0.203", "!ok    PTR")
		n.Has(textOf(n, "doctor --no-blocklists"), "fail  PTR of "+harness.EnclaveHost)

		resolved.setHosts("127.0.1.1 " + stubHost)
		world.publish(textOf(n, "domain dns "+domain))
		check("ok    A "+stubHost, "ok    AAAA "+stubHost, "ok    TXT "+stubHost, "ok    PTR", "!\nfail")

		resolved.blockUpstream()
		check("warn  A "+stubHost+".: not checked", "/etc/hosts", "setting resolver", "ok    MX", "!ok    PTR", "!\nfail", "!publish in")

		n.Stop()
		n.Flags = append(n.Flags, "--resolver=127.0.0.53")
		n.Start()
		check("warn  A "+stubHost, "127.0.1.1", "!not checked")
	})
}

func TestChecksBehindNATPassTheStubBy(t *testing.T) {
	t.Parallel()
	harness.Enclave(t, 0, func(network *harness.Network) {
		resolved := newStub(t, "127.0.1.1 "+stubHost)
		zone := harness.NewZoneAt(t, stubUpstream+":53")
		n := besideStub(t, network)
		network.Must("link del eth0")
		check := func(wanted ...string) { t.Helper(); n.Has(textOf(n, "domain check "+domain), wanted...) }

		check("fail  A "+stubHost, "!127.0.1.1")

		zone.Set(t, stubHost+". A 127.0.1.1")
		check("warn  A "+stubHost, "loopback")

		zone.Set(t, stubHost+". A 203.0.113.1", stubHost+`. TXT "v=spf1 a -all"`, "1.113.0.203.in-addr.arpa. PTR "+stubHost+".")
		check("ok    A "+stubHost+".: 203.0.113.1", "ok    TXT "+stubHost)
		n.Has(textOf(n, "doctor --no-blocklists"), "ok    PTR of 203.0.113.1")

		resolved.blockUpstream()
		n.Has(textOf(n, "doctor --no-blocklists"), "warn  PTR of "+stubHost+": not checked")
	})
}

func TestIPv6IsChosenByThePublicDNS(t *testing.T) {
	t.Parallel()
	harness.Enclave(t, 1, func(network *harness.Network) {
		const farIPv6 = "2001:db8:1::1"
		network.Must("-n " + network.Namespace(0) + " addr add " + farIPv6 + "/64 dev eth0 nodad")
		records := []string{"example.net. MX 10 mx.example.net.", "mx.example.net. A " + network.Addr(0),
			"mx.example.net. AAAA " + farIPv6, stubHost + ". AAAA " + stubIPv6}

		resolved := newStub(t)
		zone := harness.NewZoneAt(t, stubUpstream+":53", records...)
		n := besideStub(t, network)

		// A restart makes the node forget its connections and its cache.
		sendsFrom := func(want string, listeners ...string) {
			t.Helper()
			var from atomic.Value
			for _, address := range listeners {
				defer serveSink(t, network.Namespace(0), address, &from).Close()
			}

			n.MustSubmit("admin@"+domain, "friend@example.net", rand.Text(), "")
			n.Drained()
			if got := from.Load(); got != want {
				t.Errorf("the message came from %v, want %s", got, want)
			}
			n.Stop()
			n.Start()
		}

		sendsFrom(harness.EnclaveHost, network.Addr(0), farIPv6)

		reverse, _ := dns.ReverseAddr(stubIPv6)
		zone.Set(t, append(records, reverse+" PTR "+stubHost+".")...)
		sendsFrom(stubIPv6, farIPv6)

		resolved.blockUpstream()
		sendsFrom(harness.EnclaveHost, network.Addr(0), farIPv6)
		sendsFrom(stubIPv6, farIPv6)
	})
}

// serveSink takes mail on port 25 of an address, and stores from which address the last message came.
func serveSink(t *testing.T, namespace, address string, from *atomic.Value) net.Listener {
	listener, err := harness.InNamespace(namespace, func() (net.Listener, error) {
		return net.Listen("tcp", net.JoinHostPort(address, "25"))
	})
	if err != nil {
		t.Fatal(err)
	}

	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			client, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
			go (&harness.Sink{Took: func(harness.SinkMessage) { from.Store(client) }}).Serve(conn)
		}
	}()
	return listener
}

// TestFailoverPassesTheStubBy has three nodes behind NAT, whose names are all in /etc/hosts.
func TestFailoverPassesTheStubBy(t *testing.T) {
	t.Parallel()
	harness.Enclave(t, 0, func(network *harness.Network) {
		const service = "mail.example.org"
		network.Must("link del eth0")
		addresses := []string{"203.0.113.1", "203.0.113.2", "203.0.113.3"}
		var records, hosts []string
		for i, address := range addresses {
			records = append(records, fmt.Sprintf("mx%d A %s", i, address))
			hosts = append(hosts, fmt.Sprintf("127.0.1.1 mx%d.example.org", i))
		}
		resolved := newStub(t, hosts...)
		zone := knot.StartAt(t, stubUpstream+":53", map[string][]string{"example.org": append(records, "mail A "+addresses[0])})

		c := &harness.Cluster{T: t, Options: harness.ClusterOptions{SystemDNS: true}}
		for i := range addresses {
			c.Options.Flags = []string{fmt.Sprintf("--hostname=mx%d.example.org", i)}
			c.Add()
		}
		c.Settle()
		n := harness.Office{Node: c.Nodes[0]}
		n.Command(knot.Key, "domain", "provider", "set", "example.org", "rfc2136", "--credentials", "-", "--server", zone.Address)

		resolved.blockUpstream()
		n.Run("cluster name " + service)
		n.Run("cluster failover dns", "/etc/hosts", "!delete its record", "!127.0.1.1")
		n.Refuses("cluster failover dns --apply", "/etc/hosts")
		zone.Want(service, "A", addresses[0])

		resolved.revealUpstream(stubUpstream)
		await.True(t, "all addresses", func() bool { return !strings.Contains(n.Run("cluster failover dns --apply"), "missing") })
		zone.Want(service, "A", addresses...)

		withdraws := func(node int, want []string) {
			c.Nodes[node].Kill()
			await.True(t, fmt.Sprint("the addresses ", want), func() bool { return slices.Equal(zone.Values(service, "A"), want) })
		}
		withdraws(2, addresses[:2]) // by now, a leader has looked up all addresses

		resolved.loseUpstream()
		resolved.setHosts(hosts[:2]...) // two names get the machine's own answer, and one gets none
		c.Nodes[2].Start()
		c.Settle()
		withdraws(0, addresses[1:])
	})
}
