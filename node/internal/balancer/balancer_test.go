package balancer

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"trivet/egress"
	"trivet/node/health"
)

const (
	version1  = "PROXY TCP4 192.0.2.7 192.0.2.1 4000 25\r\n"
	signature = "\r\n\r\n\x00\r\nQUIT\n"
	addresses = "\x00\x0c\xc0\x00\x02\x07\xc0\x00\x02\x01\x0f\xa0\x00\x19"
)

func newFront(balancers string) *Front {
	var networks egress.Networks
	networks.Set(balancers)
	return New(networks, slog.New(slog.DiscardHandler))
}

// fromBalancer is a connection from 10.0.0.9.
type fromBalancer struct{ net.Conn }

func (fromBalancer) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 9)} }

func TestHeaders(t *testing.T) {
	for _, test := range []struct{ header, data, client string }{
		{version1, strings.Repeat("x", 1000), "192.0.2.7"},
		{"PROXY TCP6 2001:db8::7 2001:db8::1 4000 25\r\n", "", "2001:db8::7"},
		{signature + "\x21\x11" + addresses, version1, "192.0.2.7"},
		{signature + "\x20\x11" + addresses, "LOCAL", "10.0.0.9"},
		{"PROXY TCP6 ::ffff:192.0.2.7 ::ffff:192.0.2.1 4000 25\r\n", "", "192.0.2.7"},
		{"PROXY UNKNOWN\r\n", "", "10.0.0.9"},
		{"PROXY TCP4 127.0.0.1 127.0.0.1 4000 25\r\n", "", "10.0.0.9"},
		{"", "GET /readyz/leader HTTP/1.0\r\n\r\n", "0.0.0.0"},
		{"", "GET /readyz/mail HTTP/1.0\r\n\r\n", "0.0.0.0"},
		{"", "GET /metrics HTTP/1.0\r\n\r\n", ""},
		{signature + "\x21\x12" + addresses, "UDP", ""},
		{"PROXY TCP4 192.0.2.7\r\n", "GET /readyz HTTP/1.0\r\n\r\n", ""},
	} {
		near, far := net.Pipe()
		defer near.Close()
		go func() {
			sent := test.header + test.data
			io.WriteString(far, sent[:8])
			io.WriteString(far, sent[8:])
		}()
		conn, err := readHeader(fromBalancer{near}, true)
		if (err != nil) != (test.client == "") {
			t.Errorf("%q: %v", test, err)
		}
		if err != nil {
			continue
		}
		data, _ := io.ReadAll(io.LimitReader(conn, int64(len(test.data))))
		if ipOf(conn.RemoteAddr()).String() != test.client || string(data) != test.data {
			t.Errorf("%q: %q from %s", test, data, conn.RemoteAddr())
		}
	}
}

func TestASlowHeaderDelaysNobodyAndSurvivesAHandover(t *testing.T) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := newFront("127.0.0.1").Listen("smtp", socket)
	defer l.Close()
	var conns [2]net.Conn
	for i := range conns {
		if conns[i], err = net.Dial("tcp", l.Addr().String()); err != nil {
			t.Fatal(err)
		}
		defer conns[i].Close()
	}
	for _, conn := range []net.Conn{conns[1], conns[0]} {
		io.WriteString(conn, version1)
		accepted, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		accepted.Close()
		socket.Close()
	}
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after the handover: %v", err)
	}
}

func TestFindings(t *testing.T) {
	for name, test := range map[string]struct {
		balancers, listener, from string
		checks                    int
		want                      string
	}{
		"a balancer":          {"", "imaps", "192.0.2.9", steadyChecks, "seems to hide"},
		"among devices":       {"", "smtp", "10.0.0.66", steadyChecks, "anybody can relay"},
		"one without checks":  {"", "smtp", "10.0.0.9", 0, "seems to hide"},
		"a monitor":           {"", "imaps", "192.0.2.9", 1, ""},
		"the only user":       {"", "imaps", "10.0.0.9", 0, ""},
		"a busy sender":       {"", "smtp", "9.0.0.9", 0, ""},
		"a configured one":    {"10.0.0.9", "smtp", "10.0.0.9", steadyChecks, "are required"},
		"everybody is listed": {"::/0", "smtp", "9.0.0.9", 0, "claim any address"},
	} {
		f, from := newFront(test.balancers), netip.MustParseAddr(test.from)
		for range test.checks {
			f.NoteCheck(from)
		}
		for range leastSenders {
			f.noteSession(test.listener, from)
		}
		var got string
		for _, finding := range f.Findings(func(ip netip.Addr) bool { return ip.String() == "10.0.0.66" }) {
			got += finding.Found.String()
		}
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestSilentBalancerIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFront("192.0.2.9/32")
		expect := func(checker string, want health.Status) {
			t.Helper()

			f.NoteCheck(netip.MustParseAddr(checker))
			if got := f.Findings(nil); len(got) != 1 || got[0].Status != want {
				t.Errorf("after a check by %s: %v, want %s", checker, got, want)
			}
		}

		expect("192.0.2.9", health.OK)
		time.Sleep(time.Minute)
		expect("192.0.2.10", health.Warn)
	})
}
