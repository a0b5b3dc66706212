package reports

import (
	"context"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/smtp"
	"trivet/spf/dmarc"
	"trivet/storage"
)

// Verification returns the sender authentication settings for incoming mail.
func (r *Reporter) Verification() *smtp.Verification {
	return &smtp.Verification{
		Resolver:  r.Resolver,
		Monitor:   bool(r.Settings.Monitor),
		Overrides: r.senderOverrides,
		Observe:   r.counter.observe,
	}
}

// senderOverrides returns the local exceptions, which take precedence over domains' DMARC policies.
func (r *Reporter) senderOverrides(ctx context.Context) (smtp.Overrides, error) {
	policies, err := r.Store.SenderPolicies(ctx)
	out := smtp.Overrides{Policies: map[string]dmarc.Policy{}}
	for _, p := range policies {
		if p.Policy != "" {
			out.Policies[p.Domain] = dmarc.Policy(p.Policy)
		}
		if p.Sealer {
			out.Sealers = append(out.Sealers, p.Domain)
		}
	}
	return out, err
}

// SenderChange changes the exception for a sender domain. Nil fields are left unchanged.
type SenderChange struct {
	Domain string  `json:"domain"`
	Policy *string `json:"policy,omitempty"`
	Sealer *bool   `json:"trusted,omitempty"`
}

// setSender changes the exception for a sender domain and returns the result.
func (r *Reporter) setSender(ctx context.Context, in SenderChange) (storage.SenderPolicy, error) {
	domain, err := storage.CanonicalDomain(in.Domain)
	if err != nil {
		return storage.SenderPolicy{}, err
	}
	policies, err := r.Store.SenderPolicies(ctx)
	if err != nil {
		return storage.SenderPolicy{}, err
	}
	p := storage.SenderPolicy{Domain: domain}
	for _, known := range policies {
		if known.Domain == domain {
			p = known
		}
	}
	if in.Policy != nil {
		p.Policy = *in.Policy
	}
	if in.Sealer != nil {
		p.Sealer = *in.Sealer
	}
	return p, r.Store.SetSenderPolicy(ctx, p)
}

// Operations returns the control operations on sender exceptions and received reports.
func (r *Reporter) Operations() map[string]control.Operation {
	return map[string]control.Operation{
		"sender.list": control.Op(func(
			ctx context.Context, _ control.Nothing,
		) ([]storage.SenderPolicy, error) {
			return r.Store.SenderPolicies(ctx)
		}),
		"sender.set":  control.Op(r.setSender),
		"report.list": control.Op(r.listReports),
		"report.show": control.Op(r.showReport),

		"report.tls.list": control.Op(r.listTLSReports),
		"report.tls.show": control.Op(r.showTLSReport),
	}
}

// Feature declares DMARC and TLS reports.
func (r *Reporter) Feature() feature.Part {
	return feature.Part{
		Name:       "reports",
		Operations: r.Operations(),
		Reads:      []string{"report.list", "report.show", "report.tls.list", "report.tls.show", "sender.list"},
		Changes:    []string{"sender.set"},
		Jobs:       feature.Loop("count and send reports", work.External, r.Run),
		None:       feature.Pages | feature.Findings,
	}
}
