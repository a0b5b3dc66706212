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

// Recheck updates a result of [Node.ObserveSlowly]. It repeats the checks of each topic that has a problem
// there, or had one when doctor last ran, so that a passing fault raises no alert and a repair soon ends one.
// Block lists, the time server and the network are not asked again.
func (n *Node) Recheck(ctx context.Context, in Options, last []health.Finding) ([]health.Finding, error) {
	troubled := map[health.Topic]bool{}
	for _, f := range slices.Concat(last, n.recentSlow()) {
		if f.Status != health.OK {
			troubled[f.Topic] = true
		}
	}
	if len(troubled) == 0 {
		return last, nil
	}

	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()

	in.NoBlocklists = true
	d, err := n.newCheckup(ctx, in)
	if err != nil {
		return nil, err
	}

	var fresh []health.Finding
	kept := slices.Clone(last)
	for _, c := range d.localChecks() {
		passed := d.passed(c)
		if !c.Slow || !troubled[passed.Topic] {
			continue
		}

		kept = slices.DeleteFunc(kept, func(f health.Finding) bool { return f.Topic == passed.Topic })
		fresh = append(fresh, d.run(ctx, c)...)
		fresh = append(fresh, passed)
	}

	found := append(kept, fresh...)
	n.lastSlow.Store(&found)
	return found, nil
}
