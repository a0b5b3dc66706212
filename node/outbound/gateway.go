package outbound

import (
	"context"
	"net/netip"
	"slices"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/submit"
	"trivet/node/control"
)

// Gateway is the address or network of a trusted server in front of this one.
type Gateway struct {
	Network string `json:"network"`
}

func (s *Sender) gatewayOperations() map[string]control.Operation {
	add := func(ctx context.Context, in Gateway) (Gateway, error) { return s.setGateway(ctx, in.Network, true) }
	remove := func(ctx context.Context, network string) error {
		_, err := s.setGateway(ctx, network, false)
		return err
	}

	return map[string]control.Operation{
		"gateway.add":    control.Op(add),
		"gateway.list":   control.Op(s.listGateways),
		"gateway.remove": control.Op(control.Removing(remove)),
	}
}

func (s *Sender) setGateway(ctx context.Context, text string, trusted bool) (Gateway, error) {
	network, _ := netip.ParsePrefix(text)
	if ip, err := netip.ParseAddr(text); err == nil {
		network = netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen())
	}
	if !network.IsValid() || network.Addr().Is4In6() {
		return Gateway{}, control.Invalid("gateway", "%q is neither an address such as 192.0.2.7 nor a network such as 192.0.2.0/24", text)
	}

	return Gateway{network.Masked().String()}, s.Store.SetGateway(ctx, network, trusted)
}

func (s *Sender) listGateways(ctx context.Context, _ control.Nothing) ([]Gateway, error) {
	networks, err := s.Store.Gateways(ctx)
	list := []Gateway{}
	for _, network := range networks {
		list = append(list, Gateway{network.String()})
	}
	return list, err
}

// AskShared implements [smtp.Config.AskShared]. A recipient that the other server itself hands over,
// as a gateway, is in neither place.
func (s *Sender) AskShared(ctx context.Context, recipient string, client netip.Addr) *submit.Error {
	q := s.Queue()
	networks, err := s.Store.Gateways(ctx)
	if q == nil || err != nil {
		return submit.ErrStarting
	}

	trusted := slices.ContainsFunc(networks, func(network netip.Prefix) bool { return network.Contains(client) })
	if trusted && q.RoutesTo(ctx, textutil.DomainOf(recipient), client) {
		return &submit.Error{Code: 550, Text: "the recipient would be passed back"}
	}

	answer := q.Ask(ctx, recipient)
	if answer.Code < 400 { // the server accepts the recipient, or is down
		return nil
	}
	return &submit.Error{Code: answer.Code, Enhanced: answer.Enhanced, Text: answer.Text}
}
