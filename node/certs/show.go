package certs

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"net"
	"time"

	"trivet/node/control"
	"trivet/node/pki"
)

// Details describes a certificate that this node presents.
type Details struct {
	Source    string    `json:"source"` // file, imported, acme or self-signed
	Names     []string  `json:"names"`
	Issuer    string    `json:"issuer"`
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
	SHA256    string    `json:"sha256"`     // of the certificate, hexadecimal
	KeySHA256 string    `json:"key_sha256"` // of the public key, as in a "3 1 1" TLSA record
	PEM       string    `json:"pem"`        // with its chain, without its key
}

// shownCertificate returns the certificate presented for a server name. An empty name stands for a
// client without SNI.
func (m *Manager) shownCertificate(ctx context.Context, in control.Named) (Details, error) {
	pair, err := m.Keyring.Named(ctx, in.Name)
	if err != nil {
		return Details{}, err
	}
	source := SourceACME
	switch pair {
	case m.Keyring.own.Load():
		source = SourceFile
	case m.Keyring.imported.Load():
		source = SourceImported
	case m.Keyring.self.Load():
		source = sourceSelfSigned
	}
	return describe(pair, source), nil
}

// Sources of certificates.
const (
	SourceFile       = "file"
	SourceImported   = "imported"
	SourceACME       = "acme"
	sourceSelfSigned = "self-signed"
)

func describe(pair *tls.Certificate, source string) Details {
	leaf := pair.Leaf
	var chain []byte
	for _, der := range pair.Certificate {
		chain = append(chain, pki.EncodePEM(pki.PEMCertificate, der)...)
	}
	sum := sha256.Sum256(leaf.Raw)
	return Details{
		Source:    source,
		Names:     NamesOf(leaf),
		Issuer:    leaf.Issuer.String(),
		NotBefore: leaf.NotBefore,
		NotAfter:  leaf.NotAfter,
		SHA256:    hex.EncodeToString(sum[:]),
		KeySHA256: keyHash(leaf),
		PEM:       string(chain),
	}
}

// NamesOf returns the DNS names and IP addresses of a certificate.
func NamesOf(leaf *x509.Certificate) []string {
	names := append([]string{}, leaf.DNSNames...)
	for _, ip := range leaf.IPAddresses {
		names = append(names, net.IP.String(ip))
	}
	return names
}

// keyHash returns the hexadecimal SHA-256 of the SubjectPublicKeyInfo: selector 1 and matching type
// 1 of RFC 6698 sections 2.1.2 and 2.1.3.
func keyHash(leaf *x509.Certificate) string {
	sum := sha256.Sum256(leaf.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}
