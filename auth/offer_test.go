package auth

import (
	"net/netip"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestMechanismsAreOfferedOnlyWhereTheyWork(t *testing.T) {
	f := storagetest.NewFixture(t)
	a := NewAuthenticator(f.Store, Config{History: f.Store})
	secret := make([]byte, CRAMSecretLength)
	loggedIn := func(account storage.Account, network string) {
		f.Must(f.RememberLogins(t.Context(), []storage.GoodLogin{{Network: netip.MustParsePrefix(network), Account: account.ID}}))
	}

	person, named, unnamed := f.AddAccount(ann), f.AddAccount("scanner@example.org"), f.AddAccount("fax@example.org")
	f.Must(f.SetPasswordCRAM(t.Context(), named.Address, verifierOfWord(), secret, netip.MustParsePrefix("192.0.2.0/28")))
	f.Must(f.SetPasswordCRAM(t.Context(), unnamed.Address, verifierOfWord(), secret))
	loggedIn(unnamed, "198.51.100.1/32")
	loggedIn(unnamed, "198.51.100.2/32")
	loggedIn(person, "198.51.100.2/32")

	const usual, withCRAM, forDevices = "SCRAM-SHA-256 PLAIN LOGIN", "SCRAM-SHA-256 CRAM-MD5 PLAIN LOGIN", "SCRAM-SHA-256 CRAM-MD5"
	for _, test := range []struct{ name, ip, secure, insecure string }{
		{"a stranger", "203.0.113.1", usual, ""},
		{"a named network", "192.0.2.7", withCRAM, forDevices},
		{"a private network", "10.0.0.7", usual, forDevices},
		{"only the fax's address", "198.51.100.1", withCRAM, forDevices},
		{"the fax's and Ann's address", "198.51.100.2", usual, forDevices},
	} {
		for secure, want := range map[bool]string{true: test.secure, false: test.insecure} {
			if got := strings.Join(a.Mechanisms(t.Context(), Channel{Remote: at(test.ip), Secure: secure}), " "); got != want {
				t.Errorf("%s, secure %v: got %q, want %q", test.name, secure, got, want)
			}
		}
	}
}
