package steering

import (
	"context"
	"net/netip"

	"trivet/internal/feature/failover"
)

// settingOff names the replicated switch that stops withdrawals.
const settingOff = "cluster.dns-failover.off"

// settingAddresses names the replicated addresses that the nodes had at the last lookup, by ID.
const settingAddresses = "cluster.dns-failover.addresses"

func (p part) state(ctx context.Context) (s failover.State, off bool, err error) {
	s.Withdrawn = map[string][]netip.Addr{}
	if err = p.LoadSetting(ctx, failover.SettingState, &s); err == nil {
		err = p.LoadSetting(ctx, settingOff, &off)
	}
	return s, off, err
}
