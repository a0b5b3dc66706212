package doctor

import (
	"context"
	"slices"

	"trivet/internal/feature"
	"trivet/node/health"
	"trivet/raft"
)

// Observe runs the quick checks for a round of alerts, one after the other. Each check adds a finding
// without a text, so the result has all topics that were checked.
func (n *Node) Observe(ctx context.Context, members []raft.Member) (found []health.Finding) {
	d := &checkup{node: n, in: offline, members: members}
	ready := n.Raft.Ready() == nil

	for _, c := range d.checksThat(isQuick) {
		if !ready && c.Scope == feature.State {
			continue
		}

		limited, cancel := context.WithTimeout(ctx, doctorTimeout)
		found = append(found, d.run(limited, c)...)
		found = append(found, d.passed(c))
		cancel()
	}
	return found
}

// ObserveSlowly is like [Node.Observe] for the slow checks. Even if in is offline, it asks the block
// lists and the time server that in allows.
func (n *Node) ObserveSlowly(ctx context.Context, in Options) ([]health.Finding, error) {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()

	d, err := n.newCheckup(ctx, in)
	if err != nil {
		return nil, err
	}

	found := slices.Clone(d.slow(ctx))
	for _, c := range d.checksThat(isSlow) {
		found = append(found, d.passed(c))
	}
	return found, nil
}
