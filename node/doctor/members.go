package doctor

import (
	"context"
	"strings"
	"time"

	"trivet/node/cluster"
	"trivet/node/health"
	"trivet/raft"
	"trivet/web"
)

// nodes checks that each node answers and keeps up. Doctor only warns of one that does not, because
// the others serve.
func (d *checkup) nodes(context.Context) (all []health.Finding) {
	for _, m := range d.members {
		f, sick := d.sickness(m)
		switch {
		case sick:
			f.Status, f.Urgent = health.Warn, true
		case m.ID == d.node.ID() || d.explainedElsewhere(m):
			continue
		default:
			f.Status, f.Found = health.OK, health.Say("answers")
		}

		f.Topic, f.Check = health.About(health.Node, m.ID), health.Say("member", m.ID)
		all = append(all, f)
	}
	return all
}

// withoutKind leaves the part that has failed and the cause in the text of a fault.
var withoutKind = strings.NewReplacer("raft: ", "", raft.ErrUnavailable.Error()+": ", "")

// sickness returns the most specific cause that is known of a member's trouble, and the next step.
func (d *checkup) sickness(m raft.Member) (f health.Finding, sick bool) {
	switch unreachable := d.unreachableFrom(m); {
	case !m.InContact():
		return d.silence(m), true
	case m.Diverged:
		f.Found, f.Advice = health.Say("member-diverged"), health.Say("member-diverged-advice", m.ID)
	case m.Fault != "" && !m.Full:
		f.Found, f.Advice = web.Verbatim(withoutKind.Replace(m.Fault)), health.Say("member-fault-advice")
	case len(unreachable) > 0:
		f.Found = health.Say("member-link", m.ID, health.Listed(unreachable), m.LinkFault)
		f.Advice = health.Say("member-link-advice")
	case d.explainedElsewhere(m) || len(cluster.QuorumOf([]raft.Member{m}).Missing) == 0:
		return f, false
	case d.isOlderThanLeader(m):
		f.Found, f.Advice = health.Say("member-outdated", m.Version), health.Say("member-outdated-advice")
	default:
		f.Found, f.Advice = health.Say("member-unready"), health.Say("member-advice", m.ID)
	}
	return f, true
}

// isOlderThanLeader reports whether a member is behind, and its release could not open the leader's state.
func (d *checkup) isOlderThanLeader(m raft.Member) bool {
	leader, leads := d.viewer()
	return leads && m.LagEntries > 0 && m.Level < leader.Level
}

// silence explains why a member does not answer.
func (d *checkup) silence(m raft.Member) (f health.Finding) {
	viewer, leads := d.viewer()
	f.Unconfirmed = !leads && !m.Foreign

	switch {
	case m.Foreign:
		f.Found, f.Advice = health.Say("member-foreign"), health.Say("two-clusters-advice")
	case (m.OneWay || !leads) && viewer.LinkFault != "":
		f.Found, f.Advice = health.Say("member-link", viewer.ID, m.ID, viewer.LinkFault), health.Say("member-link-advice")
	case !leads:
		f.Found, f.Advice = health.Say("member-silent"), health.Say("member-link-advice")
	default:
		f.Found, f.Advice = health.Say("member-silent"), health.Say("member-advice", m.ID)
	}
	return f
}

// viewer returns the node whose view d.members is: the leader if it has answered, and otherwise this node.
func (d *checkup) viewer() (viewer raft.Member, leads bool) {
	for _, m := range d.members {
		if m.Role == raft.RoleLeader && m.InContact() {
			return m, true
		}
		if m.ID == d.node.ID() {
			viewer = m
		}
	}
	return viewer, false
}

// unreachableFrom returns the voters that answer, but to which a member cannot connect.
func (d *checkup) unreachableFrom(m raft.Member) (ids []string) {
	for _, link := range cluster.QuorumOf(d.members).BrokenLinks {
		if link.From == m.ID {
			ids = append(ids, link.To)
		}
	}
	return ids
}

// explainedElsewhere reports whether another finding says why a member may not be ready.
func (d *checkup) explainedElsewhere(m raft.Member) bool {
	leader, leads := d.viewer()
	return m.Full || m.SlowDisk > 0 || !leads || leader.SlowDisk > 0 || leader.Fault != ""
}

// slowDisks reports the disks on which the log is written slowly.
func (d *checkup) slowDisks(context.Context) (all []health.Finding) {
	for _, m := range d.members {
		if m.SlowDisk > 0 && m.InContact() {
			found := health.Say("disk-slow", m.SlowDisk.Round(10*time.Millisecond))
			all = append(all, health.Finding{Topic: health.About(health.Disk, m.ID), ID: health.IDOf(found, m.ID),
				Check: health.Say("disk-of", m.ID), Status: health.Warn, Found: found, Advice: health.Say("disk-slow-advice")})
		}
	}
	return all
}

// silentResolver reports that this node's own lookups have found all DNS servers down.
func (d *checkup) silentResolver(context.Context) []health.Finding {
	down := d.node.Resolver.Down()
	if len(down) == 0 {
		return nil
	}
	return []health.Finding{{Check: health.Say("resolver"), Status: health.Warn, Urgent: true,
		Found: health.Say("resolver-silent", health.Listed(down)), Advice: health.Say("resolver-advice")}}
}
