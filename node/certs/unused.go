package certs

import (
	"cmp"
	"context"
	"slices"

	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/paging"
	"trivet/storage"
)

// Expected is like [Manager.List], but has the names without a certificate only after an order has
// failed. Until then it asks no DNS server.
func (m *Manager) Expected(ctx context.Context) ([]Entry, error) {
	problems, err := m.problems(ctx)
	if err != nil {
		return nil, err
	}

	list, err := m.page(ctx, listRequest{Issued: len(problems) == 0}, paging.Request{})
	if err != nil || !slices.ContainsFunc(list, func(e Entry) bool { return e.Source == SourceACME }) {
		return list, err
	}

	wanted, err := m.wantedWithout(ctx, "")
	for i, e := range list {
		list[i].Unused = e.Source == SourceACME && !wanted[e.Names[0]]
	}
	return list, err
}

// wantedWithout returns the names that need a certificate once a node has left.
func (m *Manager) wantedWithout(ctx context.Context, node string) (map[string]bool, error) {
	s, settingsErr := m.acmeSettings(ctx)
	hosts, err := m.cluster.Hosts(ctx)
	if err := cmp.Or(settingsErr, err); err != nil {
		return nil, err
	}

	names, err := m.namesFor(ctx, s, slices.DeleteFunc(hosts, func(h cluster.Host) bool { return h.Node == node }))
	wanted := map[string]bool{}
	for _, w := range names {
		wanted[w.name] = true
	}
	return wanted, err
}

// forgetNode deletes the certificate that was ordered for a removed node, unless its name is still in use.
func (m *Manager) forgetNode(ctx context.Context, node, host string, report *control.Mentions) error {
	wanted, err := m.wantedWithout(ctx, node)
	if err != nil || host == "" || wanted[host] {
		return err
	}

	_, err = m.forgetOrdered(ctx, control.Named{Name: host})
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	if err == nil {
		report.Cleared = append(report.Cleared, "the certificate of "+host+" is deleted")
	}
	return err
}
