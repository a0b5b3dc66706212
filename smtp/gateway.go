package smtp

import (
	"net"
	"net/netip"
	"slices"

	"trivet/auth"
	"trivet/internal/mail/recorded"
	"trivet/internal/mail/submit"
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

// lookBehindGateway makes the hop before a gateway the session's client, until Data returns. The
// reply is nil unless that client is banned.
func (s *session) lookBehindGateway(m *submit.Message) *reply {
	if s.gateways == nil {
		return nil
	}
	client, found := recorded.BeforeRelays(m.Header(), s.gateways.contain)
	if !found {
		return nil
	}

	relay := s.remote
	s.remote = client.IP
	s.helo = helloName(client.Helo)

	source := s.source()
	source.Gateway = relay
	s.transaction.SetSource(source)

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
