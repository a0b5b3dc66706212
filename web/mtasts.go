package web

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Modes of an MTA-STS policy (RFC 8461 section 5).
const (
	STSEnforce = "enforce" // do not deliver to a host without a certificate that is valid for its name
	STSTesting = "testing" // deliver, and report
)

// stsAge is how long senders cache a policy: two weeks when enforced, as RFC 8461 section 3.2
// advises, and one day in testing mode.
var stsAge = map[string]time.Duration{STSEnforce: 14 * 24 * time.Hour, STSTesting: 24 * time.Hour}

// STSPolicy is an MTA-STS policy, which lists the hosts that may receive a domain's mail (RFC
// 8461).
type STSPolicy struct {
	Mode string   // STSEnforce or STSTesting
	MX   []string // host names, without final dots
}

// String returns the text of the policy file (RFC 8461 section 3.2).
func (p STSPolicy) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "version: STSv1\r\nmode: %s\r\n", p.Mode)
	for _, mx := range p.MX {
		fmt.Fprintf(&b, "mx: %s\r\n", mx)
	}

	fmt.Fprintf(&b, "max_age: %d\r\n", int(stsAge[p.Mode].Seconds()))
	return b.String()
}

// ID returns the id for the _mta-sts TXT record. It changes with the policy (RFC 8461 section 3.1).
func (p STSPolicy) ID() string {
	sum := sha256.Sum256([]byte(p.String()))
	return hex.EncodeToString(sum[:8])
}

// stsPrefix precedes the domain in the name of the MTA-STS policy host.
const stsPrefix = "mta-sts."

// serveSTS serves the MTA-STS policy of the domain named by the request's host.
func (d *discovery) serveSTS(w http.ResponseWriter, r *http.Request) {
	domain, ok := strings.CutPrefix(d.hostOf(r), stsPrefix)
	if !ok {
		http.NotFound(w, r)
		return
	}

	services, ok := d.services(w, r, domain)
	if !ok {
		return
	}
	answer(w, http.StatusOK, strings.TrimSuffix(services.STS.String(), "\n"))
}
