package antispam

import (
	"time"

	"trivet/smtp"
	"trivet/spam"
	"trivet/spf"
	"trivet/spf/dkim"
	"trivet/spf/dmarc"
)

// MessageResult is the output of `trivet check message --json`. The iprev and SPF results need
// --ip.
type MessageResult struct {
	IPRev   *ReverseResult `json:"iprev,omitempty"`
	SPF     *SPFResult     `json:"spf,omitempty"`      // for --mail-from, or else for --helo
	SPFHelo *SPFResult     `json:"spf_helo,omitempty"` // result for --helo
	DKIM    []DKIMResult   `json:"dkim"`
	ARC     ARCResult      `json:"arc"`
	DMARC   DMARCResult    `json:"dmarc"`
	// Spam is the verdict of the running node, if there is one.
	Spam    *spam.Verdict `json:"spam,omitempty"`
	Problem string        `json:"problem,omitempty"` // why signatures could not be verified
}

// ReverseResult is the result of the reverse DNS check.
type ReverseResult struct {
	Result string `json:"result"`
	Name   string `json:"name,omitempty"`
}

// DKIMResult is the result of one signature.
type DKIMResult struct {
	Result    dkim.Status    `json:"result"`
	Reason    string         `json:"reason,omitempty"`
	Domain    string         `json:"domain,omitempty"`
	Selector  string         `json:"selector,omitempty"`
	Identity  string         `json:"identity,omitempty"`
	Algorithm dkim.Algorithm `json:"algorithm,omitempty"`
	KeyBits   int            `json:"key_bits,omitempty"`
	Testing   bool           `json:"testing,omitempty"`
}

// ARCResult is the result of verifying an ARC chain.
type ARCResult struct {
	Result  string   `json:"result"`
	Reason  string   `json:"reason,omitempty"`
	Domains []string `json:"domains"` // the sealing domains, oldest first
}

// DMARCResult is the result of DMARC, with the policy that applies.
type DMARCResult struct {
	Result       dmarc.Result `json:"result"`
	Reason       string       `json:"reason"`
	Domain       string       `json:"domain,omitempty"`
	Organization string       `json:"organization,omitempty"`
	RecordDomain string       `json:"record_domain,omitempty"`
	Policy       dmarc.Policy `json:"policy"`
	Disposition  dmarc.Policy `json:"disposition"`
	SPFAligned   bool         `json:"spf_aligned"`
	DKIMAligned  bool         `json:"dkim_aligned"`
}

// NewMessageResult returns the JSON form of sender authentication.
func NewMessageResult(a *smtp.Authenticity) MessageResult {
	d := a.DMARC
	out := MessageResult{Problem: a.Problem, DKIM: []DKIMResult{},
		ARC: ARCResult{
			Result:  string(a.ARC.Status),
			Reason:  a.ARC.Reason,
			Domains: append([]string{}, a.ARC.Domains...),
		},
		DMARC: DMARCResult{d.Result, d.Reason, d.Domain, d.Organization, d.RecordDomain, d.Policy,
			d.Disposition, d.SPFAligned, d.DKIMAligned}}
	for _, s := range a.DKIM {
		out.DKIM = append(out.DKIM, DKIMResult{s.Status, s.Reason, s.Domain, s.Selector, s.Identity,
			s.Algorithm, s.KeyBits, s.Testing})
	}
	if a.IP.IsValid() {
		sender, helo := NewSPFResult(a.SPF), NewSPFResult(a.Helo)
		out.IPRev = &ReverseResult{a.Reverse.Result, a.Reverse.Name}
		out.SPF = &sender
		out.SPFHelo = &helo
	}
	return out
}

// CheckTimeout is how long a check may take.
const CheckTimeout = 30 * time.Second

// SPFResult is the output of `trivet check spf --json`.
type SPFResult struct {
	Result spf.Result `json:"result"`
	Reason string     `json:"reason"`
	// Explanation is the domain's exp= text, for the result fail.
	Explanation string `json:"explanation,omitempty"`
	Mechanism   string `json:"mechanism,omitempty"` // the mechanism that matched
	Domain      string `json:"domain"`
	Lookups     int    `json:"lookups"` // terms that caused DNS lookups; the limit is 10
}

// NewSPFResult returns the JSON form of a verdict.
func NewSPFResult(v spf.Verdict) SPFResult {
	return SPFResult{v.Result, v.Reason, v.Explanation, v.Mechanism, v.Domain, v.Lookups}
}
