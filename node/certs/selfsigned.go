package certs

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"trivet/format/pemtext"
	"trivet/node/cluster"
	"trivet/node/pki"
	"trivet/storage"
)

// SettingSelfSigned holds the cluster's self-signed certificate and key as PEM. All nodes present
// the same certificate, so a user has to accept it only once.
const SettingSelfSigned = "tls.self-signed"

const (
	// selfSignedLife keeps the validity within 825 days, the most that Apple's clients accept for a
	// user-trusted certificate.
	selfSignedLife = 825*24*time.Hour - pki.ClockAllowance
	// selfSignedRenew is how long before expiry the certificate is reissued with the same key.
	selfSignedRenew = 60 * 24 * time.Hour
)

// loopbackName and loopbackAddresses are in every self-signed certificate, for local clients.
const loopbackName = "localhost"

var loopbackAddresses = []net.IP{net.IPv4(127, 0, 0, 1).To4(), net.IPv6loopback}

// NewSelfSigned returns a self-signed certificate for names, and its key, as PEM. If key is nil, it
// generates one.
func NewSelfSigned(names []string, key *ecdsa.PrivateKey, now time.Time) ([]byte, error) {
	if len(names) == 0 {
		return nil, errors.New("make a self-signed certificate: it needs a name")
	}
	if key == nil {
		made, err := pki.NewKey()
		if err != nil {
			return nil, err
		}
		key = made
	}
	template := selfSignedTemplate(names, now)
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("make a self-signed certificate: %w", err)
	}
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("make a self-signed certificate: %w", err)
	}
	return append(pki.EncodePEM(pki.PEMCertificate, der),
		pki.EncodePEM(pki.PEMKey, private)...), nil
}

func selfSignedTemplate(names []string, now time.Time) *x509.Certificate {
	return &x509.Certificate{
		SerialNumber:          pki.NewSerial(),
		Subject:               pkix.Name{CommonName: names[0]},
		DNSNames:              append(slices.Clone(names), loopbackName),
		IPAddresses:           loopbackAddresses,
		NotBefore:             now.Add(-pki.ClockAllowance),
		NotAfter:              now.Add(selfSignedLife),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		BasicConstraintsValid: true,
	}
}

// EnsureSelfSigned creates the cluster's self-signed certificate, or reissues it with the same key
// if it lacks a name, is not valid yet or expires soon.
func (m *Manager) EnsureSelfSigned(ctx context.Context) error {
	hosts, err := m.cluster.Hosts(ctx)
	if err != nil {
		return err
	}
	service, err := m.LoadNames(ctx)
	if err != nil {
		return err
	}
	for _, name := range service.All() {
		hosts = append(hosts, cluster.Host{Name: name})
	}
	names := cluster.HostNames(hosts)
	before, err := m.Store.Setting(ctx, SettingSelfSigned)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	now := m.Now()
	var key *ecdsa.PrivateKey
	if pair, err := tls.X509KeyPair(before, before); err == nil {
		key, _ = pair.PrivateKey.(*ecdsa.PrivateKey)
		if covers(pair.Leaf, names) && !needsNewDates(pair.Leaf, now, m.cluster.Created(ctx)) {
			return nil
		}
	}
	made, err := NewSelfSigned(names, key, now)
	if err != nil {
		return err
	}
	err = m.Store.SetSetting(ctx, SettingSelfSigned, made)
	if err == nil && m.Keyring != nil {
		m.Keyring.refresh(ctx)
	}
	return err
}

// needsNewDates reports whether leaf expires soon, or was issued while the clock was ahead. If now
// is before the cluster was created, the clock is behind instead.
func needsNewDates(leaf *x509.Certificate, now, created time.Time) bool {
	premature := now.Before(leaf.NotBefore) && now.After(created)
	return premature || now.After(leaf.NotAfter.Add(-selfSignedRenew))
}

// covers reports whether leaf lists all of names.
func covers(leaf *x509.Certificate, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool {
		return !slices.Contains(leaf.DNSNames, name)
	})
}

// PublicPEM returns only the certificate blocks of PEM data, dropping any private key.
func PublicPEM(data []byte) []byte {
	var public bytes.Buffer
	for block, rest := pem.Decode(pemtext.Clean(data)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == pki.PEMCertificate {
			public.Write(pem.EncodeToMemory(block))
		}
	}
	return public.Bytes()
}
