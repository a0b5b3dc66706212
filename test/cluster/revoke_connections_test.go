package cluster

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/auth"
	"trivet/test/internal/harness"
)

// credentialKind is what a connection is opened with.
type credentialKind string

const (
	byPassword    credentialKind = "password"
	byAppPassword credentialKind = "app password"
	byToken       credentialKind = "database token"
	byOAuth       credentialKind = "OAuth token"
	byOAuthDevice credentialKind = "token of an OAuth device"
	bySession     credentialKind = "web session"
	byDevice      credentialKind = "device"
)

// usedRight is what a connection depends on besides its credential.
type usedRight int

const (
	usesGrant usedRight = iota + 1
	usesShare
	usesSiteRule
	usesSiteRole
	usesProxyRule
)

// connectionKind is a column of the revocation table.
type connectionKind struct {
	name        string
	service     auth.Service
	credentials []credentialKind
	uses        usedRight
	// expires: the server ends it by itself after some time, so it need not survive the test.
	expires bool
	open    func(c *liveConnection)
}

var (
	passwords         = []credentialKind{byPassword, byAppPassword}
	mailCredentials   = []credentialKind{byPassword, byAppPassword, byOAuth, byOAuthDevice}
	sqlCredentials    = []credentialKind{byPassword, byAppPassword, byToken}
	siteCredentials   = []credentialKind{byPassword, byAppPassword, bySession}
	sessionCredential = []credentialKind{bySession}
)

var connectionKinds = []connectionKind{
	{name: "IMAP", service: auth.ServiceIMAP, credentials: mailCredentials,
		open: func(c *liveConnection) { c.imap("INBOX") }},
	{name: "IMAP IDLE", service: auth.ServiceIMAP, credentials: mailCredentials,
		open: func(c *liveConnection) { c.imap("INBOX"); c.say("+ ", "c IDLE") }},
	{name: "IMAP in a shared folder", service: auth.ServiceIMAP, credentials: passwords,
		uses: usesShare, open: func(c *liveConnection) {
			c.imap("Other Users/admin@" + domain + "/" + c.name)
			c.say("+ ", "c IDLE")
		}},
	{name: "POP3", service: auth.ServicePOP3, credentials: mailCredentials,
		open: func(c *liveConnection) { c.dial("pop3"); c.say("+OK Logged in", "AUTH %s", c.sasl()) }},
	{name: "ManageSieve", service: auth.ServiceSieve, credentials: mailCredentials,
		open: func(c *liveConnection) {
			mechanism, response, _ := strings.Cut(c.sasl(), " ")
			c.dial("sieve")
			c.await("OK")
			c.say("OK", "AUTHENTICATE %q %q", mechanism, response)
		}},
	{name: "submission", service: auth.ServiceSubmission, credentials: mailCredentials,
		open: (*liveConnection).submission},
	{name: "submission in DATA", service: auth.ServiceSubmission, expires: true,
		credentials: []credentialKind{byAppPassword, byDevice}, open: func(c *liveConnection) {
			c.submission()
			c.say("250 ", "RCPT TO:<admin@%s>", domain)
			c.say("354 ", "DATA")
		}},
	{name: "PostgreSQL", service: auth.ServiceSQL, credentials: passwords, uses: usesGrant,
		open: func(c *liveConnection) { c.postgres("") }},
	{name: "PostgreSQL in a transaction", service: auth.ServiceSQL, credentials: passwords,
		uses: usesGrant, expires: true,
		open: func(c *liveConnection) { c.postgres("BEGIN; INSERT INTO t VALUES (1)") }},
	{name: "PostgreSQL in a statement", service: auth.ServiceSQL, credentials: passwords,
		uses: usesGrant, open: (*liveConnection).blockedStatement},
	{name: "change feed", service: auth.ServiceSQL, credentials: sqlCredentials, uses: usesGrant,
		open: func(c *liveConnection) {
			c.request("200", "GET /api/v1/databases/"+c.name+"/changes", "localhost")
		}},
	{name: "SQL over HTTP", service: auth.ServiceSQL, credentials: sqlCredentials, expires: true,
		open: func(c *liveConnection) { c.upload("POST /api/v1/sql", "application/json") }},
	{name: "DAV upload", service: auth.ServiceDAV,
		credentials: []credentialKind{byPassword, byAppPassword, byOAuthDevice},
		open: func(c *liveConnection) {
			c.upload("PROPFIND /dav/", "application/xml", "Depth: 0")
		}},
	{name: "JMAP events", service: auth.ServiceJMAP, credentials: mailCredentials,
		open: func(c *liveConnection) { c.request("200", "GET /jmap/events", "localhost", "Connection: close") }},
	{name: "webmail events", service: auth.ServiceWeb, credentials: sessionCredential,
		open: func(c *liveConnection) { c.request("200", "GET /mail/events", "localhost") }},
	{name: "web form", service: auth.ServiceWeb, credentials: sessionCredential, expires: true,
		open: func(c *liveConnection) {
			c.upload("POST /account/app-passwords", "application/x-www-form-urlencoded")
		}},
	{name: "WebSocket of a site", service: auth.ServiceSite, credentials: siteCredentials,
		uses: usesSiteRule, open: func(c *liveConnection) { c.socket(c.site()) }},
	{name: "stream of a site", service: auth.ServiceSite, credentials: siteCredentials,
		uses: usesSiteRule, expires: true,
		open: func(c *liveConnection) { c.request("200", "GET /stream", c.site()) }},
	{name: "WebSocket of a staging site", service: auth.ServiceSite, credentials: siteCredentials,
		uses: usesSiteRole, open: func(c *liveConnection) { c.socket("staging." + c.site()) }},
	{name: "proxy tunnel", service: auth.ServiceProxy, credentials: passwords, uses: usesProxyRule,
		open: func(c *liveConnection) {
			c.dial("proxy")
			c.say("HTTP/1.1 200", "CONNECT %s HTTP/1.1\r\nHost: %[1]s\r\nProxy-%s\r\n",
				c.upstream, c.authorization(""))
		}},
}

// liveConnection is one of a kind that an account has opened at a node.
type liveConnection struct {
	*victim
	kind       connectionKind
	credential credentialKind
	node       *harness.Node

	conn   net.Conn
	in     *bufio.Reader
	closed chan struct{}
}

func (c *liveConnection) String() string {
	return fmt.Sprintf("%s by %s at %s", c.kind.name, c.credential, c.node.At("http"))
}

// start opens the connection, and reads from it until the server closes it.
func (c *liveConnection) start() {
	c.kind.open(c)
	c.conn.SetDeadline(time.Time{})
	c.closed = make(chan struct{})
	go func() {
		defer close(c.closed)
		io.Copy(io.Discard, c.in)
	}()
}

func (c *liveConnection) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

func (c *liveConnection) use(conn net.Conn) {
	c.owner.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(patience))
	c.conn, c.in = conn, bufio.NewReader(conn)
}

func (c *liveConnection) dial(listener string) {
	dialer := net.Dialer{Timeout: patience}
	if c.credential == byDevice {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(c.device)}
	}
	conn, err := dialer.Dial("tcp", c.node.At(listener))
	c.must(err)
	c.use(conn)
}

// say sends a line, and reads up to a line with a prefix.
func (c *liveConnection) say(want, format string, args ...any) {
	c.t.Helper()
	fmt.Fprintf(c.conn, format+"\r\n", args...)
	c.await(want)
}

func (c *liveConnection) await(want string) {
	c.t.Helper()
	for heard := ""; ; {
		line, err := c.in.ReadString('\n')
		heard += line
		if err != nil {
			c.t.Fatalf("%v: no %q after %.600q: %v", c, want, heard, err)
		}
		if strings.HasPrefix(line, want) {
			return
		}
	}
}

// sasl is a mechanism with its initial response.
func (c *liveConnection) sasl() string {
	if c.credential == byOAuth || c.credential == byOAuthDevice {
		return "XOAUTH2 " + harness.XOAuth2(c.address, c.secrets[c.credential])
	}
	return "PLAIN " + harness.Base64Of("\x00"+c.address+"\x00"+c.secrets[c.credential])
}

func (c *liveConnection) imap(mailbox string) {
	c.dial("imap")
	c.say("a OK", "a AUTHENTICATE %s", c.sasl())
	c.say("b OK", "b SELECT %q", mailbox)
}

func (c *liveConnection) submission() {
	c.dial("submission")
	c.await("220 ")
	c.say("250 ", "EHLO client.example")
	if c.credential != byDevice {
		c.say("235 ", "AUTH %s", c.sasl())
	}
	c.say("250 ", "MAIL FROM:<%s>", c.address)
}

func (c *liveConnection) connectPostgres(user, secret, statements string) *pgconn.PgConn {
	config, err := pgconn.ParseConfig("postgres://" + c.node.At("sql") + "/?sslmode=disable")
	c.must(err)
	config.Database, config.User, config.Password = c.name, user, secret
	conn, err := pgconn.ConnectConfig(c.t.Context(), config)
	c.must(err)
	c.owner.Cleanup(func() { conn.Conn().Close() })
	_, err = conn.Exec(c.t.Context(), statements).ReadAll()
	c.must(err)
	return conn
}

func (c *liveConnection) postgres(statements string) {
	raw, err := c.connectPostgres(c.address, c.secrets[c.credential], statements).Hijack()
	c.must(err)
	c.use(raw.Conn)
}

// blockedStatement waits for a lock that the administrator holds.
func (c *liveConnection) blockedStatement() {
	lock := fmt.Sprintf("SELECT pg_advisory_lock(%d)", len(c.credential))
	c.connectPostgres("admin@"+domain, password, lock)
	c.postgres("")
	query, err := (&pgproto3.Query{String: lock}).Encode(nil)
	c.must(err)
	c.conn.Write(query)
}

// authorization is the header field with the credential for a host.
func (c *liveConnection) authorization(host string) string {
	switch c.credential {
	case bySession:
		return "Cookie: " + c.cookies(host)
	case byToken, byOAuth, byOAuthDevice:
		return "Authorization: Bearer " + c.secrets[c.credential]
	}
	return "Authorization: Basic " + harness.Base64Of(c.address+":"+c.secrets[c.credential])
}

func (c *liveConnection) request(status, line, host string, fields ...string) {
	c.dial("http")
	fields = append(fields, "Connection: close", "Host: "+host, c.authorization(host))
	c.say("HTTP/1.1 "+status, "%s HTTP/1.1\r\n%s\r\n", line, strings.Join(fields, "\r\n"))
}

// upload begins a request whose body never comes. The server asks for it once the user is known.
func (c *liveConnection) upload(line, mediaType string, fields ...string) {
	c.request("100", line, "localhost",
		append(fields, "Content-Type: "+mediaType, "Content-Length: 100", "Expect: 100-continue")...)
}

func (c *liveConnection) socket(host string) {
	c.request("101", "GET /socket", host, "Connection: Upgrade", "Upgrade: websocket",
		"Origin: http://"+host, "Sec-WebSocket-Version: 13",
		"Sec-WebSocket-Key: "+harness.Base64Of("sixteen bytes ok"))
}

// TestRevocationTableHasEveryService fails when a service is added without a kind of connection.
func TestRevocationTableHasEveryService(t *testing.T) {
	t.Parallel()
	covered := map[auth.Service]bool{}
	for _, kind := range connectionKinds {
		covered[kind.service] = true
	}
	for _, service := range auth.Services() {
		if !covered[service] {
			t.Errorf("connectionKinds has no row for the service %s", service)
		}
	}
}
