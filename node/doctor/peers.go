package doctor

import (
	"context"
	"net/http"
	"slices"
	"time"

	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/raft"
)

const pathFindings = "/findings"

// withOthers asks some questions here, and adds the problems that only other nodes see.
func (d *checkup) withOthers(ctx context.Context, withSlow bool, own ...question) []health.Finding {
	others := make(chan []health.Finding, 1)
	go func() { others <- d.askOthers(ctx, withSlow) }()

	found := inParallel(ctx, own)
	return appendUnseen(found, <-others)
}

// appendUnseen appends the problems that found lacks, or has only in a milder form.
func appendUnseen(found, others []health.Finding) []health.Finding {
	for _, theirs := range others {
		covers := func(f health.Finding) bool {
			return f.Topic == theirs.Topic && f.Identity() == theirs.Identity() && !theirs.Status.Worse(f.Status)
		}
		if !slices.ContainsFunc(found, covers) {
			found = append(found, theirs)
		}
	}
	return found
}

// askOthers returns the problems that the other nodes find on their machines.
func (d *checkup) askOthers(ctx context.Context, withSlow bool) []health.Finding {
	ask := func(ctx context.Context, m raft.Member) (found []health.Finding) {
		ctx, cancel := context.WithTimeout(ctx, control.PeerTimeout)
		defer cancel()

		if client := d.node.Raft.Client(); client != nil && m.ID != d.node.ID() && m.InContact() {
			// Other checks report a silent node.
			_ = control.AskPeer(ctx, client, d.node.Raft.PeerURL(m.ID, pathFindings), withSlow, &found)
		}
		return found
	}
	return forEach(d.members, ask)(ctx)
}

func (n *Node) serveFindings(r *http.Request, withSlow bool) ([]health.Finding, error) {
	members, err := n.Raft.Members(r.Context())
	if err != nil {
		return nil, err
	}

	d := &checkup{node: n, in: offline, members: members}
	checks := d.checksThat(func(c feature.Check) bool { return c.Scope == feature.Machine && (withSlow || !c.Slow) })
	found := forEach(checks, d.run)(r.Context())
	if !withSlow {
		found = append(found, n.recentSlow()...)
	}

	found = slices.DeleteFunc(found, func(f health.Finding) bool { return f.Node == "" })
	found = append(found, d.ownFiles(r.Context())...)
	return slices.DeleteFunc(found, func(f health.Finding) bool { return f.Status == health.OK }), nil
}

// catchUpTimeout limits a node's wait for the current state before it answers another.
const catchUpTimeout = 2 * time.Second

// ownFiles runs the checks of the state that also read this node's files, and can so fail here alone.
// They are not of the scope [feature.Machine], because their topics name no node.
func (d *checkup) ownFiles(ctx context.Context) []health.Finding {
	limited, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()

	if d.node.Raft.Ready() != nil || d.node.ReadBarrier(limited) != nil {
		return nil // the check of the nodes reports it
	}

	found := slices.Concat(d.run(ctx, feature.Check{Topic: health.Database, Run: d.databases}),
		d.run(ctx, feature.Check{Topic: health.Certificate, Run: d.certificates}))
	for i := range found {
		found[i].Node = d.node.ID()
	}
	return append(found, d.run(ctx, feature.Check{Topic: health.Backup, Run: d.node.backups.DestinationFindings})...)
}
