package types

import (
	"encoding/hex"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"trivet/pgsql"
)

// Network parses an inet or a cidr. An address without a length has all its bits.
func Network(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	if address, bad := netip.ParseAddr(text); bad == nil && address.Zone() == "" {
		return netip.PrefixFrom(address, address.BitLen()), nil
	} else if err != nil {
		return network, Of(Inet).invalid(text)
	}
	return network, nil
}

func (t Type) parseAddress(text string) (any, error) {
	if t.Is(MacAddr) {
		raw, err := hex.DecodeString(strings.NewReplacer(":", "", "-", "", ".", "").Replace(text))
		if err != nil || len(raw) != 6 {
			return nil, t.invalid(text)
		}
		return net.HardwareAddr(raw).String(), nil
	}
	address, length, sized := strings.Cut(text, "/")
	if _, err := strconv.Atoi(length); sized && err == nil && !strings.Contains(address, ":") {
		text = address + strings.Repeat(".0", max(3-strings.Count(address, "."), 0)) + "/" + length
	}
	switch network, err := Network(text); {
	case err != nil:
		return nil, err
	case t.Is(CIDR) && network != network.Masked():
		return nil, pgsql.Errorf("22P02", "invalid cidr value %q: it has bits set after its mask",
			text)
	case t.Is(Inet) && network.IsSingleIP():
		return network.Addr().String(), nil
	default:
		return network.String(), nil
	}
}
