package smtp

import (
	"bufio"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xdg-go/scram"

	"trivet/auth"
	"trivet/internal/mail/submit"
	"trivet/spf/dkim"
	"trivet/storage"
	"trivet/storage/message"
)

const testPassword = "correct horse 42"

// fixture is a store that hosts example.org, with one server for incoming mail and one for
// submission.
type fixture struct {
	t                testing.TB
	store            *storage.Store
	dir              string // the store's
	incoming, submit string // addresses
	submission       *Server
}

func newFixture(t testing.TB, change func(*Config)) *fixture {
	t.Helper()
	store, dir := realStore(t)
	ctx := t.Context()
	f := &fixture{t: t, store: store, dir: dir}
	f.must(store.SetQuota(ctx, "bob@example.org", 0, 0))
	v, err := auth.NewVerifier(testPassword)
	f.must(err)

	for _, address := range []string{"alice@example.org", "bob@example.org"} {
		f.must(store.SetPassword(ctx, address, v))
	}

	authenticator := auth.NewAuthenticator(store, auth.Config{Throttle: auth.Throttle{Off: true}})
	both := func(cfg *Config) {
		cfg.Store, cfg.Node, cfg.SpoolDir = store, "n1", t.TempDir()
		cfg.SRSKey = func(context.Context) ([]byte, error) { return []byte("a secret"), nil }
		withTLS(t)(cfg)
		cfg.Limits.AuthDelay = time.Millisecond
		if change != nil {
			change(cfg)
		}
	}

	_, f.incoming = startServer(t, newFakeStore(), both)
	f.submission, f.submit = startServer(t, newFakeStore(), func(cfg *Config) {
		cfg.Auth = authenticator
		both(cfg)
	})
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func plain(user, password string) string {
	return "AUTH PLAIN " + base64.StdEncoding.EncodeToString([]byte("\x00"+user+"\x00"+password)) + "\r\n"
}

// session logs alice in, sends text and returns the codes of the replies to it.
func (f *fixture) session(t *testing.T, text string) string {
	t.Helper()
	got := codes(talk(t, f.submit, "EHLO c.example\r\n"+plain("alice@example.org", testPassword)+text+"QUIT\r\n"))
	got, ok := strings.CutPrefix(got, "220 250 235 ")
	if !ok {
		t.Fatalf("not logged in: %s", got)
	}
	return strings.TrimSuffix(got, " 221")
}

// queued returns the queued recipients with their messages.
func (f *fixture) queued(t *testing.T) []storage.QueueEntry {
	t.Helper()
	list, err := f.store.ListQueue(t.Context(), storage.QueueFilter{})
	f.must(err)
	return list
}

// body reads the text of a queued message.
func (f *fixture) body(t *testing.T, e storage.QueueEntry) string {
	t.Helper()
	b, err := f.store.OpenBody(t.Context(), e.Message.MessageID)
	f.must(err)
	defer b.Close()

	text, err := io.ReadAll(io.NewSectionReader(b, 0, b.Size()))
	f.must(err)
	return string(text)
}

func send(from, to, text string) string {
	out := "MAIL FROM:<" + from + ">\r\n"
	for rcpt := range strings.FieldsSeq(to) {
		out += "RCPT TO:<" + rcpt + ">\r\n"
	}
	return out + "DATA\r\n" + text + "\r\n.\r\n"
}

func TestSubmissionNeedsLogin(t *testing.T) {
	f := newFixture(t, nil)
	for _, test := range []struct{ name, addr, text, want string }{
		{"MAIL first", f.submit, "EHLO c\r\nMAIL FROM:<alice@example.org>\r\nQUIT\r\n", "220 250 530 221"},
		{"AUTH before EHLO", f.submit, plain("alice@example.org", testPassword) + "QUIT\r\n", "220 503 221"},
		{"AUTH twice", f.submit, "EHLO c\r\n" + plain("alice@example.org", testPassword) + plain("alice@example.org", testPassword) + "QUIT\r\n", "220 250 235 503 221"},
		{"AUTH in a transaction", f.submit, "EHLO c\r\n" + plain("alice@example.org", testPassword) + "MAIL FROM:<>\r\nAUTH PLAIN\r\nQUIT\r\n", "220 250 235 250 503 221"},
		{"wrong", f.submit, "EHLO c\r\n" + plain("alice@example.org", "wrong") + "MAIL FROM:<>\r\nQUIT\r\n", "220 250 535 530 221"},
		{"unknown mechanism", f.submit, "EHLO c\r\nAUTH GSSAPI\r\nAUTH\r\nQUIT\r\n", "220 250 504 501 221"},
		{"not base64", f.submit, "EHLO c\r\nAUTH PLAIN !!\r\nAUTH LOGIN\r\n!!\r\nQUIT\r\n", "220 250 501 334 501 221"},
		{"cancelled", f.submit, "EHLO c\r\nAUTH PLAIN\r\n*\r\nAUTH SCRAM-SHA-256\r\n*\r\nQUIT\r\n", "220 250 334 501 334 501 221"},
		{"malformed", f.submit, "EHLO c\r\nAUTH PLAIN =\r\nQUIT\r\n", "220 250 501 221"},
		{"too many", f.submit, "EHLO c\r\n" + strings.Repeat(plain("alice@example.org", "wrong"), 4), "220 250 535 535 535 421"},
		{"on port 25", f.incoming, "EHLO c\r\nAUTH PLAIN\r\nQUIT\r\n", "220 250 502 221"},
		{"bare LF in a response", f.submit, "EHLO c\r\nAUTH PLAIN\r\nAAAA\nQUIT\r\n", "220 250 334 500 221"},
		{"long line", f.submit, "EHLO c\r\nAUTH PLAIN " + strings.Repeat("A", maxAuthLine) + "\r\nQUIT\r\n", "220 250 500 221"},
	} {
		if got := codes(talk(t, test.addr, test.text)); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}

	if got := talk(t, f.incoming, "EHLO c\r\nQUIT\r\n"); strings.Contains(got, "AUTH") || strings.Contains(got, "DSN") {
		t.Errorf("port 25 offers %s", got)
	}
	if got := talk(t, f.submit, "EHLO c\r\nQUIT\r\n"); !strings.Contains(got, "250-AUTH SCRAM-SHA-256 PLAIN LOGIN\r\n") || !strings.Contains(got, "250-DSN\r\n") || strings.Contains(got, "REQUIRETLS") {
		t.Errorf("submission offers %s, want AUTH and DSN without REQUIRETLS", got)
	}
}

// remoteConn is a connection that appears to come from a remote address.
type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 4711}
}

type remoteListener struct{ net.Listener }

func (l remoteListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return remoteConn{c}, nil
}

// serveRemote serves submission to clients that appear to be remote.
func (f *fixture) serveRemote(t *testing.T, implicit bool) string {
	t.Helper()
	c, err := testTLS()
	f.must(err)
	srv := New(Config{Hostname: "mx.example.org", Store: f.store, TLS: c, Limits: DefaultLimits(), Clock: testClock,
		Auth: auth.NewAuthenticator(f.store, auth.Config{}), Logger: slog.New(slog.DiscardHandler)})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	f.must(err)

	serve := srv.Serve
	if implicit {
		serve = srv.ServeTLS
	}

	go serve(remoteListener{l})
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		srv.Shutdown(ctx)
	})
	return l.Addr().String()
}

func TestPasswordsNeedASecureChannel(t *testing.T) {
	f := newFixture(t, nil)
	addr := f.serveRemote(t, false)
	got := talk(t, addr, "EHLO c\r\n"+plain("alice@example.org", testPassword)+"AUTH LOGIN\r\nAUTH SCRAM-SHA-256\r\n*\r\nQUIT\r\n")
	if codes(got) != "220 250 538 538 334 501 221" || strings.Contains(got, "250-AUTH") {
		t.Errorf("in clear: %s, want no offer, and 538 for passwords", got)
	}
}

// overTLS opens a session with TLS, by STARTTLS or at once.
func overTLS(t *testing.T, addr string, implicit bool) (*tls.Conn, *bufio.Reader) {
	t.Helper()
	conn, r := dial(t, addr)
	if !implicit {
		expectCode(t, r, "220")
		io.WriteString(conn, "HELO c\r\n")
		expectCode(t, r, "250")
		io.WriteString(conn, "STARTTLS\r\n")
		expectCode(t, r, "220")
	}

	secure := tls.Client(conn, insecure())
	r = bufio.NewReader(secure)
	if err := secure.Handshake(); err != nil {
		t.Fatal(err)
	}
	if implicit {
		expectCode(t, r, "220")
	}

	io.WriteString(secure, "EHLO c\r\n")
	return secure, r
}

func TestSubmissionOverTLS(t *testing.T) {
	f := newFixture(t, nil)
	for name, implicit := range map[string]bool{"STARTTLS": false, "TLS at once": true} {
		t.Run(name, func(t *testing.T) {
			conn, r := overTLS(t, f.serveRemote(t, implicit), implicit)
			var offered []string
			for {
				line, err := r.ReadString('\n')
				f.must(err)
				offered = append(offered, strings.TrimSpace(line[4:]))
				if line[3] == ' ' {
					break
				}
			}

			whole, unbound := "AUTH SCRAM-SHA-256-PLUS SCRAM-SHA-256 PLAIN LOGIN", "AUTH SCRAM-SHA-256 PLAIN LOGIN"
			if !strings.Contains(strings.Join(offered, "\n"), whole+"\n"+unbound+"\n") ||
				!slices.Contains(offered, "REQUIRETLS") || slices.Contains(offered, "STARTTLS") {
				t.Errorf("offered: %q, want %q and then %q, REQUIRETLS and no STARTTLS", offered, whole, unbound)
			}

			state := conn.ConnectionState()
			binding, err := scram.NewTLSExporterBinding(&state)
			f.must(err)
			client, err := scram.SHA256.NewClient("alice@example.org", testPassword, "")
			f.must(err)
			conversation := client.NewConversationWithChannelBinding(binding)
			first, err := conversation.Step("")
			f.must(err)
			fmt.Fprintf(conn, "AUTH SCRAM-SHA-256-PLUS %s\r\n", base64.StdEncoding.EncodeToString([]byte(first)))

			for !conversation.Done() {
				line, err := r.ReadString('\n')
				f.must(err)

				challenge, err := base64.StdEncoding.DecodeString(strings.TrimSpace(strings.TrimPrefix(line, "334 ")))
				if err != nil {
					t.Fatalf("%q: %v", line, err)
				}

				message, err := conversation.Step(string(challenge))
				f.must(err)
				fmt.Fprintf(conn, "%s\r\n", base64.StdEncoding.EncodeToString([]byte(message)))
			}

			expectCode(t, r, "235")
			io.WriteString(conn, send("alice@example.org", "bob@example.org", "From: alice@example.org\r\nSubject: "+name+"\r\n\r\nx"))
			for _, want := range []string{"250", "250", "354", "250"} {
				expectCode(t, r, want)
			}

			io.WriteString(conn, "STARTTLS\r\nQUIT\r\n")
			expectCode(t, r, "503")

			box := inbox(t, f.store, "bob@example.org")
			if m := box[len(box)-1]; !strings.Contains(m, "with ESMTPSA id ") || !strings.Contains(m, "Subject: "+name) {
				t.Errorf("message %q, want it received with ESMTPSA", m)
			}
		})
	}
}

// Plaintext sent before the handshake must not be executed after it.
func TestSubmissionInjectionBeforeTLS(t *testing.T) {
	f := newFixture(t, nil)
	addr := f.serveRemote(t, false)
	conn, r := dial(t, addr)
	expectCode(t, r, "220")
	io.WriteString(conn, "HELO c\r\n")
	expectCode(t, r, "250")
	io.WriteString(conn, "STARTTLS\r\nEHLO evil\r\nNOOP\r\n")
	expectCode(t, r, "220")
	secure := tls.Client(conn, insecure())
	f.must(secure.Handshake())
	io.WriteString(secure, "QUIT\r\n")

	answer, err := io.ReadAll(secure)
	if err != nil || codes(string(answer)) != "221" {
		t.Errorf("got %q, %v, want only 221", answer, err)
	}
}

func TestSubmissionSenders(t *testing.T) {
	f := newFixture(t, nil)
	ctx := t.Context()
	_, err := f.store.CreateAlias(ctx, "sales@example.org", []string{"alice@example.org"})
	f.must(err)
	_, err = f.store.CreateDomain(ctx, "vanity.example")
	f.must(err)
	f.must(f.store.SetDomainPolicy(ctx, storage.Domain{Name: "vanity.example", AliasOf: "example.org", Delimiter: "+"}))
	f.must(f.store.CreateGroup(ctx, storage.Group{Address: "team@example.org", Owner: "bob@example.org", SendAs: true, Members: []string{"alice@example.org"}}))
	f.must(f.store.CreateGroup(ctx, storage.Group{Address: "news@example.org", Owner: "bob@example.org", Members: []string{"alice@example.org"}}))

	header := func(field string) string { return field + "\r\nSubject: x\r\n\r\nx" }
	for i, test := range []struct{ name, from, text, want string }{
		{"own", "alice@example.org", header("From: Alice <alice@example.org>"), "250 250 354 250"},
		{"capitals", "ALICE@Example.ORG", header("From: alice@example.org"), "250 250 354 250"},
		{"detail", "alice+x@example.org", header("From: alice+y@example.org"), "250 250 354 250"},
		{"alias", "sales@example.org", header("From: Sales <sales@example.org>"), "250 250 354 250"},
		{"domain alias", "alice@vanity.example", header("From: alice@vanity.example"), "250 250 354 250"},
		{"group to send as", "team@example.org", header("From: team@example.org"), "250 250 354 250"},
		{"null sender", "", header("From: alice@example.org"), "250 250 354 250"},
		{"no From", "alice@example.org", header("To: far@elsewhere.example"), "250 250 354 250"},
		{"two own", "alice@example.org", header("From: sales@example.org, alice@example.org"), "250 250 354 250"},
		{"other account", "bob@example.org", "", "550 503 503"},
		{"other domain", "alice@elsewhere.example", "", "550 503 503"},
		{"other group", "news@example.org", "", "550 503 503"},
		{"unknown of ours", "nobody@example.org", "", "550 503 503"},
		{"other From", "alice@example.org", header("From: Bob <bob@example.org>"), "250 250 354 550"},
		{"one of two From", "alice@example.org", header("From: alice@example.org, bob@example.org"), "250 250 354 550"},
		{"From twice", "alice@example.org", header("From: alice@example.org\r\nFrom: bob@example.org"), "250 250 354 550"},
		{"From hidden in a name", "alice@example.org", header(`From: "alice@example.org" <bob@example.org>`), "250 250 354 550"},
		{"From that is none", "alice@example.org", header("From: alice at home"), "250 250 354 550"},
		{"From with no end", "alice@example.org", header("From: <alice@example.org"), "250 250 354 550"},
		{"group in From", "alice@example.org", header("From: all: bob@example.org;"), "250 250 354 550"},
		{"no field", "alice@example.org", "From: alice@example.org\r\nthis is no field\r\nBcc: x@example.net\r\n\r\nx", "250 250 354 550"},
		{"space in a name", "alice@example.org", "From: alice@example.org\r\nA B: c\r\nFrom: bob@example.org\r\n\r\nx", "250 250 354 550"},
		{"Subject twice", "alice@example.org", header("From: alice@example.org\r\nSubject: y"), "250 250 354 550"},
	} {
		text := test.text
		if text == "" {
			text = "MAIL FROM:<" + test.from + ">\r\nRCPT TO:<far@elsewhere.example>\r\nDATA\r\n"
		} else {
			text = send(test.from, "far@elsewhere.example", strings.Replace(text, "Subject: x", fmt.Sprintf("Subject: %d", i), 1))
		}

		if got := f.session(t, text); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}

	if n := len(f.queued(t)); n != 9 {
		t.Errorf("%d messages are queued, want 9", n)
	}
}

// keyRecords is a resolver that publishes the DKIM keys of a store.
type keyRecords struct{ store *storage.Store }

func (k keyRecords) LookupTXT(ctx context.Context, name string) ([]string, error) {
	_, domain, _ := strings.Cut(name, "._domainkey.")
	keys, err := k.store.DKIMKeys(ctx, domain)
	for _, key := range keys {
		if key.Name() == name {
			return []string{key.Record()}, err
		}
	}
	return nil, &net.DNSError{IsNotFound: true}
}

// signedBy returns the domains that have a valid signature on a message.
func (f *fixture) signedBy(t *testing.T, text string) []string {
	t.Helper()
	var verifier dkim.Verifier
	var bodies dkim.Bodies
	split := dkim.Splitter{Begin: func(header dkim.Header) { verifier.Begin(header, &bodies) }, Body: func(p []byte) { bodies.Write(p) }}
	io.WriteString(&split, text)
	f.must(split.Close())

	var domains []string
	for _, r := range verifier.Verify(t.Context(), keyRecords{f.store}) {
		if r.Status != dkim.Pass {
			t.Errorf("signature of %s: %s %s, want %v", r.Domain, r.Status, r.Reason, dkim.Pass)
		}
		domains = append(domains, r.Domain)
	}
	return domains
}

func (f *fixture) giveKey(t *testing.T, domain string) {
	t.Helper()
	_, key, err := ed25519.GenerateKey(rand.Reader)
	f.must(err)
	f.must(f.store.AddDKIMKey(t.Context(), domain, "s1", key, storage.DKIMActive))
}

func TestSubmissionRepairs(t *testing.T) {
	f := newFixture(t, nil)
	f.giveKey(t, "example.org")

	raw := "Received: from old\r\nReturn-Path: <x@y>\r\nBcc: hidden@elsewhere.example,\r\n bob@example.org\r\nSubject: =?utf-8?q?caf=C3=A9?=\r\n" +
		"Sender: bob@example.org\r\nTo: far@elsewhere.example\r\nX-Odd:   kept  \r\n\tas it is\r\n\r\nna\u00efve body\r\n..dot"
	if got := f.session(t, send("alice@example.org", "far@elsewhere.example bob@example.org", raw)); got != "250 250 250 354 250" {
		t.Fatalf("got %v, want 250 250 250 354 250", got)
	}

	entry := f.queued(t)[0]
	box := inbox(t, f.store, "bob@example.org")
	if len(box) != 1 || box[0] != f.body(t, entry) {
		t.Fatalf("bob has %q, want one message, equal to the queued one", box)
	}

	text := box[0]
	for _, want := range []string{"Return-Path: <alice@example.org>\r\nReceived: by mx.example.org with ESMTPA id ",
		"\r\nReceived: from old\r\nSubject: =?utf-8?q?caf=C3=A9?=\r\nSender: <alice@example.org>\r\nTo: far@elsewhere.example\r\nX-Odd:   kept  \r\n\tas it is\r\n" +
			"From: <alice@example.org>\r\nDate: Sun, 22 Nov 2026 14:30:00 +0000\r\nMessage-ID: <", "\r\n\r\nna\u00efve body\r\n.dot\r\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in %q", want, text)
		}
	}

	if strings.Contains(strings.ToLower(text), "hidden") || strings.Contains(text, "x@y") || strings.Contains(text, "c.example") || strings.Contains(text, "127.0.0.1") {
		t.Errorf("a blind copy, a foreign Return-Path or the computer of the user is left: %q", text)
	}
	if !entry.Message.EightBit || entry.Message.UTF8 || entry.Message.Sender != "alice@example.org" {
		t.Errorf("queued %+v, want 8 bits without SMTPUTF8, from alice", entry.Message)
	}

	_, signed, _ := strings.Cut(text, "DKIM-Signature:")
	if got := f.signedBy(t, "DKIM-Signature:"+signed); !slices.Equal(got, []string{"example.org"}) {
		t.Errorf("signed by %v, want example.org", got)
	}
}

// A retry counts once against the limits if it has a Message-ID.
func TestSubmissionRepetition(t *testing.T) {
	f := newFixture(t, nil)
	with := send("alice@example.org", "bob@example.org", "From: alice@example.org\r\nMessage-ID: <1@x>\r\n\r\nx")
	without := send("alice@example.org", "bob@example.org", "From: alice@example.org\r\nSubject: disk full\r\n\r\nx")
	for range 2 {
		f.session(t, with)
		f.session(t, without)
	}

	if n := len(inbox(t, f.store, "bob@example.org")); n != 3 {
		t.Errorf("bob has %d messages, want 3", n)
	}
}

func TestSubmissionParameters(t *testing.T) {
	f := newFixture(t, nil)
	text := "MAIL FROM:<alice@example.org> RET=HDRS ENVID=QQ+2B314159 BODY=8BITMIME SIZE=100 AUTH=<>\r\n" +
		"RCPT TO:<far@elsewhere.example> NOTIFY=SUCCESS,FAILURE ORCPT=rfc822;Far+2Baway@elsewhere.example\r\n" +
		"RCPT TO:<quiet@elsewhere.example> NOTIFY=NEVER\r\nRCPT TO:<bob@example.org> NOTIFY=SUCCESS\r\n" +
		"DATA\r\nFrom: alice@example.org\r\n\r\nx\r\n.\r\n"
	if got := f.session(t, text); got != "250 250 250 250 354 250" {
		t.Fatalf("got %v, want 250 250 250 250 354 250", got)
	}

	queue := f.queued(t)
	if len(queue) != 3 {
		t.Fatalf("queue %+v, want length 3", queue)
	}
	if m := queue[0].Message; m.EnvelopeID != "QQ+2B314159" || m.Return != storage.ReturnHeaders {
		t.Errorf("message %+v, want the given ENVID and RET", m)
	}

	for _, r := range queue {
		switch r.Address {
		case "far@elsewhere.example":
			if r.Notify != storage.NotifySuccess|storage.NotifyFailure || r.Original != "rfc822;Far+2Baway@elsewhere.example" {
				t.Errorf("recipient %+v, want the given NOTIFY and ORCPT", r)
			}
		case "quiet@elsewhere.example":
			if r.Notify != storage.NotifyNever {
				t.Errorf("recipient %+v, want Notify %v", r, storage.NotifyNever)
			}
		case "bob@example.org":
			if r.State != storage.StateSent || r.Notice != storage.NoticeDelivered {
				t.Errorf("local recipient %+v, want it sent, with a notice of delivery", r)
			}
		}
	}

	for _, test := range []struct{ params, want string }{
		{" RET=NONE", "501"}, {" ENVID=", "501"}, {" ENVID=a+zz", "501"}, {" ENVID=" + strings.Repeat("x", storage.MaxEnvelopeID), "250"},
		{" ENVID=" + strings.Repeat("x", storage.MaxEnvelopeID+1), "501"}, {" REQUIRETLS", "501"}, {" HOLDFOR=100", "555"},
		{" RET=FULL RET=FULL", "501"}, {" BODY=BINARYMIME", "555"}, {" AUTH=", "501"},
	} {
		if got := f.session(t, "MAIL FROM:<alice@example.org>"+test.params+"\r\n"); got != test.want {
			t.Errorf("MAIL%s: %s, want %s", test.params, got, test.want)
		}
	}

	for _, test := range []struct{ params, want string }{
		{" NOTIFY=", "501"}, {" NOTIFY=NEVER,SUCCESS", "501"}, {" NOTIFY=SUCCESS,SUCCESS", "501"}, {" NOTIFY=DELAY NOTIFY=DELAY", "501"},
		{" ORCPT=x", "501"}, {" ORCPT=rfc822;", "501"}, {" ORCPT=rfc822;a+0Db", "501"}, {" ORCPT=utf-8;j\\x{FC}r@x", "250"}, {"NOTIFY=NEVER", "501"}, {" BY=10;R", "555"},
	} {
		if got := f.session(t, "MAIL FROM:<alice@example.org>\r\nRCPT TO:<far@elsewhere.example>"+test.params+"\r\n"); got != "250 "+test.want {
			t.Errorf("RCPT%s: %s, want 250 %s", test.params, got, test.want)
		}
	}

	if got := codes(talk(t, f.incoming, "EHLO c\r\nMAIL FROM:<a@x.example> RET=HDRS\r\nMAIL FROM:<a@x.example>\r\nRCPT TO:<bob@example.org> NOTIFY=NEVER\r\nQUIT\r\n")); got != "220 250 555 250 555 221" {
		t.Errorf("port 25: %s, want 220 250 555 250 555 221", got)
	}
}

func TestSubmissionUTF8(t *testing.T) {
	f := newFixture(t, nil)
	for i, test := range []struct {
		text, want string
		utf8       bool
	}{
		{"MAIL FROM:<alice@example.org> SMTPUTF8\r\nRCPT TO:<j\u00fcrgen@elsewhere.example>\r\n", "250 250 354 250", true},
		{"MAIL FROM:<alice@example.org> SMTPUTF8\r\nRCPT TO:<x@b\u00fccher.example>\r\n", "250 250 354 250", false}, // A-labels do
		{"MAIL FROM:<alice@example.org> SMTPUTF8\r\nRCPT TO:<x@elsewhere.example>\r\n", "250 250 354 250", false},
		{"MAIL FROM:<alice@example.org>\r\nRCPT TO:<j\u00fcrgen@elsewhere.example>\r\nRCPT TO:<x@elsewhere.example>\r\n", "250 250 250 354 250", true},
	} {
		if got := f.session(t, test.text+fmt.Sprintf("DATA\r\nFrom: alice@example.org\r\nSubject: %d\r\n\r\nx\r\n.\r\n", i)); got != test.want {
			t.Errorf("%q: %s, want %s", test.text, got, test.want)
		}
		queue := f.queued(t)
		if last := queue[len(queue)-1]; last.Message.UTF8 != test.utf8 {
			t.Errorf("%q: SMTPUTF8 is asked of %s: %v, want %v", test.text, last.Address, last.Message.UTF8, test.utf8)
		}
	}
}

func TestSubmissionLimits(t *testing.T) {
	f := newFixture(t, func(cfg *Config) { cfg.Submission = storage.SubmissionLimit{Messages: 2, Recipients: 4} })
	one := func(i, n int) string {
		return send("alice@example.org", strings.Repeat("far@elsewhere.example ", n), fmt.Sprintf("From: alice@example.org\r\nSubject: %d\r\n\r\nx", i))
	}

	for _, test := range []struct{ text, want string }{
		{one(1, 3), "250 250 250 250 354 250"},
		{one(2, 2), "250 250 452 354 250"},
		{"MAIL FROM:<alice@example.org>\r\n", "450"},
	} {
		if got := f.session(t, test.text); got != test.want {
			t.Errorf("%s, want %s", got, test.want)
		}
	}

	got := talk(t, f.submit, "EHLO c\r\n"+plain("alice@example.org", testPassword)+"MAIL FROM:<alice@example.org>\r\nQUIT\r\n")
	if !strings.Contains(got, "450 4.7.1 You have sent as much as you may in an hour, try again after ") {
		t.Errorf("no time in %q", got)
	}
}

// TestSubmissionSmuggling checks that only CRLF.CRLF ends a message, although users may send bare
// CRs and LFs. Text after any other sequence is not executed.
func TestSubmissionSmuggling(t *testing.T) {
	f := newFixture(t, nil)
	const hidden = "MAIL FROM:<alice@example.org>\r\nRCPT TO:<victim@elsewhere.example>\r\nDATA\r\nhidden\r\n"
	taken := 0
	for _, end := range []string{"\n.\n", "\n.\r\n", "\r\n.\n", "\r.\r", "\r.\r\n", "\r\n.\r", "\r\r\n.\r\r\n", "\r\n\x00.\r\n"} {
		want := "250 250 354 550"
		if !strings.Contains(end, "\x00") {
			want = "250 250 354 250"
			taken++
		}

		text := "MAIL FROM:<alice@example.org>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\nFrom: alice@example.org\r\n\r\nx" + end + hidden + "\r\n.\r\n"
		if got := f.session(t, text); got != want {
			t.Errorf("%q: %s, want %s", end, got, want)
		}
	}

	got := inbox(t, f.store, "bob@example.org")
	if len(f.queued(t)) != 0 || len(got) != taken {
		t.Errorf("%d messages came through to bob, %d elsewhere", len(got), len(f.queued(t)))
	}

	for _, text := range got {
		if !strings.Contains(text, "hidden\r\n") || strings.ContainsAny(strings.ReplaceAll(text, "\r\n", ""), "\r\n") {
			t.Errorf("not all of it, or not mended: %q", text)
		}
	}

	chunked := "From: alice@example.org\r\nBcc: x@y\r\n\r\nx\r\n"
	if got := f.session(t, fmt.Sprintf("MAIL FROM:<alice@example.org>\r\nRCPT TO:<bob@example.org>\r\nBDAT %d LAST\r\n%s", len(chunked), chunked)); got != "250 250 250" {
		t.Errorf("BDAT: %s, want 250 250 250", got)
	}
}

// A message that is too large for memory is spooled to a file.
func TestSubmissionOfALargeMessage(t *testing.T) {
	f := newFixture(t, nil)
	f.giveKey(t, "example.org")

	large := "From: alice@example.org\r\nSubject: large\r\n\r\n" + strings.Repeat(strings.Repeat("x", 70)+"\r\n", 20000)
	if got := f.session(t, send("alice@example.org", "far@elsewhere.example", large)); got != "250 250 354 250" {
		t.Fatalf("got %v, want 250 250 354 250", got)
	}

	text := f.body(t, f.queued(t)[0])
	if !strings.HasPrefix(text, "Received: ") || !strings.HasSuffix(text, large[len("From: alice@example.org\r\nSubject: large\r\n"):]+"\r\n") {
		t.Error("it is not as it was sent")
	}

	_, signed, _ := strings.Cut(text, "DKIM-Signature:")
	if got := f.signedBy(t, "DKIM-Signature:"+signed); len(got) != 1 {
		t.Errorf("signed by %v, want length 1", got)
	}
}

func FuzzDSNParameters(f *testing.F) {
	f.Add("SUCCESS,FAILURE", "rfc822;a+2Bb@x", "QQ+20x")
	f.Add("NEVER", "utf-8;j\\x{fc}", "")
	f.Fuzz(func(t *testing.T, notify, original, id string) {
		if n, ok := submit.ParseNotify(notify); ok && (n == 0 || n&storage.NotifyNever != 0 && n != storage.NotifyNever) {
			t.Errorf("NOTIFY=%s is %b, want NEVER alone or some events", notify, n)
		}
		if isOriginalRecipient(original) && strings.ContainsAny(original, "\r\n\x00") {
			t.Errorf("ORCPT=%q, want it refused", original)
		}
		if _, ok := decodeXtext(id); ok && strings.ContainsAny(id, " \r\n\x00=") {
			t.Errorf("xtext %q, want it refused", id)
		}
	})
}

// TestLinesOfUsers checks that any line from a user goes out in a form that every server accepts,
// with the same content.
func TestLinesOfUsers(t *testing.T) {
	f := newFixture(t, nil)
	f.giveKey(t, "example.org")
	word := strings.Repeat("word ", 400)
	ids := strings.Repeat("<0123456789@example.org> ", 60)

	post := func(raw string) string {
		t.Helper()
		before := len(f.queued(t))
		if got := f.session(t, send("alice@example.org", "far@elsewhere.example", raw)); got != "250 250 354 250" {
			t.Fatalf("%.60q: %s, want 250 250 354 250", raw, got)
		}

		sent := f.queued(t)
		if len(sent) != before+1 {
			t.Fatalf("%d messages are queued, %d were", len(sent), before)
		}
		return f.body(t, slices.MaxFunc(sent, func(a, b storage.QueueEntry) int { return cmp.Compare(a.ID, b.ID) }))
	}

	for name, raw := range map[string]string{
		"LF":              "From: alice@example.org\nSubject: lines\n\none\n..two dots, of which a program doubles one\nthree\n",
		"long references": "From: alice@example.org\r\nReferences: " + ids + "\r\n\r\none\r\n",
		"a long line":     "From: alice@example.org\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n" + word + "ü\r\none\r\n",
	} {
		out := post(raw)
		if !message.ShortLines([]byte(out)) || strings.Contains(strings.ReplaceAll(out, "\r\n", ""), "\n") {
			t.Errorf("%s: goes out as %q", name, out)
		}

		m, err := message.Scan(strings.NewReader(out))
		f.must(err)
		text, err := io.ReadAll(message.DecodeText(m.Root, io.NewSectionReader(strings.NewReader(out), m.Root.BodyOffset, m.Root.BodySize)))
		f.must(err)

		if want := map[string]string{"LF": ".two dots", "long references": "one", "a long line": word + "ü\r\none"}[name]; !strings.Contains(string(text), want) {
			t.Errorf("%s: got the text %q, want it to contain %q", name, text, want)
		}
		if name == "long references" && strings.Count(m.References, "<0123456789@example.org>") != 60 {
			t.Errorf("the references are %q", m.References)
		}
		if !strings.HasPrefix(out, "DKIM-Signature:") && !strings.Contains(out, "\r\nDKIM-Signature:") {
			t.Errorf("%s: not signed", name)
		}
	}

	signed := "From: alice@example.org\r\nMIME-Version: 1.0\r\nContent-Type: multipart/signed; boundary=b; protocol=\"application/pgp-signature\"\r\n\r\n--b\r\n\r\n" +
		word + "\r\n--b\r\nContent-Type: application/pgp-signature\r\n\r\nx\r\n--b--\r\n"
	if out := post(signed); !strings.Contains(out, word) {
		t.Error("what its author signed was changed")
	}
}

func TestSubmissionAcceptsAnyComputerName(t *testing.T) {
	t.Parallel()
	f := newFixture(t, nil)
	for _, hello := range []string{"EHLO Jörgs-PC", "EHLO J\xf6rg", "EHLO Ann's MacBook", "EHLO",
		"EHLO [fe80::1%eth0]", "EHLO (none)", "HELO scanner#2"} {
		for address, want := range map[string]string{f.submit: "220 250 221", f.incoming: "220 250 221"} {
			if hello == "EHLO" && address == f.incoming {
				want = "220 501 221"
			}
			if got := codes(talk(t, address, hello+"\r\nQUIT\r\n")); got != want {
				t.Errorf("%q: got %s, want %s", hello, got, want)
			}
		}
	}
}
