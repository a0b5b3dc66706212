package doctor

import (
	"context"
	"slices"

	"trivet/internal/feature"
	"trivet/node/health"
	"trivet/raft"
)

// Symptoms returns the worst finding of each topic of the quick checks.
//
// Deprecated: Use [Node.Observe].
func (n *Node) Symptoms(ctx context.Context, members []raft.Member) health.Symptoms {
	return health.SymptomsOf(n.Observe(ctx, members))
}

// SlowSymptoms returns the worst finding of each topic of the slow checks. As far as in allows, it asks
// the block lists and the time server.
//
// Deprecated: Use [Node.ObserveSlowly].
func (n *Node) SlowSymptoms(ctx context.Context, in Options) (health.Symptoms, error) {
	found, err := n.ObserveSlowly(ctx, Options{Offline: true, NoBlocklists: in.Offline || in.NoBlocklists, NTP: in.NTP})
	return health.SymptomsOf(found), err
}

// featureChecks returns Declared, or else the checks of the fields that preceded it.
func (n *Node) featureChecks() []feature.Check {
	if n.Declared != nil {
		return n.Declared
	}

	all := feature.Checks(health.Automation, n.Features...)
	if all == nil {
		all = append(feature.Checks(health.Automation, n.zones.PublishingFindings, n.Automation, n.DatabaseMail, n.Fetching),
			feature.Check{Topic: health.Tier, Scope: feature.Machine, Run: n.Tier})
	}
	return slices.DeleteFunc(all, func(c feature.Check) bool { return c.Run == nil })
}
