package queue

import (
	"crypto/tls"
	"crypto/x509"
	"errors"

	"trivet/internal/mail/opportunistic"
)

// assurance is the level of encryption and authentication of a connection.
type assurance uint8

const (
	assuredNothing   assurance = iota // cleartext
	assuredEncrypted                  // unauthenticated TLS
	assuredName                       // TLS with a publicly trusted certificate for the name
	assuredDANE                       // TLS authenticated by DANE (RFC 7672)
)

var assuranceNames = [...]string{"no TLS", "TLS", "verified TLS", "DANE-verified TLS"}

func (a assurance) String() string { return assuranceNames[a] }

// tlsResult is a result type of RFC 8460 section 4.3. It is empty for a successful session.
type tlsResult string

const (
	resultNoSTARTTLS  tlsResult = "starttls-not-supported"
	resultHost        tlsResult = "certificate-host-mismatch"
	resultExpired     tlsResult = "certificate-expired"
	resultNotTrusted  tlsResult = "certificate-not-trusted"
	resultValidation  tlsResult = "validation-failure"
	resultTLSA        tlsResult = "tlsa-invalid"
	resultDNSSEC      tlsResult = "dnssec-invalid"
	resultDANE        tlsResult = "dane-required"
	resultPolicyFetch tlsResult = "sts-policy-fetch-error"
	resultPolicyBad   tlsResult = "sts-policy-invalid"
	resultPolicyCert  tlsResult = "sts-webpki-invalid"
)

// tlsFailure classifies a handshake error.
func tlsFailure(err error) tlsResult {
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var unknown x509.UnknownAuthorityError
	switch {
	case errors.Is(err, errNoTLSAMatch):
		return resultTLSA
	case errors.As(err, &name):
		return resultHost
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return resultExpired
	case errors.As(err, &unknown), errors.As(err, &invalid):
		return resultNotTrusted
	}
	return resultValidation
}

// tlsConfig returns the TLS configuration for a host. The handshake fails unless the host passes
// the authentication that the route requires.
func (q *Queue) tlsConfig(h *host, r *route) *tls.Config {
	config := &tls.Config{ServerName: h.name, MinVersion: tls.VersionTLS12, RootCAs: q.cfg.RootCAs,
		// VerifyConnection below checks the certificate where a policy requires it.
		InsecureSkipVerify: true}
	switch {
	case len(h.tlsa) > 0:
		config.VerifyConnection = func(state tls.ConnectionState) error { return verifyTLSA(h, r.domain, state, q.cfg.Now()) }
	case r.needs >= assuredName:
		config.VerifyConnection = func(state tls.ConnectionState) error { return q.verifyName(h.name, state) }
	case !h.encrypt:
		config.MinVersion = tls.VersionTLS10
		config.CipherSuites = opportunistic.CipherSuites()
	}
	return config
}

// verifyName checks a chain against the public authorities.
func (q *Queue) verifyName(name string, state tls.ConnectionState) error {
	options := x509.VerifyOptions{Roots: q.cfg.RootCAs, DNSName: name, CurrentTime: q.cfg.Now(), Intermediates: x509.NewCertPool()}
	for _, c := range state.PeerCertificates[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := state.PeerCertificates[0].Verify(options)
	return err
}

// wouldFail returns the failure that an MTA-STS policy in testing mode would cause if it were
// enforced (RFC 8461 section 5), or "" if there is none.
func (q *Queue) wouldFail(r *route, h *host, state tls.ConnectionState) tlsResult {
	if !r.testing || len(h.tlsa) > 0 {
		return ""
	}
	if h.outsidePolicy {
		return resultValidation
	}
	if err := q.verifyName(h.name, state); err != nil {
		return tlsFailure(err)
	}
	return ""
}

// assure returns the assurance level of a completed handshake.
func (q *Queue) assure(h *host, state *tls.ConnectionState) assurance {
	switch {
	case state == nil:
		return assuredNothing
	case len(h.tlsa) > 0:
		return assuredDANE
	case !opportunistic.IsWeak(state) && q.verifyName(h.name, *state) == nil:
		return assuredName
	}
	return assuredEncrypted
}
