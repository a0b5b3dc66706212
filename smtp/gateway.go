package smtp

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"trivet/auth"
	"trivet/internal/mail/recorded"
	"trivet/internal/mail/submit"
	"trivet/spf"
	"trivet/spf/dmarc"
	"trivet/storage/queue"
)

// gateways are the networks of the trusted servers in front of this one.
type gateways []netip.Prefix

func (g gateways) contain(ip netip.Addr) bool {
	return slices.ContainsFunc(g, func(network netip.Prefix) bool { return network.Contains(ip) })
}

// gatewaysOf returns all gateways if a client is one of them, and otherwise nil.
func (s *Server) gatewaysOf(client netip.Addr) (gateways, error) {
	if s.cfg.Gateways == nil {
		return nil, nil
	}

	all, err := s.cfg.Gateways(s.ctx)
	if !gateways(all).contain(client) {
		return nil, err
	}
	return all, nil
}

// guard returns the guard for a connection. trusted comes from [Server.gatewaysOf], and is nil unless
// the client is a gateway. A gateway is not blamed for what it passes on.
func (s *Server) guard(trusted gateways) Guard {
	if trusted != nil {
		return noGuard{}
	}
	return s.cfg.Guard
}

// passage is the way of a message through gateways. It is zero for mail from any other client.
type passage struct {
	recorded.Passage
	gateway netip.Addr // the last one
}

// lookBehindGateway makes the hop before a gateway the session's client, until Data returns. The
// reply is nil unless the message is refused.
func (s *session) lookBehindGateway(m *submit.Message) (passage, *reply) {
	if s.gateways == nil {
		return passage{}, nil
	}
	all, err := s.describeGateways()
	if err != nil {
		return passage{}, s.replyTo(err)
	}

	p := passage{recorded.Follow(m.Header(), recorded.Client{IP: s.remote, Helo: s.helo}, all), s.remote}
	if p.Unknown != "" || p.IP == p.gateway {
		return p, nil
	}

	s.remote = p.IP
	s.helo = helloName(p.Helo)

	source := s.source()
	source.Gateway = p.gateway
	s.transaction.SetSource(source)

	if s.gateways.contain(p.IP) {
		return p, nil
	}
	return p, s.admitBehindGateway(p.Client)
}

func (s *session) describeGateways() (all []queue.Gateway, _ error) {
	if details := s.server.cfg.GatewayDetails; details != nil {
		return details.List(s.server.ctx)
	}

	for _, network := range s.gateways {
		all = append(all, queue.Gateway{Name: network.String(), Networks: []netip.Prefix{network}})
	}
	return all, nil
}

// admitBehindGateway blames a gateway's client for unknown recipients, and refuses it if it is banned.
func (s *session) admitBehindGateway(client recorded.Client) *reply {
	guard := s.server.cfg.Guard
	address := &net.TCPAddr{IP: client.IP.AsSlice()}
	for range s.refusals {
		guard.Offend(address, auth.OffenceUnknownRecipient)
	}
	if err := guard.Admit(s.server.ctx, address); err != nil {
		return newReply(451, 4, 7, 0, submit.Printable(err.Error()))
	}
	return nil
}

// withholdSPF makes the results of SPF neutral if the client's address proves nothing. A provider's
// tenants share its addresses, and its fields cannot always be told from theirs.
func (s *Server) withholdSPF(a *Authenticity, authors []string, p passage) {
	hosted := func(domain string) bool { return s.cfg.GatewayDetails.Hosts(s.ctx, domain) }
	neutral := func(v spf.Verdict, why string) spf.Verdict {
		return spf.Verdict{Result: spf.Neutral, Reason: why, Domain: v.Domain}
	}
	const shared = "through a provider's shared networks, only DKIM proves a hosted domain"

	switch {
	case p.Unknown != "":
		a.unjudged = "the client behind the gateway is unknown: " + p.Unknown
	case p.Provider && slices.ContainsFunc(authors, hosted):
		a.unjudged = shared
	case p.Provider && hosted(a.SPF.Domain):
		a.SPF = neutral(a.SPF, shared)
	}

	if a.unjudged != "" {
		a.SPF = neutral(a.SPF, a.unjudged)
		a.Helo = neutral(a.Helo, a.unjudged)
	}
}

// believe lets DMARC pass if it did at the gateway, which may have changed the message since.
func (a *Authenticity) believe(p passage) {
	if a.DMARC.Result != dmarc.Fail || a.unjudged != "" || a.authors != 1 || p.Proven != a.DMARC.Domain {
		return
	}

	a.believed = true
	a.DMARC.Result = dmarc.Pass
	a.DMARC.Reason = "checked by the gateway"
	a.DMARC.Disposition = dmarc.PolicyNone
	a.DMARC.Sampled = false
}

// decideBehindGateway files in Junk what DMARC would refuse, if the right client may not have been judged.
func (s *Server) decideBehindGateway(a *Authenticity, p passage, d Decision, now time.Time) Decision {
	// Some servers add no Received field to their own bounces.
	if p.Unknown != "" && a.MailFrom != "" && a.DMARC.Result != dmarc.Pass && s.cfg.GatewayDetails != nil {
		s.cfg.GatewayDetails.NoteUnknown(p.gateway, p.Unknown)
	}

	switch {
	case a.believed:
		return Decision{Disposition: dmarc.PolicyNone, Override: "trusted_forwarder", Note: a.DMARC.Reason}
	case d.Disposition == dmarc.PolicyReject && (a.unjudged != "" || s.mayBeProviders(a, p, now)):
		return Decision{Disposition: dmarc.PolicyQuarantine, Override: "local_policy", Note: "came through a gateway"}
	}
	return d
}

// mayBeProviders reports whether SPF may have failed only because the envelope is meant for the provider's
// addresses: a user there has forwarded the message, or the client has the provider as its smarthost.
func (s *Server) mayBeProviders(a *Authenticity, p passage, now time.Time) bool {
	if !p.Provider || p.IP == p.gateway {
		return false
	}
	if s.cfg.GatewayDetails.Hosts(s.ctx, a.SPF.Domain) {
		return true
	}

	v := s.cfg.Verification
	ctx, cancel := context.WithTimeout(s.ctx, cmp.Or(v.Time, DefaultVerifyTime))
	defer cancel()

	query := spf.Query{IP: p.gateway, Helo: p.Helo, MailFrom: a.MailFrom, Now: now}
	return a.DMARC.Check(ctx, v.Resolver, dmarc.Input{SPF: spf.Check(ctx, v.Resolver, query)}).Result != dmarc.Fail
}
