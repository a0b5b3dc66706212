package doctor

import (
	"context"
	"errors"
	"time"

	"trivet/node/cluster"
	"trivet/node/health"
	"trivet/raft"
	"trivet/web"
)

// quorum reports how many more nodes may fail.
func (d *checkup) quorum(context.Context) []health.Finding {
	if err := d.node.Raft.Serving(); err != nil {
		return []health.Finding{d.notServing(err)}
	}

	f := health.Finding{Check: health.Say("quorum"), Status: health.Warn}
	q := cluster.QuorumOf(d.members)
	switch {
	case q.Voters == 1:
		f.Found = health.Say("quorum-one")
	case q.FailureTolerance == 0:
		f.Found = health.Say("quorum-none", q.Healthy, q.Voters)
	default:
		f.Found = health.Say("quorum-of", q.Healthy, q.Voters, q.FailureTolerance)
	}

	f.Echo = len(q.Missing)+len(q.BrokenLinks) > 0
	switch {
	case len(q.Missing) > 0 && q.FailureTolerance == 0:
		f.Advice = health.Say("quorum-wait", health.Listed(q.Missing))
	case len(q.Missing) > 0:
		f.Advice = health.Say("look-at", health.Listed(q.Missing))
	case len(q.BrokenLinks) > 0:
		f.Advice = health.Say("quorum-link", q.BrokenLinks[0].From, q.BrokenLinks[0].To)
	case q.Voters%2 == 0:
		f.Topic = health.Setup
		f.Advice = health.Say("quorum-even")
	default:
		f.Status = health.OK
	}
	return []health.Finding{f}
}

// notServing explains why this node serves no clients.
func (d *checkup) notServing(err error) health.Finding {
	var copies []string
	for _, m := range d.members {
		if m.Copy && m.InContact() && m.Role != raft.RoleLearner {
			copies = append(copies, m.ID)
		}
	}

	f := health.Finding{Check: health.Say("quorum"), Status: health.Fail}
	switch {
	case errors.Is(err, raft.ErrRemoved):
		f.Found = health.Say("removed")
		f.Advice = health.Say("removed-advice")
	case errors.Is(err, raft.ErrNoQuorum) && len(copies) > 0:
		f.Found = health.Say("quorum-copy", health.Listed(copies))
		f.Advice = health.Say("quorum-copy-advice")
	case errors.Is(err, raft.ErrNoQuorum):
		f.Found = health.Say("quorum-lost", d.node.ID())
		f.Advice = health.Say("quorum-lost-advice")
	default:
		f.Echo = true
		f.Found = web.Verbatim(err.Error())
		f.Advice = health.Say("see-cluster")
	}
	return f
}

const (
	// heartbeatTrips is the number of round trips that must fit into the election timeout. With
	// fewer, a brief slowdown of the network or a machine triggers an election.
	heartbeatTrips = 5
)

// links checks the round trip time to each other node.
func (d *checkup) links(ctx context.Context) []health.Finding {
	var findings []health.Finding
	for _, m := range d.members {
		if m.ID == d.node.ID() || !m.InContact() {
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

// peerClocks compares the nodes' clocks with the leader's.
func (d *checkup) peerClocks(context.Context) (findings []health.Finding) {
	for _, m := range d.members {
		f := clockFinding(health.Say("peer-clock", m.ID), m.ClockSkew)
		f.Topic = health.About(health.Clock, m.ID)
		if m.InContact() && (m.ID != d.node.ID() || f.Status != health.OK) {
			findings = append(findings, f)
		}
	}
	return findings
}
