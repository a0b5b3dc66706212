package queue

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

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

// providerLevel is the feature level of gateways that have an SPF name, or whose results are believed.
const providerLevel = 17

// Gateway is a trusted server in front of this one, or a provider of such servers.
type Gateway struct {
	Name     string // a network, or the name of a provider's SPF record
	Networks []netip.Prefix
	Results  string // the name in the Authentication-Results that are believed, or ""
	Problem  string // why a provider's networks could not be updated
}

// IsProvider reports whether the gateway has an SPF name. Other tenants then send from its networks too.
func (g Gateway) IsProvider() bool { return !strings.Contains(g.Name, "/") }

type (
	setGateway struct {
		Network string `cbor:"1,keyasint"`
		Trusted bool   `cbor:"2,keyasint,omitempty"`
	}
	putGateway struct {
		Name     string `cbor:"1,keyasint"`
		Networks string `cbor:"2,keyasint"`
		Results  string `cbor:"3,keyasint,omitempty"`
	}
	refreshGateway struct {
		Name     string `cbor:"1,keyasint"`
		Networks string `cbor:"2,keyasint"`
		Problem  string `cbor:"3,keyasint,omitempty"`
	}
)

// PutGateway adds a gateway, or replaces the one of that name.
func (s *Store) PutGateway(ctx context.Context, g Gateway) error {
	networks, err := gatewayNetworks(g.Networks...)
	if err != nil {
		return err
	}

	if !g.IsProvider() && g.Results == "" {
		return s.engine.Decide(ctx, kindSetGateway, setGateway{g.Name, true})
	}
	return s.engine.Decide(ctx, kindPutGateway, putGateway{g.Name, networks, g.Results})
}

// RefreshGateway stores the networks and the problem of a provider, unless it has been removed.
func (s *Store) RefreshGateway(ctx context.Context, g Gateway) error {
	networks, err := gatewayNetworks(g.Networks...)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindRefreshGateway, refreshGateway{g.Name, networks, g.Problem})
}

// RemoveGateway removes the gateway of a name.
func (s *Store) RemoveGateway(ctx context.Context, name string) error {
	return s.engine.Decide(ctx, kindSetGateway, setGateway{Network: name})
}

// gatewayNetworks checks networks, and returns them as they are stored.
func gatewayNetworks(networks ...netip.Prefix) (string, error) {
	var texts []string
	for _, network := range networks {
		widest := widestGatewayIPv4
		if network.Addr().Is6() {
			widest = widestGatewayIPv6
		}
		if network.Bits() < widest {
			return "", engine.Fail("trust "+network.String(), engine.KindInvalid,
				"anybody in so large a network could forge mail; name only the relay's addresses")
		}
		texts = append(texts, network.Masked().String())
	}
	return strings.Join(texts, " "), nil
}

func applySetGateway(t *engine.Tx, b setGateway) (any, error) {
	if _, err := t.DB.Exec("DELETE FROM gateway_option WHERE name = ?", b.Network); err != nil {
		return nil, err
	}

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

func applyPutGateway(t *engine.Tx, b putGateway) (any, error) {
	if _, err := applySetGateway(t, setGateway{b.Name, true}); err != nil {
		return nil, err
	}
	return t.DB.Exec("INSERT INTO gateway_option VALUES (?, ?, ?, '')", b.Name, b.Networks, b.Results)
}

func applyRefreshGateway(t *engine.Tx, b refreshGateway) (any, error) {
	return t.DB.Exec("UPDATE gateway_option SET networks = ?, problem = ? WHERE name = ?", b.Networks, b.Problem, b.Name)
}

// ListGateways returns the gateways, usually from memory. The result is shared and must not be modified.
func (s *Store) ListGateways(ctx context.Context) ([]Gateway, error) {
	return memo.Get(&s.gateways, s.gatewaysVersion.Load(), struct{}{}, func() ([]Gateway, error) {
		return engine.List(ctx, s.engine, `SELECT network, ifnull(networks, network), results, problem
			FROM gateway LEFT JOIN gateway_option ON name = network ORDER BY network`, scanGateway)
	})
}

func scanGateway(st *sqlite.Stmt) Gateway {
	g := Gateway{Name: st.ColumnText(0), Results: st.ColumnText(2), Problem: st.ColumnText(3)}
	for text := range strings.FieldsSeq(st.ColumnText(1)) {
		network, _ := netip.ParsePrefix(text) // gatewayNetworks has formatted it
		g.Networks = append(g.Networks, network)
	}
	return g
}

// Gateways returns the networks of all gateways, usually from memory.
func (s *Store) Gateways(ctx context.Context) (networks []netip.Prefix, _ error) {
	all, err := s.ListGateways(ctx)
	for _, g := range all {
		networks = append(networks, g.Networks...)
	}
	return networks, err
}
