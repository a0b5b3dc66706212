package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	"trivet/internal/base/crypt"
	"trivet/node/datadir"
	"trivet/node/pki"
)

// identity holds this node's name and current credentials. Until it has credentials, every
// handshake fails.
type identity struct {
	node    string
	now     func() time.Time // clock for certificate validation; nil: time.Now
	current atomic.Pointer[credentials]
}

// load reads the credentials from a data directory. It does nothing if there are none.
func (i *identity) load(dir datadir.Dir) error {
	cluster := dir.Cluster()
	read := func(name, kind string) ([]byte, error) {
		data, err := crypt.ReadFile(cluster.Path(name))
		if err != nil {
			return nil, err
		}
		der, err := pki.DecodePEM(kind, data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", cluster.Path(name), err)
		}
		return der, nil
	}
	key, err := read(datadir.KeyFile, pki.PEMKey)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	certificate, certificateErr := read(datadir.CertificateFile, pki.PEMCertificate)
	authority, authorityErr := read(datadir.AuthorityFile, pki.PEMCertificate)
	if err := errors.Join(err, certificateErr, authorityErr); err != nil {
		return fmt.Errorf("read this node's certificate: %w", err)
	}
	private, err := x509.ParseECPrivateKey(key)
	if err != nil {
		return fmt.Errorf("read this node's key: %w", err)
	}
	c, err := newCredentials(authority, certificate, private)
	if err != nil {
		return err
	}
	if node, err := nodeOf(c.certificate); err != nil || node != i.node {
		return fmt.Errorf("the certificate in %s belongs to node %q, but this is node %s", cluster,
			node, i.node)
	}
	i.current.Store(c)
	return nil
}

// save writes the credentials to a data directory. The key is written last, so after a crash load
// finds no key, a complete set, or a new certificate for the existing key.
func (c *credentials) save(dir datadir.Dir) error {
	key, err := x509.MarshalECPrivateKey(c.key)
	if err != nil {
		return err
	}
	cluster := dir.Cluster()
	if err := cluster.Create(); err != nil {
		return err
	}
	for _, file := range []struct {
		name    string
		content []byte
		write   func(path string, data []byte) error
	}{
		{datadir.AuthorityFile, pki.EncodePEM(pki.PEMCertificate, c.authority.Raw), datadir.WriteFile},
		{datadir.CertificateFile, pki.EncodePEM(pki.PEMCertificate, c.certificate.Raw), datadir.WriteFile},
		{datadir.KeyFile, pki.EncodePEM(pki.PEMKey, key), crypt.WriteFile},
	} {
		if err := file.write(cluster.Path(file.name), file.content); err != nil {
			return fmt.Errorf("save this node's certificate: %w", err)
		}
	}
	return nil
}

// due reports whether the certificate is missing, not valid yet, or due for renewal.
func (i *identity) due(now time.Time) bool {
	c := i.current.Load()
	return c == nil || c.premature(now) || now.After(c.renewAt())
}

// renew issues and saves a new certificate for this node's key, generating a key if there is none.
func (i *identity) renew(a authority, dir datadir.Dir, now time.Time) error {
	key, err := pki.NewKey()
	if c := i.current.Load(); c != nil {
		key, err = c.key, nil // reuse the key, so the files match after a power cut
	}
	if err != nil {
		return err
	}
	der, err := a.issue(i.node, key.Public(), now)
	if err != nil {
		return err
	}
	c, err := newCredentials(a.certificate.Raw, der, key)
	if err != nil {
		return err
	}
	if err := c.save(dir); err != nil {
		return err
	}
	i.current.Store(c)
	return nil
}

// serverTLS returns the TLS configuration for incoming connections, or nil if this node has no
// certificate yet. A client certificate is optional because a joining node has none. Package raft
// fills in the remaining fields.
func (i *identity) serverTLS() *tls.Config {
	c := i.current.Load()
	if c == nil {
		return nil
	}
	return &tls.Config{
		MinVersion:       tls.VersionTLS13,
		Time:             i.now,
		ClientAuth:       tls.VerifyClientCertIfGiven,
		Certificates:     []tls.Certificate{c.forTLS()},
		ClientCAs:        c.pool(),
		VerifyConnection: i.verifyPeer,
	}
}

// clientTLS returns the TLS configuration for connections to other nodes, or nil if this node has
// no certificate yet.
func (i *identity) clientTLS() *tls.Config {
	c := i.current.Load()
	if c == nil {
		return nil
	}
	return &tls.Config{
		MinVersion:       tls.VersionTLS13,
		Time:             i.now,
		ServerName:       clusterServerName,
		Certificates:     []tls.Certificate{c.forTLS()},
		RootCAs:          c.pool(),
		VerifyConnection: i.verifyPeer,
	}
}

// verifyPeer checks that an already verified peer certificate identifies a node.
func (i *identity) verifyPeer(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return nil // a joining node, which may only use /join
	}
	_, err := nodeOf(state.PeerCertificates[0])
	return err
}
