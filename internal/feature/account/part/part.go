// Package part declares the everyday care of accounts: the view of all that concerns one, access to its
// mail, its owner's departure, full mailboxes, and emptying Trash. The view and the departure follow from
// the [feature.View] declarations of all features.
package part

import (
	"context"
	"time"

	"trivet/groupware"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/mail"
	"trivet/node/control"
	"trivet/node/replica"
)

// The operations. Each returns the account as it is afterwards.
var (
	RemoveEntry = control.Spec[EntryRequest, View]{Name: "account.entry.remove", Args: "ADDRESS ID",
		Summary: "Remove a line of 'account show', such as a rule, a share or a membership"}
	GrantAccess = control.Spec[AccessRequest, Granted]{Name: "account.access.add", Args: "ADDRESS COLLEAGUE read|edit|send",
		Summary: "Let a colleague read all of an account's mail, also organise it, or also send as the account"}
	RevokeAccess = control.Spec[Colleague, View]{Name: "account.access.remove", Args: "ADDRESS COLLEAGUE",
		Summary: "End a colleague's access to an account's mail, and the right to send as it"}
	AddSharedMailbox = control.Spec[SharedMailbox, View]{Name: "account.shared.add"}
	Offboard         = control.Spec[OffboardRequest, Offboarded]{Name: "account.offboard", Args: "ADDRESS SUCCESSOR",
		Summary: "Lock a leaver's account, and pass mail, shared calendars, databases and sites to a successor"}
)

// Accounts holds the parts of the node that this feature uses.
type Accounts struct {
	*replica.Replica
	Mail      *mail.Service
	Calendars *groupware.Service
	// Lock locks an account out. It returns the numbers of queued recipients that are now held, and of
	// scheduled messages that are stopped.
	Lock func(ctx context.Context, address string) (held, scheduled int, _ error)
	// Forms returns the sites' forms whose mail reaches an account.
	Forms func(ctx context.Context, account int64) ([]feature.Dependent, error)
}

// Feature declares the care of accounts.
func (p Accounts) Feature() feature.Part {
	return feature.Part{
		Name: "accounts",
		Operations: control.Merge(RemoveEntry.Bind(p.removeEntry), GrantAccess.Bind(p.grantAccess),
			RevokeAccess.Bind(p.revokeAccess), AddSharedMailbox.Bind(p.addSharedMailbox), Offboard.Bind(p.offboard)),
		Changes:  []string{RemoveEntry.Name, GrantAccess.Name, RevokeAccess.Name, AddSharedMailbox.Name, Offboard.Name},
		Pages:    p.mount,
		Findings: p.checks(),
		Jobs:     p.jobs,
	}
}

func (p Accounts) jobs() []work.Job {
	every := time.Duration(p.Settings.Housekeeping)
	return []work.Job{
		{Name: "warn of full mailboxes", Effect: work.Internal, Every: every, Run: p.warnOfQuotas},
		{Name: "empty Trash and Junk", Effect: work.Destructive, Every: every, Run: p.emptyTrash},
	}
}
