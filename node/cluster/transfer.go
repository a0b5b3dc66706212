package cluster

import (
	"context"

	"trivet/node/control"
	"trivet/node/replica"
	"trivet/storage"
)

// Transferred is the JSON output of `trivet cluster transfer`.
type Transferred struct {
	Leader string `json:"leader"`
}

func (m *Membership) transfer(ctx context.Context, in control.Named) (_ Transferred, err error) {
	if in.Name != "" {
		if in.Name, err = m.Find(ctx, in.Name); err != nil {
			return Transferred{}, err
		}
	}

	waiting, cancel := context.WithTimeout(ctx, control.Timeout*3/4)
	defer cancel()
	m.FinishCommits(waiting)
	if waiting.Err() != nil {
		return Transferred{}, &storage.Error{Op: "transfer leadership", Kind: storage.KindUnavailable,
			Hint: "the leader is still committing a large SQL transaction; try again when that has finished"}
	}

	if err := m.Raft.Transfer(ctx, in.Name); err != nil {
		return Transferred{}, replica.StorageError(err)
	}
	if in.Name == "" {
		in.Name = m.Raft.Status().Leader
	}
	return Transferred{Leader: in.Name}, nil
}
