package cluster

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/url"
	"time"

	"trivet/node/pki"
)

// Certificate lifetimes.
const (
	// authorityLife outlasts any cluster, because every node must join again when the authority's
	// certificate expires.
	authorityLife = 50 * 365 * 24 * time.Hour
	// certificateLife is the lifetime of a node's certificate. The node renews it after two thirds
	// of that time.
	certificateLife = 90 * 24 * time.Hour
)

const (
	// clusterServerName is the DNS name in every node's certificate, so that standard TLS server
	// verification works at any address. The common name identifies the node.
	clusterServerName = "node.trivet.internal"
	nodeScheme        = "trivet"
)

// authority is the cluster's certificate authority. Its key is replicated so that every node can
// renew its own certificate and admit new nodes; every node holds all mail anyway.
type authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

func newAuthority(now time.Time) (authority, error) {
	key, err := pki.NewKey()
	if err != nil {
		return authority{}, err
	}
	template := &x509.Certificate{
		SerialNumber:          pki.NewSerial(),
		Subject:               pkix.Name{CommonName: "Trivet cluster"},
		NotBefore:             now.Add(-pki.ClockAllowance),
		NotAfter:              now.Add(authorityLife),
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return authority{}, fmt.Errorf("make the cluster's certificate authority: %w", err)
	}
	certificate, err := x509.ParseCertificate(der)
	return authority{certificate, key}, err
}

// parseAuthority parses the authority's DER certificate and EC private key.
func parseAuthority(certificate, key []byte) (authority, error) {
	c, err := x509.ParseCertificate(certificate)
	if err != nil {
		return authority{}, fmt.Errorf("the cluster's certificate authority: %w", err)
	}
	k, err := x509.ParseECPrivateKey(key)
	if err != nil {
		return authority{}, fmt.Errorf("the key of the cluster's certificate authority: %w", err)
	}
	return authority{c, k}, nil
}

// hash returns the SHA-256 of the authority's certificate, by which a token identifies it.
func (a authority) hash() [sha256.Size]byte { return sha256.Sum256(a.certificate.Raw) }

// issue returns a DER certificate for a node's public key. It is valid from the same time as the
// authority, so that the other nodes accept it even if now is far ahead.
func (a authority) issue(node string, key crypto.PublicKey, now time.Time) ([]byte, error) {
	template := &x509.Certificate{
		SerialNumber: pki.NewSerial(),
		Subject:      pkix.Name{CommonName: node},
		DNSNames:     []string{clusterServerName},
		URIs:         []*url.URL{nodeURI(node)},
		NotBefore:    a.certificate.NotBefore,
		NotAfter:     now.Add(certificateLife),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, key, a.key)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate for node %s: %w", node, err)
	}
	return der, nil
}

func nodeURI(node string) *url.URL {
	return &url.URL{Scheme: nodeScheme, Host: "node", Path: "/" + node}
}

// seal returns the HMAC of a secret's random part, so that a forged token can be refused before
// anything is written.
func (a authority) seal(random []byte) ([]byte, error) {
	key, err := x509.MarshalECPrivateKey(a.key)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("trivet invitation"))
	mac.Write(random)
	return mac.Sum(nil)[:sealBytes], nil
}

// credentials holds a node's key and certificate, and the issuing authority's certificate.
type credentials struct {
	authority   *x509.Certificate
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// newCredentials parses the certificates, and checks that the node's matches key and is signed by
// the authority.
func newCredentials(authority, certificate []byte, key *ecdsa.PrivateKey) (*credentials, error) {
	ca, err := x509.ParseCertificate(authority)
	if err != nil {
		return nil, fmt.Errorf("the cluster's certificate authority: %w", err)
	}
	leaf, err := x509.ParseCertificate(certificate)
	if err != nil {
		return nil, fmt.Errorf("this node's certificate: %w", err)
	}
	if public, ok := leaf.PublicKey.(*ecdsa.PublicKey); !ok || !public.Equal(key.Public()) {
		return nil, errors.New("this node's certificate does not match its key")
	}
	if err := leaf.CheckSignatureFrom(ca); err != nil {
		return nil, fmt.Errorf("this node's certificate is not from its cluster: %w", err)
	}
	return &credentials{ca, leaf, key}, nil
}

func (c *credentials) pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(c.authority)
	return pool
}

// forTLS returns the TLS certificate. The chain includes the authority, which a joining node
// recognizes by its hash.
func (c *credentials) forTLS() tls.Certificate {
	return tls.Certificate{
		Certificate: [][]byte{c.certificate.Raw, c.authority.Raw},
		PrivateKey:  c.key,
		Leaf:        c.certificate,
	}
}

// renewAt returns the time at which two thirds of the certificate's lifetime have passed.
func (c *credentials) renewAt() time.Time {
	return c.certificate.NotAfter.Add(-certificateLife / 3)
}

// premature reports whether the certificate is not valid yet although a new one would be. Earlier
// releases issued such certificates while their clock was ahead.
func (c *credentials) premature(now time.Time) bool {
	return now.Before(c.certificate.NotBefore) && now.After(c.authority.NotBefore)
}

// nodeOf returns the name of the node that a certificate identifies.
func nodeOf(certificate *x509.Certificate) (string, error) {
	node := certificate.Subject.CommonName
	for _, uri := range certificate.URIs {
		if node != "" && uri.String() == nodeURI(node).String() {
			return node, nil
		}
	}
	return "", fmt.Errorf("the certificate of %q is not a node's", node)
}
