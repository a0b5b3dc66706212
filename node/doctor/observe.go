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
// Block lists, the time server and the network are not asked again, so sites are rechecked only if in is
// offline. Findings that are not rechecked stay in the result.
func (n *Node) Recheck(ctx context.Context, in Options, last []health.Finding) ([]health.Finding, error) {
	troubled := map[health.Topic]bool{}
	for _, f := range slices.Concat(last, n.recentSlow()) {
		if f.Status != health.OK {
			troubled[f.Topic] = true
		}
	}
	if !in.Offline {
		delete(troubled, health.Site)
	}
	if len(troubled) == 0 {
		return last, nil
	}

	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()

	d, err := n.newCheckup(ctx, offline)
	if err != nil {
		return nil, err
	}

	var fresh, checked []health.Finding
	for _, c := range d.localChecks() {
		if passed := d.passed(c); c.Slow && troubled[passed.Topic] {
			fresh = append(fresh, d.run(ctx, c)...)
			checked = append(checked, passed)
		}
	}

	n.updateSlow(checked, fresh)
	return slices.Concat(withoutTopics(last, checked), fresh, checked), nil
}

// updateSlow replaces the overview's findings for the topics that were checked offline.
func (n *Node) updateSlow(checked, fresh []health.Finding) {
	last := n.lastSlow.Load()
	if last == nil {
		return
	}

	if last.online { // an offline check sees only some of the sites' problems
		sites := []health.Finding{{Topic: health.Site}}
		checked = withoutTopics(checked, sites)
		fresh = withoutTopics(fresh, sites)
	}

	found := append(withoutTopics(last.found, checked), fresh...)
	n.lastSlow.CompareAndSwap(last, &slowResult{found: found, online: last.online})
}

// withoutTopics returns a copy of found without the topics that occur in others.
func withoutTopics(found, others []health.Finding) []health.Finding {
	return slices.DeleteFunc(slices.Clone(found), func(f health.Finding) bool {
		return slices.ContainsFunc(others, func(other health.Finding) bool { return other.Topic == f.Topic })
	})
}
