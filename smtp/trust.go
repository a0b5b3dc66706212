package smtp

import (
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"trivet/spf/arc"
	"trivet/spf/dkim"
	"trivet/spf/dmarc"
)

// Trust sets the domains whose ARC seals count in [Authenticity.Proven]. Other seals prove nothing,
// because anybody can add one.
func (a *Authenticity) Trust(sealers []string) { a.sealer = a.trustedSealer(sealers) }

// signingOrganization returns the author's registered domain if the author's domain has no DMARC
// record, and it or a parent domain has signed the message. Otherwise it returns "".
func (a *Authenticity) signingOrganization() string {
	if a.DMARC.Result != dmarc.None || a.authors != 1 {
		return ""
	}

	organization, err := publicsuffix.EffectiveTLDPlusOne(a.DMARC.Domain)
	if err != nil {
		return ""
	}

	for _, signature := range a.DKIM {
		// A sibling domain does not count: one provider's tenants could then vouch for each other.
		signer := "." + strings.ToLower(signature.Domain)
		if signature.Status == dkim.Pass && strings.HasSuffix("."+a.DMARC.Domain, signer) &&
			strings.HasSuffix(signer, "."+organization) {
			return organization
		}
	}
	return ""
}

// trustedSealer returns the domain of the last ARC seal if it is one of sealers and attests a DMARC
// pass. Otherwise it returns "".
func (a *Authenticity) trustedSealer(sealers []string) string {
	n := len(a.ARC.Domains)
	if a.ARC.Status != arc.Pass || n == 0 || !slices.Contains(sealers, a.ARC.Domains[n-1]) {
		return ""
	}

	for method := range strings.SplitSeq(a.ARC.Results[n-1], ";") {
		result, _, _ := strings.Cut(strings.TrimSpace(method), " ")
		if strings.EqualFold(result, "dmarc=pass") {
			return a.ARC.Domains[n-1]
		}
	}
	return ""
}
