package doctor

import (
	"cmp"
	"context"

	"trivet/auth"
	"trivet/node/health"
	"trivet/web"
)

func (d *checkup) pop3(ctx context.Context) []health.Finding {
	ports := d.node.Ports()
	return d.clientsOf(ctx, "POP3", auth.ServicePOP3, cmp.Or(ports.POP3S, ports.POP3))
}

func (d *checkup) manageSieve(ctx context.Context) []health.Finding {
	return d.clientsOf(ctx, "ManageSieve", auth.ServiceSieve, d.node.Ports().Sieve)
}

func (d *checkup) jmap(ctx context.Context) []health.Finding {
	return d.clientsOf(ctx, "JMAP", auth.ServiceJMAP, d.node.Ports().DAV) // both are on the HTTPS port
}

// clientsOf reports the port of an optional protocol, and the clients that keep failing to log in.
// Programs that poll run unattended, so nobody else notices.
func (d *checkup) clientsOf(
	ctx context.Context, name string, service auth.Service, port int,
) []health.Finding {
	if port == 0 {
		return nil
	}
	check := web.Verbatim(name)
	clients, err := d.node.Store.FailingLogins(ctx, string(service))
	if err != nil {
		return failing(check, err)(ctx)
	}
	findings := []health.Finding{{Check: check, Status: health.OK,
		Found: health.Say("client-port", port)}}
	for _, c := range clients {
		findings = append(findings, health.Finding{Check: check, Status: health.Warn,
			Found:  health.Say("dav-password", c.Remote, c.Address),
			Advice: health.Say("client-password-advice", name)})
	}
	return findings
}
