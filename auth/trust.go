package auth

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/netip"
	"net/url"
	"strings"
	"unicode/utf8"

	"trivet/format/pemtext"
)

// ClientTLS returns a TLS configuration that trusts the PEM certificates in authorities, or the
// system's roots if it is empty.
func ClientTLS(authorities string) (*tls.Config, error) {
	if authorities == "" {
		return &tls.Config{}, nil
	}
	// Releases up to 0.7.0 stored a file in UTF-16 with its zero bytes, and with U+FFFD for its byte order mark.
	if utf8.ValidString(authorities) {
		authorities = strings.NewReplacer("\x00", "", "\ufffd", "").Replace(authorities)
	}

	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pemtext.Clean([]byte(authorities))) {
		return nil, errors.New("the CA is not a certificate in PEM")
	}
	return &tls.Config{RootCAs: roots}, nil
}

// LoopbackHost reports whether the host of a URL is this machine, so that TLS is not needed.
func LoopbackHost(u *url.URL) bool {
	ip, err := netip.ParseAddr(u.Hostname())
	return err == nil && ip.IsLoopback() || u.Hostname() == "localhost"
}

// SecureURL reports whether secrets may be sent to a URL: by https, or by http to this machine.
func SecureURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && u.User == nil && !strings.ContainsAny(text, "# ") &&
		(u.Scheme == "https" || u.Scheme == "http" && LoopbackHost(u))
}
