package pgfunc

import (
	"math/big"
	"net"
	"net/netip"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

var networks = []entry{
	define(">>=(inet, inet) bool", func(a Args) any { return covers(a, 0) }),
	define(">>(inet, inet) bool", func(a Args) any { return covers(a, 1) }),
	inline("<<=(inet, inet) bool", "pg_gtgteq_inet_inet($2, $1)"),
	inline("<<(inet, inet) bool", "pg_gtgt_inet_inet($2, $1)"),
	define("&&(inet, inet) bool", func(a Args) any { return a.network(0).Overlaps(a.network(1)) }),
	define("host(inet) text", func(a Args) any { return a.network(0).Addr().String() }),
	define("masklen(inet) int4", func(a Args) any { return a.network(0).Bits() }),
	define("family(inet) int4", func(a Args) any { return 6 - 2*count(a.network(0).Addr().Is4()) }),
	inline("inet_same_family(inet, inet) bool", "(pg_family_inet($1) = pg_family_inet($2))"),
	define("network(inet) cidr", func(a Args) any { return a.network(0).Masked().String() }),
	define("netmask(inet) inet", func(a Args) any {
		return bitwise(a.network(0), func(_, mask byte) byte { return mask }).String()
	}),
	define("hostmask(inet) inet", func(a Args) any {
		return bitwise(a.network(0), func(_, mask byte) byte { return ^mask }).String()
	}),
	define("broadcast(inet) inet", func(a Args) any {
		return inet(bitwise(a.network(0), func(b, mask byte) byte { return b | ^mask }),
			a.network(0).Bits())
	}),
	define("set_masklen(inet, int4) inet", func(a Args) any { return inet(a.network(0).Addr(), a.int(1)) }),
	inline("set_masklen(cidr, int4) cidr", "pg_network_inet(pg_set_masklen_inet_int4($*))"),
	define("+(inet, int8) inet", func(a Args) any {
		n := a.address(0)
		n.Add(n, big.NewInt(a.int64(1)))
		if n.Sign() < 0 || n.BitLen() > a.network(0).Addr().BitLen() {
			fail("22003", "result is out of range")
		}
		address, _ := netip.AddrFromSlice(n.FillBytes(a.network(0).Addr().AsSlice()))
		return inet(address, a.network(0).Bits())
	}),
	inline("-(inet, int8) inet", "pg_plus_inet_int8($1, - $2)"),
	define("-(inet, inet) int8", func(a Args) any {
		return asInt8(new(big.Int).Sub(a.address(0), a.address(1)))
	}),
}

func (a Args) network(i int) netip.Prefix { return pgsql.Must(types.Network(a.text(i))) }
func (a Args) address(i int) *big.Int     { return new(big.Int).SetBytes(a.network(i).Addr().AsSlice()) }

// covers reports whether the second network is within the first, and longer by at least some bits.
func covers(a Args, bits int) bool {
	return a.network(0).Overlaps(a.network(1)) && a.network(0).Bits()+bits <= a.network(1).Bits()
}

func bitwise(network netip.Prefix, f func(b, mask byte) byte) netip.Addr {
	bytes := network.Addr().AsSlice()
	for i, mask := range net.CIDRMask(network.Bits(), network.Addr().BitLen()) {
		bytes[i] = f(bytes[i], mask)
	}
	address, _ := netip.AddrFromSlice(bytes) // the length has not changed
	return address
}

func inet(address netip.Addr, bits int) any {
	if bits == -1 || bits == address.BitLen() {
		return address.String()
	} else if bits < 0 || bits > address.BitLen() {
		fail("22023", "invalid mask length: %d", bits)
	}
	return netip.PrefixFrom(address, bits).String()
}
