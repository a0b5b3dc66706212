package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/storage"
)

// Find returns the ID of the member that a name means: an ID, else a host name or its first label.
func (m *Membership) Find(ctx context.Context, name string) (string, error) {
	members, err := m.Raft.Members(ctx)
	if err != nil {
		return "", replica.StorageError(err)
	}

	var found []string
	wanted := strings.ToLower(strings.TrimSuffix(name, "."))
	for _, member := range members {
		if member.ID == name {
			return name, nil
		}

		h, err := m.host(ctx, member.ID) // a node that never ran has no host name
		if label, _, _ := strings.Cut(h.Name, "."); err == nil && (wanted == h.Name || wanted == label) {
			found = append(found, member.ID)
		}
	}

	switch len(found) {
	case 0:
		return "", &storage.Error{Kind: storage.KindNotFound, Err: errors.New("there is no node " + name),
			Hint: "see 'trivet cluster status'"}
	case 1:
		return found[0], nil
	}
	return "", control.Invalid("", "several nodes are called %s; give one of the IDs %s", name, strings.Join(found, ", "))
}

// generatedID matches the IDs that nobody has chosen, such as n-3ea23b11 and mx3-7b48b476.
var generatedID = lazyregexp.New(`[\w-]+-[0-9a-f]{8}\b`)

// WithHostNames replaces the generated node IDs in a text for people by host names. An ID stays if
// [Membership.Find] could take its host name for another node.
func (m *Membership) WithHostNames(text string) string {
	return generatedID.ReplaceAllStringFunc(text, func(id string) string {
		h, err := m.host(context.Background(), id)
		shared := func(other Host) bool { return other.Name == h.Name && other.Node != id }
		if known := m.KnownHosts(); err != nil || known != nil && slices.ContainsFunc(*known, shared) {
			return id
		}
		return h.Name
	})
}
