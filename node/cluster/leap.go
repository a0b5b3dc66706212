package cluster

import (
	"cmp"
	"context"
	"errors"

	"trivet/node/replica"
	"trivet/storage/engine"
)

// settingPostponedLeap has the argument of a leap that had to wait for [engine.MinLevel]. Any leap at that
// level makes up for it.
const settingPostponedLeap = "cluster.postponed-leap"

const leaptText = "the cluster runs on copied files, and may have lost its last changes: UIDs and sync tokens were advanced"

// leap is [raft.Config.AfterLoss]. It first raises the feature level, because old files have an old one. If a
// missing member prevents that, the leap is postponed: the leader could otherwise not even remove that member.
func (m *Membership) leap(ctx context.Context, behind uint64) error {
	if err := m.RaiseLevel(ctx); err != nil && !errors.Is(err, errLevelWaits) {
		return err
	}
	if m.Store.Level() < engine.MinLevel {
		return m.postponeLeap(ctx, behind)
	}

	if err := m.Store.Gate.Leap(ctx, behind); err != nil {
		return err
	}
	m.Log.Warn(leaptText)
	return nil
}

func (m *Membership) postponeLeap(ctx context.Context, behind uint64) error {
	earlier, err := m.postponedLeap(ctx)
	if err != nil {
		return err
	}

	if earlier != nil { // the lower index counts, and 0 stands for none
		behind = cmp.Or(min(behind, *earlier), behind, *earlier)
	}
	return m.SaveSetting(replica.AtAnyLevel(ctx), settingPostponedLeap, behind)
}

// postponedLeap returns the argument of the postponed leap, or nil if none is due.
func (m *Membership) postponedLeap(ctx context.Context) (behind *uint64, err error) {
	if leapt, err := m.Store.Gate.HasLeapt(ctx); leapt || err != nil {
		return nil, err
	}

	err = m.LoadSetting(ctx, settingPostponedLeap, &behind)
	return behind, err
}

// makePostponedLeap runs on every node, because the leader may be one of 0.7.0, which does not know the setting.
func (m *Membership) makePostponedLeap(ctx context.Context) error {
	behind, err := m.postponedLeap(ctx)
	if err != nil || behind == nil {
		return err
	}

	if err := m.Store.Gate.FirstLeap(ctx, *behind); err != nil {
		return err
	}
	m.Log.Warn(leaptText)
	return nil
}
