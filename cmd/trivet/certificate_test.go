package main

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"strings"
	"testing"

	"trivet/cmd/trivet/cli"
	"trivet/internal/testkit/need"
	"trivet/node/config"
	"trivet/node/nodetest"
)

// A refused or silent connection does not keep others from imaps.
func TestSilentHandshakeHoldsUpNobody(t *testing.T) {
	need.FullRun(t)
	t.Setenv("TMPDIR", t.TempDir())
	d, _ := startDemo(t, "--listen=smtp=127.0.0.1:0,imaps=127.0.0.1:0,https=127.0.0.1:0",
		"--imap-connections-per-address=2")

	pem, err := os.ReadFile(d.Trust)
	if err != nil {
		t.Fatal(err)
	}

	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem)

	var silent []net.Conn
	for range 4 { // two are let in, two are refused and never listen to why
		conn, err := net.Dial("tcp", d.Listen[config.ListenIMAPS])
		if err != nil {
			t.Fatal(err)
		}
		silent = append(silent, conn)
	}

	defer func() {
		for _, conn := range silent {
			conn.Close()
		}
	}()

	need.Loopback(t, "127.0.0.2")
	other := &net.Dialer{
		LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)},
		Timeout:   nodetest.Timeout,
	}

	conn, err := tls.DialWithDialer(other, "tcp", d.Listen[config.ListenIMAPS], &tls.Config{
		RootCAs: pool,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	greeting := make([]byte, 5)
	if _, err := conn.Read(greeting); err != nil || string(greeting) != "* OK " {
		t.Errorf("greeting %q, %v, want \"* OK \"", greeting, err)
	}
}

func TestACMEChangesAreChecked(t *testing.T) {
	for _, args := range []string{"--challenge=x", "--directory=http://ca.example.org/",
		"--directory=x", "--email=nobody", "--name=-", "--agree --off", "--root=/dev/null"} {
		var out, errs strings.Builder
		status := run(t.Context(), func() {},
			append([]string{"certificate", "acme", "--data", t.TempDir()}, strings.Fields(args)...),
			cli.Streams{In: strings.NewReader(""), Out: &out, Err: &errs})
		if status != cli.ExitUsage {
			t.Errorf("%s: exit status %d, %s, want %v", args, status, errs.String(), cli.ExitUsage)
		}
	}
}
