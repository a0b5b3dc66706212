package doctor

import (
	"context"
	"errors"
	"slices"

	gatepart "trivet/internal/feature/gate/part"
	"trivet/node/certs"
	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/raft"
)

// Symptoms runs the checks that are cheap enough for every alert round.
func (n *Node) Symptoms(ctx context.Context, members []raft.Member) health.Symptoms {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	d, s, unready := &checkup{node: n, in: Options{Offline: true}}, health.Symptoms{}, n.Raft.Ready()
	broken := cluster.QuorumOf(members).BrokenLinks
	for _, m := range members {
		d.noteMember(s, m, unready, broken)
	}
	s.Note(health.About(health.Clock, n.ID()), gatepart.ClockFindings(n.Gate.Clock.Status())...)
	s.Note(health.About(health.Search, n.ID()), d.searchIndex(ctx)...)
	if errors.Is(unready, raft.ErrNoQuorum) {
		s.Note(health.Node, health.Finding{Check: health.Say("quorum"), Status: health.Fail,
			Found: health.Say("quorum-lost", n.ID()), Advice: health.Say("quorum-lost-advice")})
	}
	if unready != nil {
		return s // this copy of the state may be old
	}
	s.Note(health.Node)
	s.Note(health.Elections, d.elections(ctx)...)
	s.Note(health.Backup, gatepart.ModeFindings(n.Gate.Mode())...)
	s.Note(health.Backup, d.backups(ctx)...)
	s.Note(health.Queue, d.queue(ctx)...)
	s.Note(health.SSO, d.signOn(ctx)...)
	if list, err := n.certs.List(ctx, control.Nothing{}); err == nil {
		none := func(e certs.Entry) bool { return e.Source == certs.SourceNone }
		s.Note(health.Certificate, d.overdue(slices.DeleteFunc(list, none))...)
	}
	if n.Tier != nil { // last, because it may wait for the network
		s.Note(health.About(health.Tier, n.ID()), n.Tier(ctx)...)
	}
	return s
}

// noteMember checks one node. unready is the reason why the local node is not ready, or nil.
func (d *checkup) noteMember(s health.Symptoms, m raft.Member, unready error, broken []cluster.Link) {
	if m.InContact() {
		s.Note(health.About(health.Disk, m.ID), d.diskOf(m)...)
		s.Note(health.About(health.Clock, m.ID),
			clockFinding(health.Say("peer-clock", m.ID), m.ClockSkew))
	}
	f := health.Finding{Check: health.Say("member", m.ID), Status: health.Fail,
		Advice: health.Say("member-advice", m.ID)}
	link := slices.IndexFunc(broken, func(l cluster.Link) bool { return l.From == m.ID })
	switch {
	case !m.InContact():
		f.Found = health.Say("member-silent")
	case m.Full, errors.Is(unready, raft.ErrNoQuorum):
		return // these findings have their own alert topics
	case len(cluster.QuorumOf([]raft.Member{m}).Missing) > 0:
		f.Found = health.Say("member-unready")
	case link >= 0:
		f.Found = health.Say("quorum-link", m.ID, broken[link].To)
	default:
		f.Status = health.OK
	}
	s.Note(health.About(health.Node, m.ID), f)
}

// SlowSymptoms checks the DMARC reports and, as far as in allows, the block lists and the time
// server.
func (n *Node) SlowSymptoms(ctx context.Context, in Options) (health.Symptoms, error) {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	d, err := n.newCheckup(ctx, in)
	if err != nil {
		return nil, err
	}
	s := health.Symptoms{}
	s.Note(health.DMARC, d.dmarc(ctx)...)
	if in.NTP == "" {
		s.Note(health.Clock)
	} else if skew, err := d.skew(ctx); err == nil {
		s.Note(health.Clock, clockFinding(health.Say("clock-beside", in.NTP), skew))
	}
	for _, l := range lists {
		topic := health.About(health.Blocklist, l.zone)
		if s.Note(topic); !in.Offline && !in.NoBlocklists && d.smarthost == nil {
			s.Note(topic, d.listings(ctx, l.zone, l.removal)...)
		}
		if f := s[topic]; f != nil && f.Status == health.Warn {
			delete(s, topic) // no usable answer from the list
		}
	}
	return s, nil
}
