package doctor

import (
	"context"
	"errors"
	"time"

	"trivet/node/cluster"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/web"
)

// quorum reports how many more nodes may fail.
func (d *checkup) quorum(ctx context.Context) []health.Finding {
	f := health.Finding{Check: health.Say("quorum"), Status: health.OK}
	if err := d.node.Raft.Serving(); errors.Is(err, raft.ErrRemoved) {
		f.Status = health.Fail
		f.Found = health.Say("removed")
		f.Advice = health.Say("removed-advice")
		return []health.Finding{f}
	} else if err != nil {
		f.Status = health.Fail
		f.Found = web.Verbatim(err.Error())
		f.Advice = health.Say("see-cluster")
		return []health.Finding{f}
	}
	members, err := d.node.Raft.Members(ctx)
	if err != nil {
		return failing(health.Say("quorum"), replica.StorageError(err))(ctx)
	}
	q := cluster.QuorumOf(members)
	switch {
	case q.Voters == 1:
		f.Found = health.Say("quorum-one")
	case q.FailureTolerance == 0:
		f.Found = health.Say("quorum-none", q.Healthy, q.Voters)
	default:
		f.Found = health.Say("quorum-of", q.Healthy, q.Voters, q.FailureTolerance)
	}
	switch {
	case len(q.Missing) > 0 && q.FailureTolerance == 0:
		f.Status, f.Advice = health.Warn, health.Say("quorum-wait", health.Listed(q.Missing))
	case len(q.Missing) > 0:
		f.Status, f.Advice = health.Warn, health.Say("look-at", health.Listed(q.Missing))
	case len(q.BrokenLinks) > 0:
		f.Status, f.Advice = health.Warn, health.Say("quorum-link", q.BrokenLinks[0].From, q.BrokenLinks[0].To)
	case q.Voters > 1 && q.Voters%2 == 0:
		f.Status, f.Advice = health.Warn, health.Say("quorum-even")
	}
	return []health.Finding{f}
}

const (
	// heartbeatTrips is the number of round trips that must fit into the election timeout. With
	// fewer, a brief slowdown of the network or a machine triggers an election.
	heartbeatTrips = 5
)

// links checks the round trip time to each other node.
func (d *checkup) links(ctx context.Context) []health.Finding {
	members, err := d.node.Raft.Members(ctx)
	if err != nil {
		return failing(health.Say("peer-links"), replica.StorageError(err))(ctx)
	}
	var findings []health.Finding
	for _, m := range members {
		if m.ID == d.node.ID() {
			continue
		}
		took, err := d.node.cluster.RoundTrip(ctx, m)
		if err != nil {
			continue // the quorum check reports unreachable nodes
		}
		findings = append(findings,
			linkFinding(m.ID, took, time.Duration(d.node.Settings.Heartbeat)))
	}
	return findings
}

func linkFinding(id string, took, heartbeat time.Duration) health.Finding {
	f := health.Finding{
		Check:  health.Say("peer-link", id),
		Status: health.OK,
		Found:  health.Say("round-trip", took.Round(100*time.Microsecond)),
	}
	if took*heartbeatTrips > heartbeat {
		f.Status = health.Warn
		f.Advice = health.Say("heartbeat-advice",
			max(time.Second, (2*heartbeatTrips*took).Round(time.Second)))
	}
	return f
}

// peerClocks checks the clock skew of the other nodes.
func (d *checkup) peerClocks(ctx context.Context) []health.Finding {
	members, err := d.node.Raft.Members(ctx)
	if err != nil {
		return failing(health.Say("peer-clocks"), replica.StorageError(err))(ctx)
	}
	var findings []health.Finding
	for _, m := range members {
		if m.ID == d.node.ID() || m.LastContact < 0 {
			continue
		}
		findings = append(findings, clockFinding(health.Say("peer-clock", m.ID), m.ClockSkew))
	}
	return findings
}
