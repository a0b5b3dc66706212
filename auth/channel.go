package auth

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"net"

	"github.com/xdg-go/scram"

	"trivet/internal/base/socket"
)

// Channel is the connection that a client logs in over.
type Channel struct {
	Remote net.Addr
	// TLS is the established TLS connection, or nil. It must come from [ServerTLS] to support
	// tls-server-end-point binding.
	TLS *tls.Conn
	// Secure reports that the connection is safe from eavesdropping, by TLS or because it is
	// [Protected]. Otherwise only old devices can log in.
	Secure bool
	// BindingUnlisted omits SCRAM-SHA-256-PLUS from Mechanisms but still accepts it. Some clients,
	// such as mutt with GNU SASL, pick the strongest listed mechanism and give up when it fails.
	BindingUnlisted bool
	// Service is the service being accessed. If it is empty, scoped app passwords are refused.
	Service Service
	// User is a user name given before the SASL exchange, as in PostgreSQL. It overrides the name
	// in SCRAM messages.
	User string
}

// The channel bindings.
const (
	bindingExporter = "tls-exporter"         // RFC 9266
	bindingEndPoint = "tls-server-end-point" // RFC 5929 section 4
)

// bound reports whether the channel supports SCRAM channel binding.
func (c Channel) bound() bool {
	if _, ok := c.binding(bindingExporter); ok {
		return true
	}
	_, ok := c.binding(bindingEndPoint)
	return ok
}

// binding returns the channel binding data of the given type, if available.
func (c Channel) binding(kind string) (scram.ChannelBinding, bool) {
	if c.TLS == nil {
		return scram.ChannelBinding{}, false
	}
	switch kind {
	case bindingExporter:
		state := c.TLS.ConnectionState()
		b, err := scram.NewTLSExporterBinding(&state) // fails below TLS 1.3 without an extended master secret
		return b, err == nil
	case bindingEndPoint:
		shown, ok := c.TLS.NetConn().(*certConn)
		if !ok || shown.leaf == nil {
			return scram.ChannelBinding{}, false
		}
		digest, ok := endPointDigest(shown.leaf)
		return scram.ChannelBinding{Type: bindingEndPoint, Data: digest}, ok
	}
	return scram.ChannelBinding{}, false
}

// endPointDigest hashes a certificate with its signature's hash function, using SHA-256 for MD5 and
// SHA-1 (RFC 5929 section 4.1). It returns false for Ed25519, which has none.
func endPointDigest(leaf *x509.Certificate) ([]byte, bool) {
	h := crypto.SHA256
	switch leaf.SignatureAlgorithm {
	case x509.SHA384WithRSA, x509.SHA384WithRSAPSS, x509.ECDSAWithSHA384:
		h = crypto.SHA384
	case x509.SHA512WithRSA, x509.SHA512WithRSAPSS, x509.ECDSAWithSHA512:
		h = crypto.SHA512
	case x509.PureEd25519, x509.UnknownSignatureAlgorithm:
		return nil, false
	}
	digest := h.New()
	digest.Write(leaf.Raw)
	return digest.Sum(nil), true
}

// certConn records the server certificate presented on a connection. crypto/tls exposes only the
// peer's certificates.
type certConn struct {
	net.Conn
	leaf *x509.Certificate
}

func (s *certConn) CloseWrite() error { return socket.CloseWrite(s.Conn) }

// ServerTLS is like tls.Server, for a configuration from [RecordCertificate].
func ServerTLS(conn net.Conn, config *tls.Config) *tls.Conn {
	return tls.Server(&certConn{Conn: conn}, config)
}

// RecordCertificate returns a copy of config that records the certificate presented on each
// [ServerTLS] connection. Call it once and not per connection, because session tickets belong to a
// configuration. A resumed session presents no certificate.
func RecordCertificate(config *tls.Config) *tls.Config {
	recorded := config.Clone()
	choose := certificateChooser(config)
	recorded.Certificates = nil
	recorded.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		certificate, err := choose(hello)
		if s, ok := hello.Conn.(*certConn); ok && err == nil && certificate != nil {
			s.leaf = leafOf(certificate)
		}
		return certificate, err
	}
	return recorded
}

// certificateChooser reproduces how crypto/tls chooses from GetCertificate and Certificates.
func certificateChooser(config *tls.Config) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	ask, own := config.GetCertificate, config.Certificates
	return func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if ask != nil && (hello.ServerName != "" || len(own) == 0) {
			if certificate, err := ask(hello); certificate != nil || err != nil {
				return certificate, err
			}
		}
		for i := range own {
			if hello.SupportsCertificate(&own[i]) == nil {
				return &own[i], nil
			}
		}
		if len(own) == 0 {
			return nil, nil
		}
		return &own[0], nil
	}
}

func leafOf(c *tls.Certificate) *x509.Certificate {
	if c.Leaf != nil || len(c.Certificate) == 0 {
		return c.Leaf
	}
	leaf, err := x509.ParseCertificate(c.Certificate[0])
	if err != nil {
		return nil
	}
	return leaf
}
