package certs

import (
	"context"
	"time"

	"trivet/node/replica"
	"trivet/storage"
)

// ObtainRequest is the request of `trivet certificate obtain`.
type ObtainRequest struct {
	Names []string `json:"names"` // empty means all names that resolve to this cluster
	Force bool     `json:"force"`
}

// Obtained is the result of the order for one name.
type Obtained struct {
	Name     string    `json:"name"`
	NotAfter time.Time `json:"not_after,omitzero"`
	Problem  string    `json:"problem,omitempty"`
}

// obtainCertificates orders the requested certificates one at a time.
func (m *Manager) obtainCertificates(ctx context.Context, in ObtainRequest) ([]Obtained, error) {
	if err := m.ACME.catchUp(ctx); err != nil {
		// Catching up matters: the terms may just have been accepted on another node.
		return nil, replica.StorageError(err)
	}
	s, err := m.acmeSettings(ctx)
	if err != nil {
		return nil, err
	}
	if !s.Agreed {
		return nil, &storage.Error{Op: "order certificates", Kind: storage.KindDenied,
			Hint: "agree to the terms of the authority first: trivet certificate acme --agree"}
	}
	names := in.Names
	if len(names) == 0 {
		wanted, err := m.certificateNames(ctx, s)
		if err != nil {
			return nil, err
		}
		for _, w := range wanted {
			if w.Here {
				names = append(names, w.Name)
			}
		}
	}
	results := []Obtained{}
	for _, name := range names {
		result := Obtained{Name: name}
		if err := m.orderOne(ctx, name, in.Force); err != nil {
			result.Problem = err.Error()
		} else if client, err := m.ACME.current(ctx); err == nil {
			if leaf, err := m.ACME.storedLeaf(ctx, client, name); err == nil && leaf != nil {
				result.NotAfter = leaf.NotAfter
			}
		}
		if ctx.Err() != nil {
			return results, ctx.Err()
		}
		results = append(results, result)
	}
	return results, nil
}
