package queue

import (
	"context"
	"fmt"
	"net/netip"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/storage/engine"
)

// Limits on gateways. The widest networks have room for those of the large providers.
const (
	maxGateways       = 1000
	widestGatewayIPv4 = 8
	widestGatewayIPv6 = 32
)

type setGateway struct {
	Network string `cbor:"1,keyasint"`
	Trusted bool   `cbor:"2,keyasint,omitempty"`
}

// SetGateway adds a network to the gateways, or removes it.
func (s *Store) SetGateway(ctx context.Context, network netip.Prefix, trusted bool) error {
	widest := widestGatewayIPv4
	if network.Addr().Is6() {
		widest = widestGatewayIPv6
	}
	if network.Bits() < widest {
		return engine.Fail("trust "+network.String(), engine.KindInvalid,
			"anybody in so large a network could forge mail; name only the relay's addresses")
	}

	return s.engine.Decide(ctx, kindSetGateway, setGateway{network.Masked().String(), trusted})
}

func applySetGateway(t *engine.Tx, b setGateway) (any, error) {
	if !b.Trusted {
		n, err := t.DB.Exec("DELETE FROM gateway WHERE network = ?", b.Network)
		if err == nil && n == 0 {
			err = engine.Fail("remove gateway "+b.Network, engine.KindNotFound, "see 'trivet gateway list'")
		}
		return nil, err
	}

	full := engine.Fail("trust "+b.Network, engine.KindTooLarge, fmt.Sprintf("at most %d gateways are allowed", maxGateways))
	err := t.RefuseIf(full, "SELECT 1 FROM gateway WHERE network <> ? LIMIT 1 OFFSET ?", b.Network, maxGateways-1)
	if err != nil {
		return nil, err
	}
	return t.DB.Exec("INSERT OR IGNORE INTO gateway VALUES (?)", b.Network)
}

// Gateways returns the networks of the gateways, usually from memory. The result is shared and
// must not be modified.
func (s *Store) Gateways(ctx context.Context) ([]netip.Prefix, error) {
	return memo.Get(&s.gateways, s.gatewaysVersion.Load(), struct{}{}, func() ([]netip.Prefix, error) {
		return engine.List(ctx, s.engine, "SELECT network FROM gateway ORDER BY network", func(st *sqlite.Stmt) netip.Prefix {
			network, _ := netip.ParsePrefix(st.ColumnText(0)) // SetGateway has formatted it
			return network
		})
	})
}
