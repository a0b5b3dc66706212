package privacy

import (
	"context"

	"trivet/internal/feature"
	"trivet/storage"
	"trivet/web"
	"trivet/web/archive"
)

// Feature declares the archive, and the export and erasure of accounts.
func (s *Service) Feature() feature.Part {
	return feature.Part{
		Name:       "privacy",
		Operations: s.Operations(),
		Reads:      []string{"archive.list", "archive.log", "erasure.list"},
		Changes: []string{
			"account.erase", "archive.auditor", "archive.hold", "archive.release", "archive.retain",
			"archive.search", "erasure.scrub",
		},
		Once:    []string{"account.erase", "archive.search", "erasure.scrub"},
		Streams: s.Route,
		Pages: func(shell *web.Shell) error {
			s.Mount(shell)
			return archive.Mount(shell, s.Store)
		},
		Jobs: s.backgroundJobs,
		Data: accountData,
		None: feature.Findings,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:   "auditor",
		Tables: "archive_auditor",
		Views: []feature.View{{Section: feature.Rights, Kind: "auditor-of", Remove: removeAuditor,
			Leave: feature.Action(removeAuditor).AtDeparture}},
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		List: feature.Select("SELECT name FROM archive_auditor JOIN domain d ON d.id = domain_id WHERE account_id = ?").
			With(feature.OfSystem),
		Restore: feature.OmitAccess,
	},
	feature.Records("legal_hold archived"),
)

func removeAuditor(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	return s.Archive.SetAuditor(ctx, item.Name, a.Address, true)
}
