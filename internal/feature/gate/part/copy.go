package part

import (
	"context"

	"trivet/internal/feature/gate/state"
	"trivet/storage"
)

// settleCopy decides what this node's copied files mean. Among originals, the node has merely moved.
// If a majority consists of copies, so does the cluster, including the nodes that join it later.
func (p *part) settleCopy(ctx context.Context, voters poll) error {
	if !p.Gate.Copied.Load() || p.Raft.Ready() != nil {
		return nil
	}
	mode, err := p.Store.Gate.Mode()
	switch {
	case err != nil:
		return err
	case mode != state.Active:
		// The next start must find the mode before it replays the log.
		if _, err := p.Store.Machine().Persist(ctx); err != nil {
			return err
		}
		return p.unmark()
	case voters.originals > 0:
		return p.unmark()
	case voters.copies >= voters.quorum && p.Leads():
		return p.declareCopy(ctx)
	}
	return nil
}

// declareCopy makes the whole cluster a copy.
func (p *part) declareCopy(ctx context.Context) error {
	if p.Gate.HoldsQueue() {
		if err := p.pauseInherited(ctx); err != nil {
			return err
		}

		held, err := p.holdOldQueue(ctx)
		if err != nil {
			return err
		}
		p.Log.Warn("the cluster is a copy: queued mail is on hold", "held", held,
			"hint", "see 'trivet waiting'")
	}
	return p.Store.Gate.SetMode(ctx, state.Copy)
}

// pauseInherited does for a cluster what the recovery does for the copy of a single node.
func (p *part) pauseInherited(ctx context.Context) error {
	if err := p.Store.Gate.NoteCopy(ctx, p.started); err != nil {
		return err
	}
	return p.Gate.Inherit(ctx)
}

// holdOldQueue holds the recipients that were queued before this start, and counts them.
func (p *part) holdOldQueue(ctx context.Context) (held int, _ error) {
	if err := p.revokeLeases(ctx); err != nil { // a leased recipient cannot be held
		return 0, err
	}
	filter := storage.QueueFilter{State: new(storage.StateDue)}
	for {
		page, err := p.Store.ListQueue(ctx, filter)
		if err != nil || len(page) == 0 {
			return held, err
		}
		var old []int64
		for _, entry := range page {
			filter.After = entry.ID
			if entry.Message.Created.Before(p.started) {
				old = append(old, entry.ID)
			}
		}
		count, err := p.Store.HoldInherited(ctx, old)
		if err != nil {
			return held, err
		}
		held += count
	}
}

// revokeLeases ends the delivery attempts that were running when the files were copied.
func (p *part) revokeLeases(ctx context.Context) error {
	if err := p.ReadBarrier(ctx); err != nil {
		return err
	}
	members, err := p.Raft.Members(ctx)
	for _, m := range members {
		if _, err := p.Store.RevokeLeases(ctx, m.ID, 0); err != nil {
			return err
		}
	}
	return err
}
