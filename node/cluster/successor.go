package cluster

import (
	"context"
	"strings"

	"trivet/storage"
)

// settingListen, followed by a node's ID, names the setting with that node's listeners for clients.
const settingListen = "cluster.listen."

// settingEvictedAt names the setting with the ID of the node that has lost its data at a cluster address. It
// is empty once the next node there has taken over.
func settingEvictedAt(address string) string {
	name := "cluster.evicted." + strings.ToLower(address)
	return name[:min(len(name), storage.MaxSettingName)]
}

func (m *Membership) predecessor(ctx context.Context, address string) (node string, err error) {
	err = m.LoadSetting(ctx, settingEvictedAt(address), &node)
	return node, err
}

// awaitSuccessor records an evicted node, unless that has not yet taken over from an earlier one.
func (m *Membership) awaitSuccessor(ctx context.Context, node, address string) error {
	earlier, err := m.predecessor(ctx, address)
	if err != nil || earlier != "" {
		return err
	}
	return m.SaveSetting(ctx, settingEvictedAt(address), node)
}

// publishListeners stores this node's listeners for a successor.
func (m *Membership) publishListeners(ctx context.Context) error {
	if m.Description == nil {
		return nil
	}
	return m.publish(ctx, settingListen, m.clientListeners())
}

// formerListeners returns those of the node that has lost its data at an address, or nil.
func (m *Membership) formerListeners(ctx context.Context, address string) (listen map[string]string, _ error) {
	node, err := m.predecessor(ctx, address)
	if err == nil && node != "" {
		err = m.LoadSetting(ctx, settingListen+node, &listen)
	}
	return listen, err
}

// succeed gives this node what was chosen for its predecessor, if it has one.
func (m *Membership) succeed(ctx context.Context) error {
	node, err := m.predecessor(ctx, m.address())
	if err != nil || node == "" {
		return err
	}

	for _, f := range m.Features {
		if f.NodeReplaced == nil {
			continue
		}
		if err := m.Dispatcher.Edit(ctx, func(ctx context.Context) error { return f.NodeReplaced(ctx, node) }); err != nil {
			return err
		}
	}
	return m.SaveSetting(ctx, settingEvictedAt(m.address()), "")
}
