package manage

import (
	"context"

	"trivet/groupware"
	"trivet/internal/feature/invitation"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/node/zone"
	"trivet/storage"
)

// Directory administers domains, accounts, addresses and databases.
type Directory struct {
	*replica.Replica
	// OnRename, if not nil, is called by [Directory.FollowRename] so that higher layers can update
	// their settings.
	OnRename func(context.Context, storage.Renamed) error
	// Alerts, if not nil, lets a restored account receive alerts again.
	Alerts interface {
		HasRecipient(ctx context.Context, address string) (bool, error)
		AddRecipient(ctx context.Context, address string) error
	}
	// Calendars, if not nil, ends the meetings of a removed account.
	Calendars *groupware.Service
	// Invitations makes the links of new accounts.
	Invitations *invitation.Service

	zones *zone.Zones
}

// New returns the directory of a replica. zones generates the DKIM keys of new domains.
func New(r *replica.Replica, zones *zone.Zones) *Directory {
	return &Directory{Replica: r, zones: zones}
}

// Operations returns the operations on the directory and the databases.
func (d *Directory) Operations() map[string]control.Operation {
	return control.Merge(
		d.provisioningOperations(),
		d.restoreOperations(),
		d.domainOperations(),
		d.accountOperations(),
		d.factorOperations(),
		d.sessionOperations(),
		d.imapOperations(),
		d.groupOperations(),
		d.forwardOperations(),
		d.vacationOperations(),
		d.deviceOperations(),
		d.sqlOperations(),
	)
}
