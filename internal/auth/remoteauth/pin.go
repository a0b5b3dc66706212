package remoteauth

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// Fingerprint returns the SHA-256 fingerprint of a certificate, as OpenSSL and browsers show it.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return withColons(sum[:])
}

func withColons(sum []byte) string { return strings.ReplaceAll(fmt.Sprintf("% X", sum), " ", ":") }

// ParsePin converts a fingerprint as people copy it to the form of [Fingerprint]. It may be empty.
func ParsePin(text string) (string, error) {
	digits := strings.ToLower(text[strings.LastIndexByte(text, '=')+1:])
	digits = strings.NewReplacer("sha256", "", ":", "", " ", "").Replace(strings.TrimSpace(digits))
	sum, err := hex.DecodeString(digits)
	if text != "" && (err != nil || len(sum) != sha256.Size) {
		return "", fmt.Errorf("%.120q is not a SHA-256 fingerprint; "+
			"get it with 'openssl x509 -noout -fingerprint -sha256 -in FILE'", text)
	}
	return withColons(sum), nil
}

// Pin makes c accept only the certificate with this fingerprint, whatever its issuer, names and
// dates. An empty fingerprint changes nothing.
func Pin(c *tls.Config, fingerprint string) error {
	pin, err := ParsePin(fingerprint)
	if pin == "" {
		return err
	}
	c.InsecureSkipVerify = true // VerifyConnection replaces the usual check
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if Fingerprint(s.PeerCertificates[0]) == pin {
			return nil
		}
		return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates,
			Err: errors.New("it is not the pinned certificate")}
	}
	return nil
}

// Untrusted returns the fingerprint of the certificate that err refuses, or "" for other errors.
func Untrusted(err error) string {
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && len(e.UnverifiedCertificates) > 0 {
		return Fingerprint(e.UnverifiedCertificates[0])
	}
	return ""
}

// SuggestPin adds the next step on the command line to an error about a certificate.
func SuggestPin(err error) error {
	if fingerprint := Untrusted(err); fingerprint != "" {
		return fmt.Errorf("%w; if the server's operator confirms this SHA-256 fingerprint, add --pin %s",
			err, fingerprint)
	}
	return err
}
