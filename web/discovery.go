package web

import (
	"context"
	"net"
	"net/http"
	"strings"
)

// Services describes a hosted domain's services, for client autoconfiguration and MTA-STS.
type Services struct {
	Domain string // A-labels
	Host   string // host name that clients connect to
	// Ports; 0: not offered.
	IMAPS, IMAP, Submissions, Submission int
	STS                                  STSPolicy
	DAV                                  int // HTTPS port for calendars and contacts
	POP3S, POP3, Sieve                   int

	OAuth string // the issuer at which any program may ask for tokens; empty: none
}

// Directory looks up a domain's services; ok reports whether the domain is hosted here. The domain
// comes from an unauthenticated request.
type Directory func(ctx context.Context, domain string) (s Services, ok bool, err error)

// discovery serves autoconfiguration and MTA-STS. The request, including its Host field, is
// untrusted, so the domain that it names is looked up and the response uses the result.
type discovery struct {
	directory Directory
}

// routes registers the discovery handlers on mux.
func (d *discovery) routes(mux *http.ServeMux) {
	mux.HandleFunc("GET /.well-known/mta-sts.txt", d.serveSTS)
	mux.HandleFunc("GET /mail/config-v1.1.xml", d.serveThunderbird)
	mux.HandleFunc("GET /.well-known/autoconfig/mail/config-v1.1.xml", d.serveThunderbird)
	mux.HandleFunc("GET "+mobileConfigPath, d.serveMobileConfig)

	// Outlook varies the capitalisation of these paths.
	for _, name := range []string{"autodiscover", "Autodiscover", "AutoDiscover"} {
		for _, file := range []string{"autodiscover", "Autodiscover"} {
			mux.HandleFunc("POST /"+name+"/"+file+".xml", d.serveAutodiscover)
			mux.HandleFunc("GET /"+name+"/"+file+".json", d.serveAutodiscoverJSON)
			mux.HandleFunc("GET /"+name+"/"+file+".json/v1.0/{address}", d.serveAutodiscoverJSON)
		}
	}
}

// hostOf returns the request's host in lower case, without the port.
func (*discovery) hostOf(r *http.Request) string {
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// services looks up a domain's services. If it cannot, it writes an error response and returns
// false.
func (d *discovery) services(w http.ResponseWriter, r *http.Request, domain string) (Services, bool) {
	s, ok, err := d.directory(r.Context(), domain)
	switch {
	case err != nil:
		answer(w, http.StatusServiceUnavailable, "not available now; try again later")
		return s, false
	case !ok:
		http.NotFound(w, r)
		return s, false
	}
	return s, true
}

// maxAddress bounds an address that a client sends (RFC 5321 section 4.5.3.1).
const maxAddress = 320

// domainOfAddress returns the part after the last @ of a plausible address. The account is not
// looked up, so that responses do not reveal whether it exists.
func domainOfAddress(address string) (string, bool) {
	at := strings.LastIndexByte(address, '@')
	hasBothParts := at >= 1 && at < len(address)-1
	unprintable := func(r rune) bool { return r <= ' ' || r == 0x7f || r == 0xfffd }
	if !hasBothParts || len(address) > maxAddress || strings.ContainsFunc(address, unprintable) {
		return "", false
	}
	return strings.ToLower(address[at+1:]), true
}
