package apps

import (
	"trivet/internal/feature"
)

// Feature declares applications.
func (s *Service) Feature() feature.Part {
	return feature.Part{
		Name:       "applications",
		Operations: s.Operations(),
		Reads:      []string{"site.app.report", "site.app.show"},
		Changes:    []string{"site.set"},
		Peers:      s.PeerHandlers(),
		Jobs:       s.Jobs,
		Data:       accountData,
		None:       feature.Pages | feature.Findings,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:   "application-mail",
		Tables: "app_sender app_inbox",
		Views: []feature.View{
			{Section: feature.Access, Kind: "application-sender", List: listUsers("app_sender"), Remove: removeSender},
			{Section: feature.Delivery, Kind: "application-inbox", List: listUsers("app_inbox"), Remove: removeInbox,
				Forwarders: "SELECT account_id FROM app_inbox"},
		},
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		Shared:    listUsers("app_sender").And(listUsers("app_inbox")),
		Fed:       listUsers("app_inbox"),
		List: feature.Select(`SELECT s.name, environment FROM site s JOIN (
			SELECT site_id, environment FROM app_sender WHERE account_id = ?1 UNION
			SELECT site_id, environment FROM app_inbox WHERE account_id = ?1) ON s.id = site_id`),
		Restore: feature.OmitAccess,
	},
)
