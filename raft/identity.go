package raft

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// The protocols on the cluster port, selected by ALPN.
const (
	protocolRaft = "trivet-raft" // the Raft library's own stream
	protocolRPC  = "h2"          // everything else, HTTP/2
)

var (
	errNoCertificate = errors.New("a certificate of this cluster is required")
	errForeign       = errors.New("the node belongs to another cluster")
)

// certificateID returns the node ID in a verified certificate, or "".
func certificateID(cert *x509.Certificate) string {
	for _, uri := range cert.URIs {
		if uri.Scheme == "trivet" && uri.Host == "node" {
			return strings.TrimPrefix(uri.Path, "/")
		}
	}
	return cert.Subject.CommonName
}

// peerOf returns the ID of the remote node, or "" if it presented no certificate.
func peerOf(state *tls.ConnectionState) string {
	if state == nil || len(state.VerifiedChains) == 0 {
		return ""
	}
	return certificateID(state.PeerCertificates[0])
}

// PeerID returns the ID of the node that sent a request to one of Config.Handlers, or "" if it
// presented no certificate.
func PeerID(r *http.Request) string { return peerOf(r.TLS) }

// serverTLS returns the configuration for accepted connections. A client without a certificate can
// reach only Config.Public; one with an invalid certificate fails the handshake.
func (c Config) serverTLS() (*tls.Config, error) {
	base := c.ServerTLS()
	if base == nil || base.ClientCAs == nil {
		return nil, errors.New("setting ServerTLS gives no ClientCAs")
	}

	config := base.Clone()
	config.MinVersion = tls.VersionTLS13
	config.NextProtos = []string{protocolRaft, protocolRPC}
	config.ClientAuth = tls.VerifyClientCertIfGiven
	config.SessionTicketsDisabled = true
	return config, nil
}

// clientTLS returns the configuration for a connection to the node id. An empty id accepts any
// node.
func (c Config) clientTLS(id, protocol string) (*tls.Config, error) {
	base := c.ClientTLS()
	if base == nil || base.RootCAs == nil {
		return nil, errors.New("setting ClientTLS gives no RootCAs")
	}

	config := base.Clone()
	config.MinVersion = tls.VersionTLS13
	config.NextProtos = []string{protocol}

	// Nodes are identified by ID, not by host name, so verifyServer replaces the standard check.
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(state tls.ConnectionState) error { return verifyServer(base, state, id, protocol) }
	return config, nil
}

// verifyServer checks that the server has a certificate of this cluster for the node id, or for any
// node if id is empty, and has agreed to the protocol.
func verifyServer(base *tls.Config, state tls.ConnectionState, id, protocol string) error {
	if len(state.PeerCertificates) == 0 {
		return errNoCertificate
	}

	options := x509.VerifyOptions{Roots: base.RootCAs, Intermediates: x509.NewCertPool(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	if base.Time != nil {
		options.CurrentTime = base.Time()
	}

	for _, cert := range state.PeerCertificates[1:] {
		options.Intermediates.AddCert(cert)
	}

	if _, err := state.PeerCertificates[0].Verify(options); err != nil {
		if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown && certificateID(state.PeerCertificates[0]) == id {
			return fmt.Errorf("%w: %w", errForeign, err)
		}
		return err
	}

	switch got := certificateID(state.PeerCertificates[0]); {
	case got == "":
		return errors.New("the certificate has no node ID")
	case id != "" && got != id:
		return fmt.Errorf("node %q answers where %q is expected", got, id)
	}

	if state.NegotiatedProtocol != protocol {
		return fmt.Errorf("the peer did not negotiate protocol %q", protocol)
	}
	return nil
}
