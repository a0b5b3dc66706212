package mail

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/test/internal/harness"
)

// handFrom sends a message from an address of loopback, and returns the open session or the refusal.
func handFrom(t *testing.T, client, server, from, to, text string) (*harness.SMTPClient, error) {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
	conn, err := dialer.Dial("tcp", server)
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { conn.Close() })

	c, err := harness.GreetSMTP(conn)
	if err == nil {
		_, err = c.Post(from, []byte(text), [2]string{}, to)
	}
	return c, err
}

// wantReply fails unless err has the text. An empty text stands for no error.
func wantReply(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

// A sensor sends the same alarm to each of three nodes.
func TestEvery250IsAMessage(t *testing.T) {
	t.Parallel()
	cluster := harness.StartCluster(t, 3, harness.ClusterOptions{}, "ann", "bob", "cyd", "dan")
	const date = "Date: Sun, 22 Nov 2026 12:00:00 +0000\r\n"

	for account, c := range map[string]struct {
		fields string
		quits  bool
		stored int
	}{
		"ann": {date, true, 3},
		"bob": {date, false, 1},
		"cyd": {"Message-ID: <1@sensor.example>\r\n", true, 1},
		"dan": {"", false, 3},
	} {
		to := account + "@" + domain
		for _, n := range cluster.Nodes {
			session, err := handFrom(t, outsideAddress, n.At("smtp"), "door@sensor.example", to, c.fields+"Subject: Alarm\r\n\r\nOpen\r\n")
			if err == nil && c.quits {
				err = session.Cmd(221, "QUIT")
			}
			wantReply(t, err, "")
		}

		n := cluster.Nodes[2]
		stored := len(n.Trace(to))
		dropped := strings.Count(string(n.Plain("trace", to)), "dropped as a retry")
		if stored != c.stored || dropped != 3-c.stored {
			t.Errorf("%s: %d messages and %d repeats in the trace, want %d and %d", to, stored, dropped, c.stored, 3-c.stored)
		}
	}
	cluster.Agree()
}

func TestMailThroughAGateway(t *testing.T) {
	t.Parallel()
	const gateway = "127.0.0.5"
	w := harness.NewWorld(t)
	w.Record(`bank.example. 60 IN TXT "v=spf1 ip4:192.0.2.1 -all"`)
	w.Record(`_dmarc.bank.example. 60 IN TXT "v=DMARC1; p=reject"`)
	n := w.Appliance("home.example", "ann")
	hand := func(client, hop, to string) error {
		text := "Received: from out.bank.example (unknown [" + hop + "]) by gw.example with ESMTP\r\n" +
			"Received: from forged (unknown [192.0.2.1]) by out.bank.example\r\n" +
			string(harness.PlainMessage("boss@bank.example", to, "statement"))
		_, err := handFrom(t, client, n.At("smtp"), "boss@bank.example", to, text)
		return err
	}

	wantReply(t, hand(gateway, "192.0.2.1", "ann@home.example"), "DMARC")
	n.Command("", "gateway", "add", gateway)
	wantReply(t, hand(gateway, "192.0.2.1", "ann@home.example"), "")
	n.Arrives("ann@home.example", "from out.bank.example ([192.0.2.1])", "through the gateway "+gateway, "dmarc=pass")

	wantReply(t, hand(gateway, "192.0.2.66", "ann@home.example"), "DMARC")
	wantReply(t, hand(outsideAddress, "192.0.2.1", "ann@home.example"), "DMARC")
	wantReply(t, hand(gateway, "192.0.2.1", "x@far.example"), "Relaying denied")
	n.Wait("blaming the forger", func() bool { return bytes.Contains(n.Command("", "trace", "boss@bank.example"), []byte("192.0.2.66")) })

	n.Command("", "ban", "add", "192.0.2.1")
	wantReply(t, hand(gateway, "192.0.2.1", "ann@home.example"), "banned")

	hidden := plainCase(0)
	hidden.comeFromOutside()
	hidden.recipients = []string{"ann@home.example"}
	for from, want := range map[string]bool{"boss@bank.example": false, "bob@outside.test": true} {
		hidden.header = "Subject: x\nFrom: " + from + "\r\n"
		if got := hidden.converse(n.At("smtp")); got != want {
			t.Errorf("From %s behind a bare LF is accepted: %v, want %v", from, got, want)
		}
	}
}

// tlsRelay starts a smarthost with implicit TLS that serves only 127.0.0.6, and returns its address.
func tlsRelay(t *testing.T, sink *harness.Sink) string {
	certificate, err := tls.LoadX509KeyPair(harness.SiteCertificate(t, "relay.example"))
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{certificate}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			if !strings.HasPrefix(conn.RemoteAddr().String(), "127.0.0.6:") {
				conn.Close()
			}
			go sink.Serve(conn)
		}
	}()
	return l.Addr().String()
}

// rotatingProvider returns the credential file for a provider whose refresh tokens work once.
func rotatingProvider(t *testing.T) string {
	var issued atomic.Int32
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("refresh_token") != fmt.Sprint("refresh", issued.Load()) {
			http.Error(w, `{"error": "invalid_grant"}`, http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "access", "refresh_token": "refresh%d"}`, issued.Add(1))
	}))
	t.Cleanup(provider.Close)

	text := `{"client_id": "c", "refresh_token": "refresh0", "token_uri": "` + provider.URL + `"}`
	return harness.SiteFiles{"oauth.json": text}.Folder(t) + "/oauth.json"
}

func TestSmarthostWithOAuth(t *testing.T) {
	t.Parallel()
	var usedUp atomic.Bool
	sink := &harness.Sink{Behave: func(line string) string {
		switch {
		case strings.HasPrefix(line, "EHLO"):
			return "250-relay\r\n250 AUTH XOAUTH2"
		case line == "AUTH XOAUTH2 "+base64.StdEncoding.EncodeToString([]byte("user=us\x01auth=Bearer access\x01\x01")):
			return "235 Welcome"
		case strings.HasPrefix(line, "MAIL FROM:<>"):
			return "501 Invalid MAIL FROM address provided"
		case strings.HasPrefix(line, "MAIL") && usedUp.Load():
			return "554 5.2.0 SubmissionQuotaExceededException"
		}
		return ""
	}}
	n := harness.NewWorld(t).Appliance("home.example", "ann")
	n.Stop()
	n.Flags = append(n.Flags, "--queue-source-address", "127.0.0.6")
	n.Start()

	set := []string{"route", "set", "*", tlsRelay(t, sink), "--implicit-tls", "--tls", "starttls", "--check", "--user", "us"}
	_, err := n.Try("password", append(set, "--password-stdin")...)
	wantReply(t, err, "--oauth; nothing was changed")
	harness.WantAll(t, string(n.Plain(append(set, "--oauth", rotatingProvider(t))...)), "logged in as us", "need --send-as")

	n.MustSubmit("ann@home.example", "bob@far.example", "first", "")
	n.Wait("sending", func() bool { return len(sink.Got()) == 1 })
	if list := string(n.Command("", "route", "list")); strings.Contains(list, "refresh") {
		t.Errorf("route list shows the credentials: %s", list)
	}

	usedUp.Store(true)
	n.MustSubmit("ann@home.example", "bob@far.example", "second", "")
	n.Wait("blaming the route", func() bool {
		out, _ := n.Try("", "doctor", "--offline") // other findings may fail
		return bytes.Contains(out, []byte("the route for *"))
	})
	out, _ := n.Try("", "doctor", "--no-blocklists") // it finds no outside host in the test's DNS
	harness.WantAll(t, string(out), "logged in as us; from", "SubmissionQuotaExceededException")

	usedUp.Store(false)
	n.Command("", "queue", "retry", "--all")
	n.Wait("sending again", func() bool { return len(sink.Got()) == 2 })
}
