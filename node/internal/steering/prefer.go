package steering

import (
	"context"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/feature/failover"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

const (
	// settingPreferred names the replicated ID of the node that should lead.
	settingPreferred = "cluster.preferred-leader"
	// maxPreferredLag is how far that node may be behind. Writes would wait for it to catch up.
	maxPreferredLag = time.Second

	opPrefer = "set the preferred leader"
)

func (p part) prefer(ctx context.Context, in failover.PreferRequest) (out failover.Preference, err error) {
	switch {
	case in.Off && in.Node != "":
		err = control.Invalid(opPrefer, "give either a node or --off")
	case in.Off:
		err = p.SaveSetting(ctx, settingPreferred, "")
	case in.Node != "":
		err = p.setPreferred(ctx, in.Node)
	}
	if err != nil {
		return out, err
	}

	return p.preference(ctx)
}

func (p part) showPreference(ctx context.Context, _ control.Nothing) (failover.Preference, error) {
	return p.preference(ctx)
}

func (p part) setPreferred(ctx context.Context, name string) error {
	id, err := p.Find(ctx, name)
	if err != nil {
		return err
	}
	members, err := p.Raft.Members(ctx)
	if err != nil {
		return replica.StorageError(err)
	}

	if find(members, id).Replica {
		return control.Invalid(opPrefer, "%s is a replica, which never leads; choose a voter", id)
	}
	return p.SaveSetting(ctx, settingPreferred, id)
}

// forgetPreferred ends the preference for a node that was removed.
func (p part) forgetPreferred(ctx context.Context, removed string, report *control.Mentions) error {
	var preferred string
	if err := p.LoadSetting(ctx, settingPreferred, &preferred); err != nil || preferred != removed {
		return err
	}

	report.Cleared = append(report.Cleared, "the preferred leader")
	return p.SaveSetting(ctx, settingPreferred, "")
}

func (p part) inheritPreference(ctx context.Context, old string) error {
	var preferred string
	if err := p.LoadSetting(ctx, settingPreferred, &preferred); err != nil || preferred != old {
		return err
	}
	return p.SaveSetting(ctx, settingPreferred, p.ID())
}

func (p part) preference(ctx context.Context) (out failover.Preference, err error) {
	out.Leader = p.Raft.Status().Leader
	err = p.LoadSetting(ctx, settingPreferred, &out.Preferred)
	if err != nil || out.Preferred == "" || out.Preferred == out.Leader {
		return out, err
	}

	members, err := p.Raft.Members(ctx)
	if err != nil {
		return out, replica.StorageError(err)
	}
	erasures, err := p.Store.Erasures.List(ctx)

	out.Obstacle = obstacle(find(members, out.Preferred), members, erasures, uint64(p.Settings.DiskReserve))
	return out, err
}

// find returns the member with an ID, or the zero value.
func find(members []raft.Member, id string) raft.Member {
	for _, m := range members {
		if m.ID == id {
			return m
		}
	}
	return raft.Member{}
}

// obstacle returns why a member should not get the leadership now, or "". A leader steps down when its
// free space reaches the reserve, so a successor needs twice that. As in package raft, this node's reserve
// stands for the member's.
func obstacle(m raft.Member, members []raft.Member, erasures []storage.Erasure, reserve uint64) string {
	unreachable := func(id string) bool { return find(members, id).Ready }
	older := func(other raft.Member) bool { return other.Ready && other.Level < m.Level }
	awaited := func(e storage.Erasure) bool { return e.AwaitsScrub() && !slices.Contains(e.Nodes, m.ID) }

	switch {
	case m.ID == "":
		return "it is not a member of this cluster"
	case !m.Ready:
		return "it is not ready"
	case m.Role == raft.RoleLearner, m.LagTime > maxPreferredLag:
		return "it is catching up"
	case m.SlowDisk > 0:
		return "its disk is slow"
	case m.Full:
		return "its disk is full"
	case m.FreeBytes < 2*reserve:
		return "its disk is nearly full"
	case slices.ContainsFunc(strings.Fields(m.Unreachable), unreachable):
		return "it cannot connect to all other nodes"
	case slices.ContainsFunc(members, older): // it could not send them its state
		return "other nodes run an earlier release"
	case slices.ContainsFunc(erasures, awaited):
		return "it has to scrub erased data first"
	}
	return ""
}

// handOverJob returns the job by which a leader makes way for the preferred node.
func (p part) handOverJob() work.Job {
	var probation failover.Probation // outlasts this node's terms

	run := func(ctx context.Context) error {
		probation.Observe(false, time.Now())

		for work.Rest(ctx, work.Slow(watchInterval, p.Raft.Single())) {
			if err := p.handOver(ctx, &probation); err != nil && ctx.Err() == nil {
				return err
			}
		}
		return nil
	}
	return work.Job{Name: "transfer leadership to the preferred node", Effect: work.Internal, Run: run}
}

func (p part) handOver(ctx context.Context, probation *failover.Probation) error {
	if p.Raft.Single() {
		return nil
	}

	now, err := p.preference(ctx)
	healthy := err == nil && now.Preferred != "" && now.Preferred != now.Leader && now.Obstacle == ""
	if !probation.Observe(healthy, time.Now()) {
		return err
	}

	p.FinishCommits(ctx)
	later, err := p.preference(ctx) // that may have taken minutes
	if err != nil || later != now {
		return err
	}

	p.Log.Info("transferring leadership to the preferred node", "node", now.Preferred)
	return p.Raft.Transfer(ctx, now.Preferred)
}
