package doctor

import (
	"context"
	"strings"

	"trivet/auth"
	"trivet/node/health"
)

// phones checks for problems that keep phones from syncing calendars and contacts, since phones
// give few diagnostics themselves.
func (d *checkup) phones(ctx context.Context) (findings []health.Finding) {
	check, host := health.Say("dav"), d.node.WebHost()
	warn := func(found, advice health.Phrase) {
		findings = append(findings,
			health.Finding{ID: health.IDOf(found), Check: check, Status: health.Warn, Found: found,
				Advice: advice})
	}
	used, err := d.node.Store.Collections.Totals(ctx)
	if err != nil {
		return failing(check, err)(ctx)
	}
	name := d.node.cluster.Self().Name
	switch _, trusted := d.node.certs.Standing(name); {
	case d.node.ProxyServesHTTPS(): // its certificate is unknown here
	case host == nil && len(used) == 0:
	case host == nil:
		warn(health.Say("dav-no-https"), health.Say("dav-no-https-advice"))
	case d.node.Settings.Demonstrates(): // no phone reaches it
	case !trusted:
		warn(health.Say("dav-untrusted", name), health.Say("self-signed-advice"))
		findings[0].Echo = true // of the finding on the certificate
	case strings.Contains(host(), ":"):
		warn(health.Say("dav-port", host()), health.Say("dav-port-advice"))
	default:
		findings = append(findings,
			health.Finding{Check: check, Status: health.OK, Found: health.Say("dav-ready", host())})
	}
	devices, err := d.node.Store.FailingLogins(ctx, string(auth.ServiceDAV))
	if err != nil {
		return failing(check, err)(ctx)
	}
	for _, device := range devices {
		warn(health.Say("dav-password", device.Remote, device.Address),
			health.Say("dav-password-advice"))
	}
	return findings
}
