package doctor

import (
	"context"
	"net/http"
	"slices"

	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/raft"
)

const pathFindings = "/findings"

// askOthers returns the problems that the other nodes find on their machines.
func (d *checkup) askOthers(ctx context.Context, withSlow bool) []health.Finding {
	ask := func(ctx context.Context, m raft.Member) (found []health.Finding) {
		ctx, cancel := context.WithTimeout(ctx, control.PeerTimeout)
		defer cancel()

		if client := d.node.Raft.Client(); client != nil && m.ID != d.node.ID() && m.InContact() {
			// Other checks report a silent node, and an earlier release has no such path.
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
	return slices.DeleteFunc(found, func(f health.Finding) bool { return f.Status == health.OK || f.Node == "" }), nil
}
