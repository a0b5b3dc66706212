package mail

import (
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

const (
	oldAddress, newAddress = "127.0.0.21", "127.0.0.22"
	annOfFirm, bobOfFirm   = "ann@" + firmDomain, "bob@" + firmDomain
)

// relocation has a firm's old and new servers, and a customer who enforces MTA-STS and DMARC.
type relocation struct {
	*harness.World
	t                   *testing.T
	old, here, customer *harness.Node
	homes               map[string]*harness.Node // by address
	certificate, key    string
	sent                int
}

// TestMoveTheMXAndBack follows the guide to migration, and publishes only what 'domain dns' advises.
func TestMoveTheMXAndBack(t *testing.T) {
	t.Parallel()
	harness.Enclave(t, 0, func(network *harness.Network) {
		network.Must("addr flush dev eth0") // each server would take that address for its own
		r := newRelocation(t)
		r.exchange("before the move")

		r.share()
		harness.WantAll(t, r.follow(r.here, firmDomain), "NOT YET. The present MTA-STS policy forbids")
		r.publish("testing")
		r.old.Command("", "route", "set", firmDomain, "mx.new.example:"+r.Port, "--share")
		r.old.Command("", "gateway", "add", newAddress)
		r.moveIn(annOfFirm)
		r.exchange("Ann has moved")

		r.setMX("mx.new.example")
		r.exchange("the MX has moved")

		r.moveIn(bobOfFirm)
		r.here.Command("", "route", "remove", firmDomain)
		r.here.Command("", "gateway", "remove", oldAddress)
		r.publish("enforce")
		r.exchange("all have moved")

		r.setMX("mx.old.example") // too early
		out, err := r.here.Try("", "domain", "check", firmDomain)
		harness.WantAll(t, fmt.Sprint(string(out), err), "forbids delivery to mx.old.example", "exit status 1")
		r.setMX("mx.new.example")

		r.share()
		r.publish("testing")
		r.old.Command("", "forward", "remove", bobOfFirm)
		r.here.Command("", "forward", "add", bobOfFirm, bobOfFirm)
		r.homes[bobOfFirm] = r.old
		r.exchange("Bob is back")

		r.setMX("mx.old.example")
		r.exchange("the MX is back")

		// As with a provider, only the old server's signature now proves Bob.
		r.Record(`_spf.old.example. 0 IN TXT "v=spf1 ip4:` + oldAddress + ` -all"`)
		r.here.Command("", "gateway", "add", "_spf.old.example")
		r.exchange("the old server has other tenants")
	})
}

func newRelocation(t *testing.T) *relocation {
	dir := t.TempDir()
	r := &relocation{World: harness.NewWorld(t), t: t, certificate: dir + "/cert.pem", key: dir + "/key.pem"}
	out, err := harness.Tool(t, "", "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=firm",
		"-addext", "subjectAltName=DNS:mx.old.example,DNS:mx.new.example,DNS:mx.customer.example,DNS:mta-sts."+firmDomain,
		"-keyout", r.key, "-out", r.certificate)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	r.setMX("mx.old.example")
	r.Record("_dmarc." + firmDomain + `. 0 IN TXT "v=DMARC1; p=reject; rua=mailto:postmaster@` + firmDomain + `"`)
	r.old = r.start("old.example", oldAddress, "admin@"+firmDomain)
	r.here = r.start("new.example", newAddress, "admin@"+firmDomain)
	r.customer = r.start("customer.example", "127.0.0.23", "admin@customer.example")

	r.homes = map[string]*harness.Node{annOfFirm: r.old, bobOfFirm: r.old, "pat@customer.example": r.customer}
	for address, n := range r.homes {
		n.Command(password, "account", "add", address, "--password-stdin")
	}

	// The first keys of both servers have today's selector.
	var key struct{ Selector string }
	if err := json.Unmarshal(r.old.Command("", "domain", "dkim", "rotate", firmDomain, "--ed25519"), &key); err != nil {
		t.Fatal(err)
	}
	r.follow(r.old, firmDomain)
	r.old.Command("", "domain", "dkim", "activate", firmDomain, key.Selector)
	r.follow(r.customer, "customer.example")
	return r
}

func (r *relocation) start(name, ip, admin string) *harness.Node {
	r.Record("mx." + name + ". 0 IN A " + ip)
	n := &harness.Node{T: r.t, Data: r.t.TempDir(), Env: []string{"SSL_CERT_FILE=" + r.certificate},
		Flags: append(r.Flags(name), "--queue-source-address", ip),
		Listen: map[string]string{"smtp": net.JoinHostPort(ip, r.Port), "https": ip + ":443",
			"submission": freeport.Addr(r.t), "imap": freeport.Addr(r.t), "http": freeport.Addr(r.t)}}
	n.Command(password, "setup", admin, "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	r.t.Cleanup(n.Stop)

	n.Command("", "certificate", "import", r.certificate, r.key)
	return n
}

// follow publishes the zone file that a node prints. Each record replaces those of its name and type.
func (r *relocation) follow(n *harness.Node, domain string) string {
	text := string(n.Plain("domain", "dns", domain))
	parser := dns.NewZoneParser(strings.NewReader(text), "", "")
	for record, ok := parser.Next(); ok; record, ok = parser.Next() {
		r.replace(record)
	}
	if err := parser.Err(); err != nil {
		r.t.Fatal(err)
	}
	return text
}

func (r *relocation) replace(record dns.RR) {
	r.Mu.Lock()
	defer r.Mu.Unlock()

	name := record.Header().Name
	if alias, ok := record.(*dns.CNAME); ok { // this name server follows none
		record = dns.Copy(r.Records[alias.Target][0])
		record.Header().Name = name
	}
	sameType := func(old dns.RR) bool { return old.Header().Rrtype == record.Header().Rrtype }
	r.Records[name] = append(slices.DeleteFunc(slices.Clone(r.Records[name]), sameType), record)
}

func (r *relocation) setMX(host string) {
	r.replace(&dns.MX{Hdr: dns.RR_Header{Name: firmDomain + ".", Rrtype: dns.TypeMX, Class: dns.ClassINET}, Mx: host + "."})
}

// publish follows the new server's advice, after which its check must pass.
func (r *relocation) publish(mode string) {
	r.t.Helper()
	harness.WantAll(r.t, r.follow(r.here, firmDomain), "now in mode "+mode, "p=reject;")
	r.here.Command("", "domain", "check", firmDomain)
}

func (r *relocation) share() {
	r.here.Command("", "route", "set", firmDomain, "mx.old.example:"+r.Port, "--share", "--check")
	r.here.Command("", "gateway", "add", oldAddress)
}

func (r *relocation) moveIn(address string) {
	r.here.Command(password, "account", "add", address, "--password-stdin")
	r.old.Command("", "forward", "add", address, address)
	r.homes[address] = r.here
}

// exchange has everybody write to everybody on another server.
func (r *relocation) exchange(step string) {
	r.t.Log(step)
	for _, n := range []*harness.Node{r.old, r.here, r.customer} { // the TTLs pass; MTA-STS policies are kept
		n.Stop()
		n.Start()
	}

	for from, origin := range r.homes {
		for to, home := range r.homes {
			if origin == home {
				continue
			}

			r.sent++
			token := fmt.Sprintf("letter%03d", r.sent)
			origin.MustSubmit(from, to, token, "")

			_, results, _ := strings.Cut(home.Arrives(to, token), "Authentication-Results:")
			results, _, _ = strings.Cut(results, "header.from=")
			harness.WantAll(r.t, results, "dmarc=pass")
			if origin == r.customer || home == r.customer {
				envelope, _, _ := strings.Cut(results, "smtp.mailfrom")
				harness.WantAll(r.t, envelope, "spf=pass")
			}
		}
	}
}
