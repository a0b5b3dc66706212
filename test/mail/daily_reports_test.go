package mail

import (
	"compress/gzip"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/storage/message"
	"trivet/test/internal/harness"
)

// TestDailyReports has a node meet three faulty TLS policies and a domain that wants DMARC reports,
// and reads what it sends them the next day.
func TestDailyReports(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	w.Signed = true
	certificate := selfSignedPEM(t, "mta-sts.bad.example", "mta-sts.trial.example",
		"mx.trial.example")
	serveSTS(w, certificate, map[string]string{"bad.example": "nonsense",
		"trial.example": "version: STSv1\nmode: testing\nmx: other.example\nmax_age: 86400\n"})
	tlsa := "3 1 1 " + strings.Repeat("ab", 32)
	w.Record("_" + w.Port + "._tcp.mx.dane.example. 60 IN TLSA " + tlsa)
	w.Record(`_dmarc.bad.example. 60 IN TXT "v=DMARC1; p=none; rua=mailto:dmarc@bad.example"`)
	dane, bad, trial := w.Sink("dane.example"), w.Sink("bad.example"), w.Appliance("trial.example")
	trial.Stop()
	trial.Flags = append(trial.Flags, "--tls-cert", certificate, "--tls-key", certificate)
	trial.Start()

	n := w.Appliance("one.example")
	n.Command("", "domain", "add", "a-guest.example")
	n.Env = []string{"SSL_CERT_FILE=" + certificate}
	n.Flags = append(n.Flags, "--housekeeping", "200ms")
	ahead := n.WithClock()
	n.MustReceive("bea@bad.example", "postmaster@a-guest.example", "counted", "")
	for name, reader := range map[string]string{"dane": "dane", "bad": "bad", "trial": "bad"} {
		w.Record(fmt.Sprintf(`_smtp._tls.%s.example. 60 IN TXT "v=TLSRPTv1; rua=mailto:tls@%s"`,
			name, reader+".example"))
		n.MustSubmit("admin@one.example", "admin@"+name+".example", name, "")
	}
	n.Wait("left with what DANE forbids", func() bool {
		l := n.Queue().Recipients
		return len(l) == 1 && l[0].Attempts > 0
	})
	// The leader looks for due reports every ten minutes: let those pass every five seconds.
	began := time.Now()
	n.Wait("reporting", func() bool {
		ahead((24*time.Hour + 120*time.Since(began).Truncate(5*time.Second)).String())
		return len(dane.Got()) > 0 && len(bad.Got()) > 3
	})

	for _, c := range []struct {
		domain, want string
		reader       *harness.Sink
	}{
		{"dane.example", `"policy-string":["` + tlsa, dane},
		{"bad.example", "sts-policy-invalid", bad},
		{"trial.example", `"total-failure-session-count":1`, bad},
	} {
		n.Step(c.domain, func(t *testing.T) {
			report := gunzipAttachment(t, sendsTo(n, c.reader, "TLS-Report-Domain: "+c.domain))
			if !strings.Contains(report, c.want) {
				t.Errorf("no %s in %s", c.want, report)
			}
		})
	}
	if report := sendsTo(n, bad, "dmarc@bad.example"); !strings.Contains(report, "d=one.example") {
		t.Errorf("the DMARC report is not in the name of the host's domain: %s", report)
	}
}

// selfSignedPEM writes a certificate and its key into one file.
func selfSignedPEM(t *testing.T, names ...string) (path string) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c := &x509.Certificate{DNSNames: names, NotAfter: time.Now().AddDate(0, 1, 0)}
	public, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "both.pem")
	both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	if err := os.WriteFile(path, both, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// serveSTS publishes the MTA-STS policies of some domains.
func serveSTS(w *harness.World, certificate string, policies map[string]string) {
	const ip = "127.0.0.251"
	l, err := net.Listen("tcp", ip+":443")
	need.Kernel(w.T, "port 443 on loopback", err)
	hosts := http.NewServeMux()
	for name, policy := range policies {
		w.Record("_mta-sts." + name + `. 60 IN TXT "v=STSv1; id=1"`)
		w.Record("mta-sts." + name + ". 60 IN A " + ip)
		hosts.HandleFunc("mta-sts."+name+"/", func(out http.ResponseWriter, _ *http.Request) {
			io.WriteString(out, policy)
		})
	}
	server := &http.Server{Handler: hosts}
	go server.ServeTLS(l, certificate, certificate)
	w.T.Cleanup(func() { server.Close() })
}

func gunzipAttachment(t *testing.T, raw string) string {
	m, err := message.Scan(strings.NewReader(raw))
	if err != nil || len(m.Root.Children) != 2 {
		t.Fatalf("%v: %s", err, raw)
	}
	p := m.Root.Children[1]
	packed, err := message.DecodeBody(p, strings.NewReader(raw[p.BodyOffset:p.End()]))
	if err != nil {
		t.Fatal(err)
	}
	plain, err := gzip.NewReader(packed)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(plain)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
