package failover

import (
	"net/netip"
	"slices"
)

// SettingState names the replicated [State]. Only the leader writes it, so no lock is needed.
const SettingState = "cluster.dns-failover"

// State is the leader's record of its changes to the DNS, which its successor continues.
type State struct {
	// Withdrawn has the addresses that are to be restored, by name. A former service name stays until
	// it has its addresses back.
	Withdrawn map[string][]netip.Addr `json:"withdrawn,omitempty"`
	Problem   string                  `json:"problem,omitempty"` // of the latest attempt
}

// SetWithdrawn replaces the withdrawn addresses of a name.
func (s *State) SetWithdrawn(name string, addresses []netip.Addr) {
	s.Withdrawn[name] = slices.Compact(slices.SortedFunc(slices.Values(addresses), netip.Addr.Compare))
	if len(addresses) == 0 {
		delete(s.Withdrawn, name)
	}
}
