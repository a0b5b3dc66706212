package certs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/node/config"
	"trivet/node/pki"
	"trivet/spf/dkim"
)

// savedForms are the ways in which editors and shells save one PEM file.
var savedForms = map[string]func(string) string{
	"byte order mark": func(s string) string { return "\ufeff" + s },
	"UTF-16": func(s string) string {
		return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00"
	},
	"carriage returns": func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
	"indented":         func(s string) string { return "  " + strings.ReplaceAll(s, "\n", "\n  ") },
	"no last newline":  strings.TrimSpace,
}

func certificateAndKey(t *testing.T) (certificate, key string) {
	both, err := NewSelfSigned([]string{"one.example.org"}, nil, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	public := PublicPEM(both)
	return string(public), string(both[len(public):])
}

func keyringOf(t *testing.T, chain, key string) (*Keyring, error) {
	write := func(text string) config.Text {
		path := filepath.Join(t.TempDir(), "file.pem")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return config.Text(path)
	}
	return newKeyring(fixedSettings{}, config.Settings{TLSCert: write(chain), TLSKey: write(key)},
		quiet())
}

func TestPEMAsItIsSaved(t *testing.T) {
	certificate, key := certificateAndKey(t)
	issuer, _ := certificateAndKey(t)
	for form, saved := range savedForms {
		k, err := keyringOf(t, saved(certificate)+saved(issuer), saved(key))
		if err != nil || len(k.own.Load().Certificate) != 2 {
			t.Errorf("%s: the chain is not read whole: %v", form, err)
		}
		if err := (ACMEChange{Roots: new(saved(certificate))}).Check(); err != nil {
			t.Errorf("%s: roots of ACME: %v", form, err)
		}
		if _, err := auth.ClientTLS(saved(certificate)); err != nil {
			t.Errorf("%s: authority of a provider: %v", form, err)
		}
		if _, err := pki.DecodePEM(pki.PEMCertificate, []byte(saved(certificate))); err != nil {
			t.Errorf("%s: certificate of a node: %v", form, err)
		}
		signer, err := dkim.GenerateKey(dkim.Ed25519)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := dkim.MarshalKey(signer)
		if _, err := dkim.UnmarshalKey([]byte(saved(string(text)))); err != nil {
			t.Errorf("%s: %v", form, err)
		}
	}
}

func TestDamagedChainIsRefused(t *testing.T) {
	certificate, key := certificateAndKey(t)
	_, err := keyringOf(t, certificate+certificate[:200], key)
	if err == nil || !strings.Contains(err.Error(), "cut off") {
		t.Error(err)
	}
}
