package mail

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// openssl s_client, which knows nothing of us, verifies every listener.
func TestEveryListenerShowsTheCertificate(t *testing.T) {
	t.Parallel()
	n, trust := harness.NewTLSNode(t)
	for name, starttls := range map[string]string{"smtp": "smtp", "imap": "imap", "imaps": "", "https": ""} {
		args := []string{"s_client", "-connect", n.At(name), "-CAfile", trust, "-verify_return_error", "-verify_hostname", "mail." + domain, "-brief"}
		if starttls != "" {
			args = append(args, "-starttls", starttls)
		}
		out, err := harness.Tool(t, "", "openssl", args...)
		if err != nil || !strings.Contains(out, "Verification: OK") || !strings.Contains(out, "TLSv1.3") {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
		if out, err := harness.Tool(t, "", "openssl", append(args, "-tls1_1", "-cipher", "ALL:@SECLEVEL=0")...); err == nil {
			t.Errorf("%s: TLS 1.1 is accepted\n%s", name, out)
		}
	}
}

func TestPort25GivesNoTickets(t *testing.T) {
	t.Parallel()
	n, trust := harness.NewTLSNode(t)
	for name, want := range map[string]bool{"smtp": false, "imap": true} {
		out, err := harness.Tool(t, "", "openssl", "s_client", "-connect", n.At(name), "-CAfile", trust, "-starttls", name, "-tls1_2")
		if err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
		if got := strings.Contains(out, "TLS session ticket:"); got != want {
			t.Errorf("%s: ticket %v, want %v\n%s", name, got, want, out)
		}
	}
}

// curl and Python's imaplib read mail over TLS, trusting what `certificate show` printed.
func TestClientsReadOverTLS(t *testing.T) {
	t.Parallel()
	n, trust := harness.NewTLSNode(t)
	login := "admin@" + domain + ":" + password
	for _, args := range [][]string{
		{"--user", login, "imaps://" + n.At("imaps") + "/"},
		{"--ssl-reqd", "--user", login, "imap://" + n.At("imap") + "/"},
		{"https://" + n.At("https") + "/readyz"},
	} {
		out, err := harness.Tool(t, "", "curl", append([]string{"-sS", "--cacert", trust}, args...)...)
		if err != nil || !strings.Contains(out, "INBOX") && !strings.Contains(out, "ready") {
			t.Errorf("curl %v: %v\n%s", args, err, out)
		}
		if out, err := harness.Tool(t, "", "curl", append([]string{"-sS"}, args...)...); err == nil {
			t.Errorf("curl %v trusts anything:\n%s", args, out)
		}
	}
	out, err := harness.Tool(t, "", "curl", "-sS", "-o", "/dev/null", "-w", "%{http_version}", "--cacert", trust, "https://"+n.At("https")+"/readyz")
	if err != nil || out != "2" {
		t.Errorf("HTTP version %s, %v", out, err)
	}
	script := `
import imaplib, ssl, sys
host, port = sys.argv[1].rsplit(":", 1)
context = ssl.create_default_context(cafile=sys.argv[2])
mail = imaplib.IMAP4_SSL(host, int(port), ssl_context=context)
mail.login(sys.argv[3], sys.argv[4])
print(mail.select("INBOX"))
mail.logout()
`
	if out, err := harness.Tool(t, script, "python3", "-", n.At("imaps"), trust, "admin@"+domain, password); err != nil || !strings.Contains(out, "OK") {
		t.Errorf("python: %v\n%s", err, out)
	}
}

// A certificate of one's own is shown, and shown anew when the files change.
func TestOwnCertificate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	issue := func(name string) {
		t.Helper()
		out, err := harness.Tool(t, "", "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN="+name,
			"-addext", "subjectAltName=DNS:"+name, "-keyout", key, "-out", cert)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	issue("one.test.example")
	n, _ := harness.NewTLSNode(t, "--tls-cert", cert, "--tls-key", key)
	subject := func() string {
		out, _ := harness.Tool(t, "", "openssl", "s_client", "-connect", n.At("imaps"))
		return out
	}
	if out := subject(); !strings.Contains(out, "CN = one.test.example") {
		t.Errorf("shown:\n%s", out)
	}
	issue("two.test.example")
	n.Wait("showing the new certificate", func() bool { return strings.Contains(subject(), "CN = two.test.example") })

	n.Stop()
	if err := os.Remove(key); err != nil {
		t.Fatal(err)
	}
	n.Launch()
	<-n.Exited
	if log := n.Log.String(); !strings.Contains(log, "tls-key") || !strings.Contains(log, "no such file") {
		t.Errorf("it says:\n%s", log)
	}
}
