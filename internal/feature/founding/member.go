package founding

import (
	"context"
	"errors"
	"fmt"
)

// Cluster is a member's access to its cluster. Each method fails without a majority.
type Cluster interface {
	// Holders returns the nodes whose address is name, and whether an administrator has removed that name.
	Holders(ctx context.Context, name string) (nodes []string, removed bool, err error)
	// Evict removes a node for good, and leaves its name usable.
	Evict(ctx context.Context, node string) error
	// Invite returns an invitation for one node.
	Invite(ctx context.Context) (string, error)
}

// A Member is a machine whose directory is set up. It is safe for concurrent use.
type Member struct {
	Description *Description
	Send        Transport
	Cluster     Cluster
}

// Answer handles a request of another machine.
func (m Member) Answer(ctx context.Context, sealed []byte) ([]byte, error) {
	return m.Description.serve(sealed, func(in request) (answer, error) {
		switch in.Kind {
		case kindSurvey:
			return answer{Member: true}, nil
		case kindAdmit:
			return m.admit(ctx, in)
		}
		return answer{}, errors.New("it is a member of a cluster already")
	})
}

func (m Member) admit(ctx context.Context, in request) (answer, error) {
	holders, removed, err := m.Cluster.Holders(ctx, in.From)
	if err != nil || removed {
		return answer{Removed: removed}, err
	}

	// This must follow the read: only then does it show that those holders are gone.
	found, err := m.Description.ask(ctx, m.Send, in.From, request{Kind: kindSurvey})
	if err != nil {
		return answer{}, fmt.Errorf("it cannot call back %w", err)
	}
	if found.Member || found.Incarnation != in.Incarnation {
		return answer{}, fmt.Errorf("another machine answers at %s; each needs its own name", in.From)
	}

	for _, node := range holders {
		if err := m.Cluster.Evict(ctx, node); err != nil {
			return answer{}, err
		}
	}

	invitation, err := m.Cluster.Invite(ctx)
	return answer{Invitation: invitation}, err
}
