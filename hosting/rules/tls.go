package rules

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/url"
	"regexp"
	"slices"

	"trivet/internal/auth/remoteauth"
)

// parseTLS sets r.TLS if the rule says which certificates its upstreams have.
func (r *Rule) parseTLS() error {
	switch {
	case r.TLSCA+r.TLSName+r.TLSFingerprint == "":
		return nil
	case len(r.Upstreams) == 0 || slices.ContainsFunc(r.Upstreams, func(u *url.URL) bool { return u.Scheme != "https" }):
		return errors.New("tls-ca, tls-fingerprint and tls-name need a proxy with https://")
	case r.TLSCA != "" && r.TLSFingerprint != "":
		return errors.New("give either tls-ca or tls-fingerprint")
	}
	r.TLS = &tls.Config{ServerName: r.TLSName}
	if r.TLSCA != "" {
		r.TLS.RootCAs = x509.NewCertPool()
		if !r.TLS.RootCAs.AppendCertsFromPEM(indentation.ReplaceAll([]byte(r.TLSCA), nil)) {
			return errors.New("tls-ca has no certificate; paste the text of the PEM file between ''' and '''")
		}
	}
	return remoteauth.Pin(r.TLS, r.TLSFingerprint)
}

var indentation = regexp.MustCompile(`(?m)^[ \t]+`)
