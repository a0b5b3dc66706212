package harness

import (
	"os"
	"path/filepath"
	"testing"

	"trivet/internal/testkit/freeport"
)

// NewTLSNode is a node with the listeners that have TLS, and a file with the
// certificate it shows.
func NewTLSNode(t *testing.T, flags ...string) (n *Node, trust string) {
	t.Helper()
	n = &Node{T: t, Data: t.TempDir(), Flags: flags, Listen: map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t), "http": freeport.Addr(t),
		"imaps": freeport.Addr(t), "https": freeport.Addr(t)}}
	n.Command(Password, "setup", "admin@"+Domain, "--password-stdin", "--hostname", "mail."+Domain, "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	trust = filepath.Join(t.TempDir(), "trust.pem")
	pem := n.Plain("certificate", "show")
	if err := os.WriteFile(trust, pem, 0o600); err != nil {
		t.Fatal(err)
	}
	return n, trust
}

// SiteCertificate makes one for a name, and returns its file and that of its key.
func SiteCertificate(t *testing.T, name string) (cert, key string) {
	dir := t.TempDir()
	cert, key = dir+"/cert.pem", dir+"/key.pem"
	if out, err := Tool(t, "", "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
		"ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN="+name,
		"-addext", "subjectAltName=DNS:"+name, "-keyout", key, "-out", cert); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return cert, key
}
