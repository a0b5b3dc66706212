package harness

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
)

// World is some mail systems that find each other by a DNS server of their own:
// each has an address of 127/8, and all have the same port for mail.
type World struct {
	T    testing.TB
	DNS  string // address of the server
	Port string // of every mail server
	Last byte   // of the addresses given out
	// Signed: the server says that it has validated all it answers. It is on
	// loopback, so it is believed.
	Signed bool

	Mu      sync.Mutex
	Records map[string][]dns.RR // by lower-case name with its dot
}

// NewWorld starts a DNS server without records, until the test ends.
func NewWorld(t testing.TB) *World {
	t.Helper()
	w := &World{T: t, Records: map[string][]dns.RR{}, Port: Port(freeport.Addr(t)), Last: 10}
	w.DNS = freeport.Addr(t)
	packets, err := net.ListenPacket("udp", w.DNS)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := net.Listen("tcp", w.DNS)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*dns.Server{{PacketConn: packets, Handler: w}, {Listener: stream, Handler: w}} {
		go s.ActivateAndServe()
		t.Cleanup(func() { s.Shutdown() })
	}
	return w
}

// ServeDNS answers with what the test has said.
func (w *World) ServeDNS(out dns.ResponseWriter, question *dns.Msg) {
	answer := new(dns.Msg)
	answer.SetReply(question)
	answer.Authoritative = true
	answer.AuthenticatedData = w.Signed
	w.Mu.Lock()
	known := w.Records[strings.ToLower(question.Question[0].Name)]
	w.Mu.Unlock()
	for _, r := range known {
		if r.Header().Rrtype == question.Question[0].Qtype {
			answer.Answer = append(answer.Answer, r)
		}
	}
	if len(known) == 0 {
		answer.Rcode = dns.RcodeNameError
	}
	out.WriteMsg(answer)
}

// Record adds one, written as in a zone file.
func (w *World) Record(text string) {
	w.T.Helper()
	r, err := dns.NewRR(text)
	if err != nil {
		w.T.Fatal(err)
	}
	w.Mu.Lock()
	defer w.Mu.Unlock()
	name := strings.ToLower(r.Header().Name)
	w.Records[name] = append(w.Records[name], r)
}

// Forget takes all records of a name away.
func (w *World) Forget(name string) {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	delete(w.Records, name)
}

// Address gives a domain a mail server, and returns where that is to listen.
func (w *World) Address(domain string) string {
	w.T.Helper()
	w.Mu.Lock()
	w.Last++
	number := w.Last
	w.Mu.Unlock()
	return w.At(domain, number)
}

// At is address with the last octet of the address given.
func (w *World) At(domain string, number byte) string {
	w.T.Helper()
	ip := fmt.Sprintf("127.0.0.%d", number)
	need.Loopback(w.T, ip)
	w.Record(domain + ". 60 IN MX 10 mx." + domain + ".")
	w.Record("mx." + domain + ". 60 IN A " + ip)
	w.Record(fmt.Sprintf("%d.0.0.127.in-addr.arpa. 60 IN PTR mx.%s.", number, domain))
	w.Record(domain + ". 60 IN TXT \"v=spf1 ip4:127.0.0.1 -all\"")
	w.Record("mx." + domain + ". 60 IN TXT \"v=spf1 ip4:127.0.0.1 -all\"")
	return net.JoinHostPort(ip, w.Port)
}

// Publish adds the records that `trivet domain dns` prints for a domain, but for
// those of addresses, which this world gives out, and of SPF: on loopback, everybody sends from 127.0.0.1.
func (w *World) Publish(n *Node, domain string) {
	w.T.Helper()
	var zone struct {
		Records []struct{ Name, Type, Value string } `json:"records"`
	}
	if err := json.Unmarshal(n.Command("", "domain", "dns", domain), &zone); err != nil {
		w.T.Fatal(err)
	}
	for _, r := range zone.Records {
		switch {
		case r.Type == "A", r.Type == "AAAA", r.Type == "PTR", r.Type == "MX", strings.Contains(r.Value, "v=spf1"):
		default:
			name := strings.Replace(r.Name, "_25._tcp.", "_"+w.Port+"._tcp.", 1)
			w.Record(name + " 60 IN " + r.Type + " " + r.Value)
		}
	}
}

// Flags are those of a node in this world.
func (w *World) Flags(domain string) []string {
	return []string{"--resolver", w.DNS, "--deliver-to-private", "on", "--delivery-port", w.Port, "--hostname", "mx." + domain}
}

// Appliance is a node that hosts a domain in this world, with an account admin@ and further ones.
func (w *World) Appliance(domain string, accounts ...string) *Node {
	w.T.Helper()
	n := &Node{T: w.T, Data: w.T.TempDir(), Flags: w.Flags(domain),
		Listen: map[string]string{"smtp": w.Address(domain), "submission": freeport.Addr(w.T), "imap": freeport.Addr(w.T), "http": freeport.Addr(w.T)}}
	n.Command(Password, "setup", "admin@"+domain, "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	for _, a := range accounts {
		n.Command(Password, "account", "add", a+"@"+domain, "--password-stdin")
	}
	w.T.Cleanup(n.Stop)
	return n
}

// Texts are the TXT records of a name, for who checks a signature.
func (w *World) Texts(name string) ([]string, error) {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	var all []string
	for _, r := range w.Records[strings.ToLower(name)+"."] {
		if txt, ok := r.(*dns.TXT); ok {
			all = append(all, strings.Join(txt.Txt, ""))
		}
	}
	return all, nil
}

// ListMember asks a node's pages as a mail system or a browser does that follows a link in a list's
// message.
func ListMember(t *testing.T, n *Node, method, link, language string) (int, string) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return Dial(n.At("https"), Patience)
		},
	}}
	defer client.CloseIdleConnections()
	body := ""
	if method == http.MethodPost {
		body = "List-Unsubscribe=One-Click"
	}
	request, err := http.NewRequest(method, link, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Accept-Language", language)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(page)
}
