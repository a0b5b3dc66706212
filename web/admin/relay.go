package admin

import (
	"net/netip"

	"trivet/storage"
)

// relayActions are the forms for relaying without a login: local devices, gateways, and
// domains for which this server is a backup MX.
var relayActions = map[string]action{
	"device-add": {op: "device.add", input: func(_ *call, f form) (any, error) {
		network, err := exactNetwork(f.text("network"))
		return object{"network": network, "account": f.text("account")}, err
	}},
	"device-remove":  {op: "device.remove", sure: "admin.sure", asksOf: "name", input: texts("name")},
	"gateway-add":    {op: "gateway.add", input: texts("network", "results")},
	"gateway-remove": {op: "gateway.remove", sure: "admin.sure", asksOf: "name", input: texts("name")},
	"secondary-add": {op: "secondary.add", input: func(_ *call, f form) (any, error) {
		return object{"domain": f.text("domain"), "everybody": f.on("everybody")}, nil
	}},
	"secondary-remove": {op: "secondary.remove", sure: "admin.sure", asksOf: "name", input: texts("name")},
}

// exactNetwork parses a network, or an address as a network of only that address.
func exactNetwork(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	return network(text)
}

type relayPage struct {
	Devices     []storage.Device
	Secondaries []storage.Secondary
	Gateways    []struct{ Network, Results string }
}

func loadRelay(c *call) (any, error) {
	var p relayPage
	if err := c.ask("device.list", object{}, &p.Devices); err != nil {
		return p, err
	}
	if err := c.ask("gateway.list", object{}, &p.Gateways); err != nil {
		return p, err
	}
	return p, c.ask("secondary.list", object{}, &p.Secondaries)
}
