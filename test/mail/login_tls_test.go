package mail

import (
	"bufio"
	"crypto/hmac"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// balancerIP is the address of the balancer through which clients of other networks reach a node.
const balancerIP = "127.0.0.2"

// farClient is a client at an address that is not loopback.
type farClient struct {
	harness.Office
	ip       string
	proxyTLS bool // the balancer says that it has ended the client's TLS
}

func startBalancedNode(t *testing.T, users ...string) harness.Office {
	need.Loopback(t, balancerIP)
	n := harness.Office{Node: harness.SetUp(t, t.TempDir())}
	for _, name := range []string{"submission", "imap", "pop3", "sieve", "sql", "proxy", "http"} {
		n.Listen[name] = freeport.Addr(t)
	}
	n.Flags = []string{"--listen", n.ListenFlag(), "--proxy-protocol=" + balancerIP}
	n.Start()
	t.Cleanup(n.Stop)

	for _, user := range users {
		n.Command(password, "account", "add", user+"@"+domain, "--password-stdin")
	}
	return n
}

func (c farClient) dial(listener string) net.Conn {
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(balancerIP)}}).Dial("tcp", c.At(listener))
	c.Must(err)
	c.T.Cleanup(func() { conn.Close() })
	c.Must(conn.SetDeadline(time.Now().Add(patience)))

	header := proxyproto.HeaderProxyFromAddrs(2, &net.TCPAddr{IP: net.ParseIP(c.ip), Port: 4000}, conn.RemoteAddr())
	if c.proxyTLS {
		version := proxyproto.TLV{Type: proxyproto.PP2_SUBTYPE_SSL_VERSION, Value: []byte("TLSv1.3")}
		ssl, err := tlvparse.PP2SSL{Client: tlvparse.PP2_BITFIELD_CLIENT_SSL, TLV: []proxyproto.TLV{version}}.Marshal()
		c.Must(err)
		c.Must(header.SetTLVs([]proxyproto.TLV{ssl}))
	}
	_, err = header.WriteTo(conn)
	c.Must(err)
	return conn
}

// say sends some lines, and returns all that the node says until it closes the connection.
func (c farClient) say(listener string, lines ...string) string {
	conn := c.dial(listener)
	fmt.Fprint(conn, strings.Join(lines, "\r\n")+"\r\n")
	answer, _ := io.ReadAll(conn) // the caller checks what has come
	return string(answer)
}

// cram logs in to IMAP by CRAM-MD5, and returns the answer.
func (c farClient) cram(user string) string {
	conn := c.dial("imap")
	fmt.Fprint(conn, "a AUTHENTICATE CRAM-MD5\r\n")

	lines := bufio.NewScanner(conn)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "a ") {
		if encoded, ok := strings.CutPrefix(lines.Text(), "+ "); ok {
			mac := hmac.New(md5.New, []byte(password))
			_, err := io.Copy(mac, base64.NewDecoder(base64.StdEncoding, strings.NewReader(encoded)))
			c.Must(err)
			fmt.Fprint(conn, inBase64(fmt.Sprintf("%s@%s %x", user, domain, mac.Sum(nil)))+"\r\n")
		}
	}
	return lines.Text()
}

func inBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func scramFirst(user string) string { return inBase64("n,,n=" + user + "@" + domain + ",r=abc") }

func awaitFindings(n harness.Office, wanted ...string) {
	await.True(n.T, fmt.Sprint("doctor to name ", wanted), func() bool {
		out, _ := n.Try("", "doctor", "--offline") // other findings may fail
		return !slices.ContainsFunc(wanted, func(text string) bool { return !strings.Contains(string(out), text) })
	})
}

func TestLoginNeedsTLS(t *testing.T) {
	t.Parallel()
	n := startBalancedNode(t, "ann", "bob")
	c := farClient{Office: n, ip: "192.0.2.7"}

	n.Has(c.say("imap", "a AUTHENTICATE SCRAM-SHA-256 "+scramFirst("ann"), "*", "b LOGOUT"), "!AUTH=", "a NO [PRIVACYREQUIRED]", "switch on STARTTLS")
	n.Has(c.say("pop3", "CAPA", "AUTH SCRAM-SHA-256 "+scramFirst("ann"), "*", "QUIT"), "!SASL", "switch on STARTTLS")
	n.Has(c.say("sieve", `AUTHENTICATE "SCRAM-SHA-256" "`+scramFirst("ann")+`"`, `"*"`, "LOGOUT"), `"SASL" ""`, "ENCRYPT-NEEDED")
	n.Has(c.say("submission", "EHLO client.example", "AUTH SCRAM-SHA-256 "+scramFirst("ann"), "*", "MAIL FROM:<>", "QUIT"),
		"!SCRAM", "538 5.7.11", "needs STARTTLS")
	n.Has(c.say("imap", "a LOGIN bob@"+domain+" any", "b LOGOUT"), "switch on STARTTLS")

	n.Run("proxy on")
	basic := "Authorization: Basic " + inBase64("bob@"+domain+":"+password) + "\r\n"
	n.Has(c.say("proxy", "GET http://test.example/ HTTP/1.0", "Proxy-"+basic), " 403 ")
	n.Has(c.say("http", "PROPFIND /dav/ HTTP/1.0", "Host: localhost", basic), " 403 ")
	n.Has(c.say("http", "GET /.well-known/jmap HTTP/1.0", "Host: localhost", basic), " 403 ")
	if t.Failed() {
		return
	}

	awaitFindings(n, "ann@"+domain+" (imap, 192.0.2.7)", "(pop3, 192.0.2.7)", "(sieve, 192.0.2.7)", "(smtp, 192.0.2.7)", "bob@"+domain+" (imap",
		"(proxy, 192.0.2.7)", "(dav, 192.0.2.7)", "(jmap, 192.0.2.7)")
}

// A client that is offered no mechanism, as msmtp and mbsync then are, leaves without naming its user.
func TestDoctorNamesClientThatGivesUpWithoutTLS(t *testing.T) {
	t.Parallel()
	n := startBalancedNode(t, "ann")
	c := farClient{Office: n, ip: "192.0.2.7", proxyTLS: true}
	n.Has(c.say("imap", fmt.Sprintf("a LOGIN ann@%s %q", domain, password), "b LOGOUT"), "a OK")
	if t.Failed() {
		return
	}

	c.proxyTLS = false
	await.True(t, "doctor to name Ann", func() bool {
		c.say("imap", "a LOGOUT")
		findings, _ := n.Try("", "doctor", "--offline") // other findings may fail
		return strings.Contains(string(findings), "ann@"+domain+" (imap, 192.0.2.7)") && strings.Contains(string(findings), "switch on STARTTLS")
	})
}

func TestOldDevicesLogInWithoutTLSFromTheirNetworks(t *testing.T) {
	t.Parallel()
	n := startBalancedNode(t, "ann", "scanner", "printer")
	n.Command(password, "account", "password", "scanner@"+domain, "--password-stdin", "--cram-md5", "192.0.2.7")
	n.Run("device add 10.0.0.7 printer@" + domain)
	n.Run("proxy on")
	scanner, printer, stranger := farClient{Office: n, ip: "192.0.2.7"}, farClient{Office: n, ip: "10.0.0.7"}, farClient{Office: n, ip: "10.0.0.8"}

	n.Has(scanner.cram("scanner"), "a OK")
	n.Has(scanner.cram("ann"), "PRIVACYREQUIRED")
	n.Has(stranger.cram("scanner"), "PRIVACYREQUIRED")

	n.Has(printer.say("imap", "a AUTHENTICATE SCRAM-SHA-256 "+scramFirst("printer"), "*", "b LOGOUT"), "AUTH=SCRAM", "!PRIVACYREQUIRED")
	n.Has(printer.say("imap", "a AUTHENTICATE SCRAM-SHA-256 "+scramFirst("ann"), "b LOGOUT"), "PRIVACYREQUIRED")

	const noLogin = "GET http://test.example/ HTTP/1.0\r\n"
	n.Has(stranger.say("proxy", noLogin), " 403 ", "needs TLS")
	n.Has(printer.say("proxy", noLogin), " 407 ")
	n.Has(printer.say("proxy", noLogin+"Proxy-Authorization: Basic "+inBase64("ann@"+domain+":"+password)+"\r\n"), " 403 ", "needs TLS")
	n.Has(printer.say("proxy", noLogin+"Proxy-Authorization: Basic "+inBase64("printer@"+domain+":wrong")+"\r\n"), " 407 ")
}

func TestImportedHashIsOfferedNoSCRAM(t *testing.T) {
	t.Parallel()
	n := startBalancedNode(t)
	users := harness.NewClient(t, "curl").Write("users.csv", "address,password_hash\nann@"+domain+",$1$AeoyI3xl$gz/7.Ze9CZqcioIAevEhe.\n")
	n.Command("", "account", "import", users, "--hashes")

	c := farClient{Office: n, ip: "192.0.2.7", proxyTLS: true}
	n.Has(c.say("imap", "a LOGOUT"), "AUTH=PLAIN", "!SCRAM")

	conn, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://ann%%40%s:old-Secret9@%s/mail?sslmode=disable", domain, n.At("sql")))
	n.Must(err)
	n.Must(conn.Close(t.Context()))
	n.Has(c.say("imap", "a LOGOUT"), "AUTH=SCRAM")
}

func TestAdministratorLearnsThatClientNeedsAppPassword(t *testing.T) {
	t.Parallel()
	n := startBalancedNode(t, "ann")
	browser := n.Caller(t).Enter("ann", password)
	_, page, _ := browser.Ask("/account/security/totp/new", "name", "phone", "current", password)
	key := regexp.MustCompile(`id="totp-secret">([^<]*)`).FindStringSubmatch(page)
	if key == nil {
		t.Fatalf("the page has no key:\n%s", page)
	}
	browser.Ask("/account/security/totp", "code", harness.TOTPCode(t, strings.ReplaceAll(key[1], " ", ""), 0))

	if n.IMAPOpens("ann@"+domain, password) {
		t.Fatal("the password alone opens IMAP")
	}
	await.Success(t, "the refusal in 'account show'", func() error {
		return harness.Contains(n.Run("account show ann@"+domain), "needs-app-password")
	})
	n.Has(n.Last(1<<20), "needs an app password", "!"+password)
}
