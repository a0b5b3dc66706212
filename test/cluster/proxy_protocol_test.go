package cluster

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"trivet/auth"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/node/config"
	"trivet/test/internal/harness"
)

// fakeBalancer connects to a node from an address on loopback.
type fakeBalancer struct {
	harness.Office
	address string
	version byte // of its PROXY header; 0: none
}

func (b fakeBalancer) dial(listener, client string) net.Conn {
	b.T.Helper()
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(b.address)}}).Dial("tcp", b.At(listener))
	b.Must(err)
	b.T.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(patience))
	if b.version != 0 {
		from := &net.TCPAddr{IP: net.ParseIP(client), Port: 4000}
		_, err = proxyproto.HeaderProxyFromAddrs(b.version, from, conn.RemoteAddr()).WriteTo(conn)
		b.Must(err)
	}
	if slices.Contains([]string{"submissions", "imaps", "pop3s", "https", "proxy-tls"}, listener) {
		return tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	}
	return conn
}

// ask sends a request, and returns all that the node says until it closes the connection.
func (b fakeBalancer) ask(listener, client, request string) string {
	conn := b.dial(listener, client)
	io.WriteString(conn, request)
	answer, _ := io.ReadAll(conn)
	return string(answer)
}

func (b fakeBalancer) send(client, from, to string) string {
	c, err := harness.GreetSMTP(b.dial("smtp", client))
	b.Must(err)
	b.Must(c.Cmd(250, "MAIL FROM:<%s>", from))
	if err := c.Cmd(250, "RCPT TO:<%s>", to); err != nil {
		return err.Error()
	}
	b.Must(c.Cmd(354, "DATA"))
	return fmt.Sprint(c.Cmd(250, "From: %s\r\nSubject: Hello\r\n\r\nHello.\r\n.", from))
}

func TestProxyProtocol(t *testing.T) {
	t.Parallel()
	const (
		client  = "192.0.2.7"
		other   = "2001:db8::7"
		banned  = "198.51.100.7"
		printer = "10.1.0.7"
		metrics = "GET /metrics HTTP/1.0\r\n\r\n"
	)
	w := harness.NewWorld(t)
	w.Record(`elsewhere.example. 60 IN TXT "v=spf1 ip4:` + client + ` -all"`)
	w.Record(`elsewhere.example. 60 IN A ` + client)
	w.Record(`_dmarc.elsewhere.example. 60 IN TXT "v=DMARC1; p=reject"`)
	n := harness.Office{Node: harness.SetUp(t, t.TempDir())}
	for _, name := range config.ListenNames {
		n.Listen[name] = freeport.Addr(t)
	}
	delete(n.Listen, config.ListenCluster)
	delete(n.Listen, config.ListenSQL)
	n.Flags = []string{"--listen", n.ListenFlag(), "--resolver", w.DNS, "--greeting-delay=0s", "--proxy-protocol=127.0.0.2"}
	n.Start()
	t.Cleanup(n.Stop)
	n.Listen[config.ListenSQL] = freeport.Addr(t)
	n.Run("listen sql " + n.At(config.ListenSQL))
	n.Run("route set * " + freeport.Addr(t) + " --tls none")
	n.Run("ban add " + banned)
	n.Run("device add 127.0.0.2/31 admin@" + domain)
	n.Run("device add " + printer + " admin@" + domain)

	// Each listener answers one client, and not another that is banned and public.
	talks := map[string][2]string{
		"smtp": {"QUIT\r\n", "220 "}, "submission": {"QUIT\r\n", "220 "}, "imap": {"a LOGOUT\r\n", "* OK"},
		"pop3": {"QUIT\r\n", "+OK"}, "sieve": {"LOGOUT\r\n", "IMPLEMENTATION"}, "http": {metrics, "200 OK"},
		"proxy": {"GET http://test.example/ HTTP/1.0\r\n\r\n", "HTTP/1."},
		"sql":   {strings.Repeat("\x00\x00\x00\x08\x04\xd2\x16\x30", 4), "N"}, // asks for GSSAPI
	}
	for name := range n.Listen {
		talk := talks[strings.TrimSuffix(strings.TrimSuffix(name, "-tls"), "s")]
		for _, b := range []fakeBalancer{{n, "127.0.0.2", 1}, {n, "127.0.0.2", 2}} {
			n.Has(name+": "+b.ask(name, "10.2.0.7", talk[0]), talk[1])
			n.Has(name+": "+b.ask(name, banned, talk[0]), "!"+talk[1])
		}
	}

	b := fakeBalancer{n, "127.0.0.2", 2}
	n.Has(b.send(client, "sender@elsewhere.example", "admin@"+domain), "<nil>")
	n.Has(b.send(other, "sender@elsewhere.example", "admin@"+domain), "550")
	n.Has(n.IMAP("admin@"+domain, password, "SELECT INBOX", "FETCH 1 BODY[HEADER]"), "["+client+"]", "!127.0.0.2")
	n.Has(b.send(client, "admin@"+domain, "somebody@elsewhere.example"), "5.7.1")
	n.Has(b.send(printer, "admin@"+domain, "somebody@elsewhere.example"), "<nil>")

	logIn := func(from, secret string) string {
		return b.ask("https", from, "GET /.well-known/jmap HTTP/1.0\r\nHost: localhost\r\nAuthorization: Basic "+
			harness.Base64Of("admin@"+domain+":"+secret)+"\r\n\r\n")
	}
	await.Success(t, "throttling", func() error { return harness.Contains(logIn(other, auth.NewPassword()), " 429 ") })
	n.Has(logIn(client, password), "200 OK")

	doctor := func() string {
		out, _ := n.Try("", "doctor", "--offline")
		return string(out)
	}
	n.Has(doctor(), "PROXY headers are required from 127.0.0.2/32")
	n.Has(fakeBalancer{n, "127.0.0.3", 1}.ask("http", printer, metrics), http.StatusText(http.StatusBadRequest))
	b.version = 0
	n.Has(b.ask("http", "", "GET /readyz HTTP/1.1\r\nHost: node\r\n\r\n"+metrics), "200 OK", "403 Forbidden")
	n.Has(b.ask("smtp", "", "QUIT\r\n"), "!220")
	n.Has(doctor(), "from 127.0.0.2 to smtp was refused")
	b.address = "127.0.0.3"
	for range 40 {
		b.ask("http", "", "GET /readyz HTTP/1.0\r\n\r\n")
		b.ask("smtp", "", "QUIT\r\n")
	}
	n.Has(doctor(), "anybody can relay")
	n.Has(n.Last(1<<20), client)
}
