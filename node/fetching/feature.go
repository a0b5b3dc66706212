package fetching

import (
	"context"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/feature/fetch/state"
	"trivet/internal/feature/gate"
	"trivet/node/health"
	"trivet/storage"
)

// Feature declares scheduled fetching. Its other folders are internal/feature/fetch and web/fetching.
func (p *Part) Feature() feature.Part {
	return feature.Part{
		Name:       "fetch",
		Operations: p.Operations(),
		Reads:      []string{"fetch.client.list", "fetch.list"},
		Changes: []string{
			"fetch.add", "fetch.client.remove", "fetch.client.set", "fetch.remove", "fetch.run",
			"fetch.set",
		},
		Once:     []string{"fetch.add", "fetch.run"},
		Effects:  map[string]work.Effect{"fetch.run": work.External},
		Findings: feature.Checks(health.Automation, p.Findings),
		Holds:    []gate.Hold{{List: p.waiting}},
		Jobs:     p.Jobs,
		Data:     accountData,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:      "fetching",
		Tables:    "fetch_source fetch_seen",
		Views:     feature.Show(feature.Addresses, removeSource),
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List:      listSources,
		Restore:   feature.Omit("it would fetch the same mail again; see 'trivet fetch add'"),
	},
)

func listSources(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	sources, err := s.Fetching.Sources(ctx, a.ID)
	for _, source := range sources {
		items = append(items, feature.Item{Name: source.User, Detail: source.Server, Value: source.ID})
	}
	return items, err
}

func removeSource(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	return s.Fetching.Remove(ctx, state.Ref{Account: a.ID, ID: item.Value.(int64)})
}
