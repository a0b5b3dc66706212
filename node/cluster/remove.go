package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/node/control"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

// removeNode removes a node from the cluster and bars it from returning with its certificate.
func (m *Membership) removeNode(ctx context.Context, in control.Named) (_ control.Removed, err error) {
	const op = "remove a node"
	if in.Name, err = m.Find(ctx, in.Name); err != nil {
		return control.Removed{}, err
	}

	members, err := m.Raft.Members(ctx)
	if err != nil {
		return control.Removed{}, replica.StorageError(err)
	}
	index := slices.IndexFunc(members, func(member raft.Member) bool { return member.ID == in.Name })
	if index < 0 {
		return control.Removed{}, control.Invalid(op, "%s was removed just now", in.Name)
	}
	if len(members) == 1 {
		return control.Removed{}, control.Invalid(op, "the only node of a cluster cannot be removed")
	}
	if missing := withoutMajority(members, in.Name); len(missing) > 0 {
		return control.Removed{}, &storage.Error{Op: op, Kind: storage.KindInvalid,
			Err: fmt.Errorf(
				"without %s no majority of the voting nodes is in contact, and mail stops",
				in.Name),
			Hint: "bring back or remove " + strings.Join(missing, ", ") + " first"}
	}
	// Mark the node as removed first, because a node that removes itself cannot write afterwards.
	if err := m.SaveSetting(ctx, settingRemovedAt(members[index].Address), in.Name); err != nil {
		return control.Removed{}, err
	}
	if err := m.bar(ctx, in.Name); err != nil {
		return control.Removed{}, err
	}

	out := control.Removed{Removed: in.Name}
	if in.Name == m.ID() {
		out.Mentions = m.cleanUp(ctx, in.Name)
	}
	if err := m.Raft.Remove(ctx, in.Name); err != nil && !m.left(ctx, in.Name, err) {
		return control.Removed{}, replica.StorageError(err)
	}
	if in.Name != m.ID() {
		out.Mentions = m.cleanUp(ctx, in.Name)
	}
	return out, nil
}

// bar marks a node as removed. The mark takes effect only once the node is no longer a member.
func (m *Membership) bar(ctx context.Context, node string) error {
	record, err := m.nodeRecord(ctx, node)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return err
	}

	record.Removed = true
	return m.setNodeRecord(ctx, node, record)
}

// cleanUp forgets a node together with its host name.
func (m *Membership) cleanUp(ctx context.Context, node string) *control.Mentions {
	h, _ := m.host(ctx, node) // a node that never ran has no host name
	return m.forget(ctx, node, h.Name, false)
}

// forget has each feature forget a node. A step that fails is among those that are left to do.
func (m *Membership) forget(ctx context.Context, node, host string, hasSuccessor bool) *control.Mentions {
	report := &control.Mentions{Remaining: []string{"stop the node, and delete its data directory, which has all mail and keys"}}

	for _, f := range m.Features {
		if f.NodeRemoved == nil || hasSuccessor && f.NodeReplaced != nil {
			continue
		}
		if err := f.NodeRemoved(ctx, node, host, report); err != nil {
			report.Remaining = append(report.Remaining, fmt.Sprintf("check its %s, which could not be cleaned up: %v", f.Name, err))
		}
	}
	return report
}

// withoutMajority returns the unreachable voters if the reachable ones would not be a majority
// after id is removed, and otherwise nil.
func withoutMajority(members []raft.Member, id string) (missing []string) {
	voters := 0
	for _, m := range members {
		if m.ID == id || m.Role == raft.RoleLearner {
			continue
		}
		voters++
		if !m.InContact() {
			missing = append(missing, m.ID)
		}
	}
	if voters-len(missing) > voters/2 {
		return nil
	}
	return missing
}

// left reports whether a removal with an unknown outcome succeeded. A leader that removes itself
// cannot confirm that, because it is disconnected at once.
func (m *Membership) left(ctx context.Context, id string, err error) bool {
	if storage.KindOf(replica.StorageError(err)) != storage.KindUnknown {
		return false
	}
	members, err := m.Raft.Members(ctx)
	return err == nil && !slices.ContainsFunc(members, func(member raft.Member) bool {
		return member.ID == id
	})
}
