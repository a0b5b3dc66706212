package cluster

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"trivet/node/config"
	"trivet/node/nodetest"
	"trivet/node/pki"
	"trivet/storage"
)

// bareNode is the membership of a first node that has decided nothing yet.
func bareNode(t *testing.T, change ...func(*config.Settings)) *Membership {
	t.Helper()
	r := nodetest.Open(t, change...)
	m := New(r, nil)
	nodetest.Start(t, r, m.Configure)
	return m
}

func TestLoginKeyIsShared(t *testing.T) {
	t.Parallel()
	n := bareNode(t)
	if err := os.WriteFile(n.Dir.SecretFile(), []byte("of an earlier release"), 0o600); err != nil {
		t.Fatal(err)
	}
	key, err := n.readLoginKey(t.Context())
	if err != nil || string(key) != "of an earlier release" {
		t.Fatalf("%q, %v", key, err)
	}
	n.loginKey = key
	if err := n.EnsureShared(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(n.Dir.SecretFile()); err == nil {
		t.Error("the file is still there")
	}
	n.loginKey = []byte("another")
	if err := n.EnsureShared(t.Context()); err != nil { // what was decided stays
		t.Fatal(err)
	}
	if key, err := n.ReadSharedLoginKey(t.Context()); err != nil ||
		string(key) != "of an earlier release" {
		t.Errorf("%q, %v", key, err)
	}
}

func TestAuthorityIsMadeOnce(t *testing.T) {
	t.Parallel()
	n := bareNode(t)
	if _, err := n.authority(t.Context()); storage.KindOf(err) != storage.KindNotFound {
		t.Fatalf("before: %v", err)
	}
	if err := n.renewCertificate(t.Context()); err != nil || n.identity.current.Load() != nil {
		t.Fatalf("a certificate of nobody: %v", err)
	}
	var hashes [2][sha256.Size]byte
	for i := range hashes {
		if err := n.EnsureShared(t.Context()); err != nil {
			t.Fatal(err)
		}
		a, err := n.authority(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		hashes[i] = a.hash()
	}
	if hashes[0] != hashes[1] {
		t.Error("there are two")
	}
	if err := n.renewCertificate(t.Context()); err != nil || n.identity.current.Load() == nil {
		t.Errorf("no certificate: %v", err)
	}
}

// joiner is a machine that asks to be a node.
type joiner struct {
	key     *ecdsa.PrivateKey
	request []byte
}

func newJoiner(t *testing.T) joiner {
	t.Helper()
	key, err := pki.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject: pkix.Name{CommonName: "two"},
	}, key)
	if err != nil {
		t.Fatal(err)
	}
	return joiner{key, request}
}

func joinQuestion() *http.Request { return httptest.NewRequest(http.MethodPost, pathJoin, nil) }

// invited makes an invitation that ends after valid.
func invited(t *testing.T, n *Membership, valid time.Duration) (secret []byte) {
	t.Helper()
	a, err := n.authority(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	made, err := a.newSecret()
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Store.CreateInvitation(t.Context(), sha256.Sum256(made[:]), time.Now().Add(valid),
		true); err != nil {
		t.Fatal(err)
	}
	return made[:]
}

func TestAdmit(t *testing.T) {
	t.Parallel()
	n := bareNode(t)
	if err := n.EnsureShared(t.Context()); err != nil {
		t.Fatal(err)
	}
	secret, one, other := invited(t, n, time.Hour), newJoiner(t), newJoiner(t)
	for range 2 { // the second time its answer was lost
		answer, err := n.admit(joinQuestion(), joinRequest{
			Secret:  secret,
			Node:    "two",
			Request: one.request,
			Level:   storage.Level,
		})
		if err != nil || !answer.Replica || answer.From != "192.0.2.1" {
			t.Fatalf("%+v, %v", answer, err)
		}
		c, err := newCredentials(answer.Authority, answer.Certificate, one.key)
		if err != nil {
			t.Fatal(err)
		}
		if node, err := nodeOf(c.certificate); node != "two" || err != nil {
			t.Errorf("%q, %v", node, err)
		}
	}
	strange, err := testAuthority(t).newSecret()
	if err != nil {
		t.Fatal(err)
	}
	a, _ := n.authority(t.Context())
	unknown, err := a.newSecret()
	if err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name string
		in   joinRequest
		kind storage.Kind
	}{
		{"a token used by another", joinRequest{secret, "three", other.request, storage.Level, false, false, ""},
			storage.KindDenied},
		{"the name of another key", joinRequest{invited(t, n, time.Hour), "two", other.request,
			storage.Level, false, false, ""}, storage.KindExists},
		{"the first node's name", joinRequest{invited(t, n, time.Hour), "one", other.request,
			storage.Level, false, false, ""}, storage.KindExists},
		{"a token that expired", joinRequest{invited(t, n, -time.Second), "three", other.request,
			storage.Level, false, false, ""}, storage.KindDenied},
		{"a token of another cluster", joinRequest{strange[:], "three", other.request,
			storage.Level, false, false, ""}, storage.KindDenied},
		{"a token that was never given out", joinRequest{unknown[:], "three", other.request,
			storage.Level, false, false, ""}, storage.KindDenied},
		{"no token", joinRequest{nil, "three", other.request, storage.Level, false, false, ""}, storage.KindDenied},
		{"no key", joinRequest{invited(t, n, time.Hour), "three", []byte("nonsense"),
			storage.Level, false, false, ""}, storage.KindInvalid},
		{"no name", joinRequest{invited(t, n, time.Hour), "", other.request, storage.Level, false, false, ""},
			storage.KindInvalid},
		{"a name that is a path", joinRequest{invited(t, n, time.Hour), "../three", other.request,
			storage.Level, false, false, ""}, storage.KindInvalid},
		{"an older release", joinRequest{invited(t, n, time.Hour), "three", other.request,
			storage.Level - 1, false, false, ""}, storage.KindInvalid},
	}
	for _, test := range tests {
		if answer, err := n.admit(joinQuestion(), test.in); storage.KindOf(err) != test.kind ||
			answer.Certificate != nil {
			t.Errorf("%s: %v, %d bytes of certificate", test.name, err, len(answer.Certificate))
		}
	}
}

// Whoever makes up secrets does not make the log grow.
func TestMadeUpSecretsAreNotWritten(t *testing.T) {
	t.Parallel()
	n := bareNode(t)
	if err := n.EnsureShared(t.Context()); err != nil {
		t.Fatal(err)
	}
	before := n.Store.Machine().Applied()
	for range 100 {
		secret := make([]byte, secretBytes)
		rand.Read(secret)
		if _, err := n.admit(joinQuestion(), joinRequest{secret, "two", newJoiner(t).request,
			storage.Level, false, false, ""}); storage.KindOf(err) != storage.KindDenied {
			t.Fatal(err)
		}
	}
	if after := n.Store.Machine().Applied(); after != before {
		t.Errorf("%d changes", after-before)
	}
}
