package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

// levelFresh is how recently each node must have reported its release's feature level before the
// level is raised. An absent node may come back with an older release.
const levelFresh = 5 * time.Second

var errLevelWaits = errors.New("the feature level is raised once all nodes run this release")

// RaiseLevel raises the state's feature level to the highest that every member supports. It does
// nothing unless this node is the leader.
func (m *Membership) RaiseLevel(ctx context.Context) error {
	before := m.Store.Level()
	if before >= storage.Level || !m.Leads() {
		return nil
	}
	members, err := m.Raft.Members(ctx)
	if err != nil {
		return err
	}
	level := commonLevel(members, m.ID())
	if level > before {
		if err := m.Store.RaiseLevel(replica.AtAnyLevel(ctx), level); err != nil {
			return err
		}
		m.Log.Info("all nodes have been upgraded: the feature level is raised", "from", before,
			"to", level)
	}
	if level < storage.Level {
		return errLevelWaits
	}
	return nil
}

// commonLevel returns the highest feature level that all members are known to support.
func commonLevel(members []raft.Member, self string) int {
	level := storage.Level
	for _, member := range members {
		level = min(level, announced(member, self))
	}
	return level
}

// announced returns the feature level of a member's release, or 0 if there has been no recent
// contact.
func announced(m raft.Member, self string) int {
	switch {
	case m.ID == self:
		return storage.Level
	case m.LastContact < 0 || m.LastContact > levelFresh:
		return 0
	}
	return m.Level
}

// Laggards describes the nodes that keep the feature level from being raised.
func (m *Membership) Laggards(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, replica.StatusTimeout)
	defer cancel()
	members, err := m.Raft.Members(ctx)
	if err != nil {
		return ""
	}
	var behind []string
	for _, member := range members {
		switch level := announced(member, m.ID()); {
		case level == 0:
			behind = append(behind, member.ID+" does not answer")
		case level < storage.Level:
			behind = append(behind, describeRelease(member))
		}
	}
	return strings.Join(behind, ", ")
}

func describeRelease(m raft.Member) string {
	return fmt.Sprintf("%s at %s runs %s of level %d", m.ID, m.Address, m.Version, m.Level)
}
