package migrate

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http/httptest"
	"testing"
)

func TestInvalidMailboxNamesAtTheSource(t *testing.T) {
	t.Parallel()
	boxes := map[string]*oldMailbox{"INBOX": holding("inbox")}
	for name, listed := range map[string]string{
		"R&D": `"INBOX.R&D"`, "Q&A": "INBOX.Q&A", "B\xfcro": "{10}\r\nINBOX.B\xfcro",
		"Größe": `"INBOX.Größe"`, "a\r\nb": "{10}\r\nINBOX.a\r\nb",
	} {
		boxes["INBOX."+name] = holding("s")
		boxes["INBOX."+name].listed = listed
	}
	a, server := newAccount(t), newOldServer(t, boxes)
	r := a.run(server.open(t), Options{}, 5, 0, 1)
	says(t, r.Skipped, "the server refused it")
	says(t, r.Notes, `"INBOX.B\xfcro" goes to`)
	a.has("INBOX: inbox", "R&D: s", "Q&A: s", "B\ufffdro: s", "Größe: s")
	a.run(server.open(t), Options{}, 0, 5, 1)
}

func TestInvalidKeywordsAtTheSource(t *testing.T) {
	t.Parallel()
	text := letter("s") + "* 1 FETCH (FLAGS (a]b))\r\n* LIST () \".\" R&D\r\n"
	a := newAccount(t)
	r := a.run(newOldServer(t, map[string]*oldMailbox{
		"INBOX": {messages: []oldMessage{{text: text, flags: `\Seen [todo] work Übung`}}},
	}).open(t), Options{}, 1, 0, 0)
	says(t, r.Notes, `"[todo]" was dropped`, `"Übung" was dropped`)
	a.has(`INBOX: s \Seen work`)
	says(t, []string{a.do("EXAMINE INBOX", "FETCH 1 BODY[]")}, quoteIMAP(text))
}

func TestSourceWithSTARTTLS(t *testing.T) {
	t.Parallel()
	web := httptest.NewTLSServer(nil) // for its certificate
	defer web.Close()
	roots := x509.NewCertPool()
	roots.AddCert(web.Certificate())
	old := &oldServer{boxes: map[string]*oldMailbox{"INBOX.R&D": holding("s")}}
	old.boxes["INBOX.R&D"].listed = "INBOX.R&D"
	for _, c := range []struct {
		greeting, answer string
		roots            *x509.CertPool
		works            bool
	}{
		{"* OK", "* OK wait\r\ntls OK go\r\n* BYE injected", roots, true},
		{"* OK", "tls OK go", x509.NewCertPool(), false},
		{"* OK", "tls BAD unknown", roots, false},
		{"* PREAUTH", "tls OK go", roots, false},
	} {
		address := listen(t, func(conn net.Conn) {
			io.WriteString(conn, c.greeting+" hello\r\n")
			bufio.NewReader(conn).ReadString('\n')
			io.WriteString(conn, c.answer+"\r\n")
			old.serve(tls.Server(conn, web.TLS))
		})
		server, err := ParseServer("imap://example.com")
		must(t, err)
		src := &IMAP{Server: server, User: "ann", Most: 10, roots: c.roots,
			Dial: func(context.Context, string, string) (net.Conn, error) {
				return net.Dial("tcp", address)
			}}
		if err := src.Open(t.Context(), password); (err == nil) != c.works {
			t.Errorf("%s, %q: %v", c.greeting, c.answer, err)
		} else if c.works {
			newAccount(t).run(src, Options{}, 1, 0, 0)
		}
	}
}
