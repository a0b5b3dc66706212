package harness

import (
	"crypto/tls"
	"encoding/pem"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/pebble"
)

// NewACMENode is a node whose DNS is a zone of the test, and an authority that finds it.
func NewACMENode(t *testing.T, z *Zone) (*Node, *Authority) {
	t.Helper()
	n, _ := NewTLSNode(t, "--resolver", z.Address)
	return n, NewAuthority(t, z, n.At("http"), n.At("https"))
}

// Zone is a DNS server on loopback whose records a test changes at will.
type Zone struct {
	Address     string
	NegativeTTL atomic.Uint32 // in seconds
	mu          sync.Mutex
	records     []dns.RR
	asked       map[string]bool
}

func NewZone(t *testing.T, records ...string) *Zone {
	t.Helper()
	return NewZoneAt(t, freeport.Addr(t), records...)
}

// NewZoneAt is like [NewZone] at a given IP:PORT, for a test that has its own network.
func NewZoneAt(t *testing.T, address string, records ...string) *Zone {
	t.Helper()
	z := &Zone{Address: address, asked: map[string]bool{}}
	udp, err := net.ListenPacket("udp", z.Address)
	if err != nil {
		t.Fatal(err)
	}
	tcp, err := net.Listen("tcp", z.Address)
	if err != nil {
		t.Fatal(err)
	}
	z.Set(t, records...)
	for _, s := range []*dns.Server{{PacketConn: udp, Handler: z}, {Listener: tcp, Handler: z}} {
		go s.ActivateAndServe()
		t.Cleanup(func() { s.Shutdown() })
	}
	return z
}

// Set replaces all records; each is a line of a zone file.
func (z *Zone) Set(t *testing.T, lines ...string) {
	t.Helper()
	var records []dns.RR
	parser := dns.NewZoneParser(strings.NewReader(strings.Join(lines, "\n")+"\n"), ".", "")
	parser.SetDefaultTTL(1)
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		records = append(records, rr)
	}
	if err := parser.Err(); err != nil {
		t.Fatal(err)
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	z.records = records
}

// Asked returns the names in all queries so far, sorted.
func (z *Zone) Asked() []string {
	z.mu.Lock()
	defer z.mu.Unlock()
	return slices.Sorted(maps.Keys(z.asked))
}

// ServeDNS implements dns.Handler.
func (z *Zone) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	z.mu.Lock()
	defer z.mu.Unlock()
	answer := new(dns.Msg).SetReply(q)
	answer.Authoritative = true
	answer.Rcode = dns.RcodeNameError
	name := strings.ToLower(q.Question[0].Name)
	z.asked[name] = true
	for range 8 { // aliases
		alias := ""
		for _, rr := range z.records {
			h := rr.Header()
			if !strings.EqualFold(h.Name, name) {
				continue
			}
			answer.Rcode = dns.RcodeSuccess
			if h.Rrtype == q.Question[0].Qtype {
				answer.Answer = append(answer.Answer, rr)
			} else if c, ok := rr.(*dns.CNAME); ok {
				answer.Answer = append(answer.Answer, rr)
				alias = strings.ToLower(c.Target)
			}
		}
		name = alias
		if alias == "" {
			break
		}
	}
	if len(answer.Answer) == 0 {
		ttl := z.NegativeTTL.Load()
		answer.Ns = []dns.RR{&dns.SOA{Hdr: dns.RR_Header{Name: ".", Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: ttl}, Ns: ".", Mbox: ".", Minttl: ttl}}
	}
	w.WriteMsg(answer)
}

// Authority is an ACME certificate authority: Let's Encrypt's pebble, in this process.
type Authority struct {
	directory string // URL
	root      string // file: whom to trust for the directory
	Issued    string // file: whom to trust for what it issues
	Store     *db.MemoryStore
	server    *httptest.Server

	mu       sync.Mutex
	requests map[string]int // by path without what is behind the second slash
	behind   time.Duration
	Before   func(path string)
	refusal  func(http.ResponseWriter) // if not nil, answers all new orders
}

// NewAuthority makes one that looks for answers on these listeners of a node. Who asks for none of
// several profiles gets any.
func NewAuthority(t *testing.T, z *Zone, http, https string, profiles ...ca.Profile) *Authority {
	t.Helper()
	logger := log.New(io.Discard, "", 0)
	store := db.NewMemoryStore()
	offered := map[string]ca.Profile{"default": {Description: "default"}}
	for _, p := range profiles {
		offered[p.Description] = p
	}
	issuer := ca.New(logger, store, "", "ecdsa", 0, 1, offered)
	validator := va.New(logger, portOf(t, http), portOf(t, https), false, z.Address, store)
	front := wfe.New(logger, store, validator, issuer, nil, false, false, 0, 0)
	a := &Authority{Store: store, requests: map[string]int{}}
	server := httptest.NewTLSServer(a.count(pebble.WithPaddedSerials(front.Handler(), store)))
	t.Cleanup(server.Close)
	a.server = server
	a.directory = server.URL + wfe.DirectoryPath
	dir := t.TempDir()
	a.root, a.Issued = filepath.Join(dir, "directory.pem"), filepath.Join(dir, "issued.pem")
	for path, data := range map[string][]byte{a.root: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
		a.Issued: issuer.GetRootCert(0).PEM()} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return a
}

// Directory returns the authority's URL, and the file with the root certificate for that URL.
func (a *Authority) Directory() (url, rootFile string) { return a.directory, a.root }

// ServeIn makes the authority's address on loopback work in another network namespace too.
func (a *Authority) ServeIn(t *testing.T, namespace string) {
	t.Helper()
	listener, err := InNamespace(namespace, func() (net.Listener, error) {
		return tls.Listen("tcp", a.server.Listener.Addr().String(), a.server.TLS)
	})
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: a.server.Config.Handler}
	t.Cleanup(func() { server.Close() })
	go server.Serve(listener)
}

// SetBehind dates certificates as if the nodes' clocks were ahead by d. [Node.WithClock] cannot show
// that, because certmagic reads the system's clock.
func (a *Authority) SetBehind(d time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.behind = d
}

func (a *Authority) backdate(r *http.Request) {
	id, finalizes := strings.CutPrefix(r.URL.Path, "/finalize-order/")
	if !finalizes || a.behind == 0 {
		return
	}

	order := a.Store.GetOrderByID(id)
	order.Lock()
	defer order.Unlock()
	order.NotBefore = time.Now().Add(-a.behind).Format(time.RFC3339)
}

func (a *Authority) count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := "/" + strings.Split(r.URL.Path+"/", "/")[1]
		a.mu.Lock()
		a.requests[path]++
		a.backdate(r)
		before, refusal := a.Before, a.refusal
		a.mu.Unlock()
		if before != nil {
			before(path)
		}
		if refusal != nil && path == "/order-plz" {
			refusal(w)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (a *Authority) RefuseOrders(refusal func(http.ResponseWriter)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refusal = refusal
}

// Orders is how many were asked for.
func (a *Authority) Orders() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.requests["/order-plz"]
}

// Agree has a node order from the authority from now on.
func (a *Authority) Agree(n *Node, challenge string) {
	n.T.Helper()
	a.Choose(n, challenge, "--agree")
}

// Choose makes it the node's authority.
func (a *Authority) Choose(n *Node, challenge string, flags ...string) {
	n.T.Helper()
	n.Command("", append([]string{"certificate", "acme", "--directory", a.directory, "--root",
		a.root, "--challenge", challenge, "--email", "admin@" + Domain}, flags...)...)
}

// Shows reports whether a listener shows a certificate of the authority for a name.
func (a *Authority) Shows(t *testing.T, address, name string) bool {
	t.Helper()
	out, err := Tool(t, "", "openssl", "s_client", "-connect", address, "-servername", name, "-CAfile", a.Issued, "-verify_return_error",
		"-verify_hostname", name, "-brief")
	return err == nil && strings.Contains(out, "Verification: OK")
}
