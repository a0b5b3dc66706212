package cluster

import (
	"context"
	"slices"
	"strings"

	"trivet/node/health"
	"trivet/raft"
	"trivet/storage"
)

// withDescribed adds the description's other members to the known peers, which may all have moved. A node
// without peers is alone, and stays so.
func (m *Membership) withDescribed(peers []string) []string {
	if m.Description == nil || len(peers) == 0 {
		return peers
	}

	for _, name := range m.Description.Names() {
		if name != m.Description.Self() && !slices.Contains(peers, name) {
			peers = append(peers, name)
		}
	}
	return peers
}

// adoptName gives WantedName to a service that has never had a name. A finding reports a lasting failure.
func (m *Membership) adoptName(ctx context.Context) {
	if m.WantedName == "" {
		return
	}

	_ = m.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		named, err := m.EverNamed(ctx)
		if err == nil && !named {
			_, err = m.SetName(ctx, NameRequest{Name: m.WantedName})
		}
		return err
	})
}

// descriptionFindings reports where the cluster differs from what this node was started with.
func (m *Membership) descriptionFindings(ctx context.Context) (all []health.Finding) {
	warn := func(subject string, found, advice health.Phrase) {
		all = append(all, health.Finding{Check: health.Say("described", subject), Status: health.Warn, Found: found, Advice: advice})
	}

	if name, _ := storage.CanonicalDomain(m.WantedName); m.WantedName != "" && (name == "" || name != m.ServiceName()) {
		warn("service-name", health.Say("described-name", m.WantedName), health.Say("described-name-advice", m.WantedName))
	}
	if missing := m.missingMembers(ctx); len(missing) > 0 {
		warn("members", health.Say("described-missing", health.Listed(missing)), health.Say("described-missing-advice"))
	}
	return all
}

// missingMembers returns the names in the description at which the cluster has no node.
func (m *Membership) missingMembers(ctx context.Context) []string {
	if m.Description == nil {
		return nil
	}
	members, err := m.Raft.Members(ctx)
	if err != nil {
		return nil // the check of the quorum reports it
	}

	return slices.DeleteFunc(m.Description.Names(), func(name string) bool {
		isThere := func(member raft.Member) bool { return strings.EqualFold(member.Address, name) }
		return name == m.Description.Self() || slices.ContainsFunc(members, isThere)
	})
}
