package mail

import (
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// A domain that tries MTA-STS out, and whose server fails the TLS it offers, gets its mail in clear; a
// node that counts the failure goes on.
func TestPolicyThatIsTriedOut(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	const domain = "example.com" // the certificate of httptest is for the names below it
	broken := w.Sink(domain, func(s *harness.Sink) {
		s.Behave = func(line string) string {
			switch {
			case strings.HasPrefix(line, "EHLO"):
				return "250-sink\r\n250 STARTTLS"
			case line == "STARTTLS":
				return "220 go ahead\r\nthis is no TLS"
			}
			return ""
		}
	})
	w.Record("_mta-sts." + domain + `. 60 IN TXT "v=STSv1; id=1"`)
	w.Record("mta-sts." + domain + ". 60 IN A 127.0.0.250")
	l, err := net.Listen("tcp", "127.0.0.250:443")
	need.Kernel(t, "port 443 on loopback", err)
	fetched := make(chan struct{}, 8)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		w.Write([]byte("version: STSv1\nmode: testing\nmx: mx." + domain + "\nmax_age: 86400\n"))
		fetched <- struct{}{}
	}))
	server.Listener.Close()
	server.Listener = l
	server.StartTLS()
	t.Cleanup(server.Close)
	roots := filepath.Join(t.TempDir(), "roots.pem")
	root := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(roots, root, 0o600); err != nil {
		t.Fatal(err)
	}

	n := w.Appliance("sender.example")
	n.Stop()
	n.Env = []string{"SSL_CERT_FILE=" + roots}
	n.Start()
	from, to := "admin@sender.example", "bob@"+domain
	if _, err := n.Submit(from, harness.PlainMessage(from, to, "tried"), [2]string{}, to); err != nil {
		t.Fatal(err)
	}
	n.Drained()
	if got := broken.Got(); len(got) != 1 || !strings.Contains(got[0].Data, "tried") {
		t.Errorf("it got %+v", got)
	}
	if len(fetched) == 0 {
		t.Error("nobody has asked for the policy")
	}
}
