package steering

import (
	"context"
	"net/netip"
	"slices"
)

// The replicated settings. Only the leader writes settingState, so no lock is needed.
const (
	settingOff   = "cluster.dns-failover.off"
	settingState = "cluster.dns-failover"
)

// state is the leader's record of its changes, which its successor continues.
type state struct {
	// Withdrawn has the addresses that are to be restored, by name. A former service name stays until
	// it has its addresses back.
	Withdrawn map[string][]netip.Addr `json:"withdrawn,omitempty"`
	Problem   string                  `json:"problem,omitempty"` // of the latest attempt
}

func (s *state) setWithdrawn(name string, addresses []netip.Addr) {
	slices.SortFunc(addresses, netip.Addr.Compare)
	s.Withdrawn[name] = slices.Compact(addresses)
	if len(addresses) == 0 {
		delete(s.Withdrawn, name)
	}
}

func (p part) state(ctx context.Context) (s state, off bool, err error) {
	s.Withdrawn = map[string][]netip.Addr{}
	if err = p.LoadSetting(ctx, settingState, &s); err == nil {
		err = p.LoadSetting(ctx, settingOff, &off)
	}
	return s, off, err
}
