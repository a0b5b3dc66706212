// Package part declares invitations: their operation, and the page at which a person chooses a password.
package part

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/internal/feature/invitation"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/web"
)

// Invite is the operation that makes a link.
var Invite = control.Spec[invitation.Request, invitation.Made]{Name: "account.invite", Args: "ADDRESS",
	Summary: "Make a link at which a person chooses a new password"}

// Feature declares invitations.
func Feature(r *replica.Replica, s *invitation.Service) feature.Part {
	return feature.Part{
		Name:       "invitations",
		Operations: Invite.Bind(s.Invite),
		Changes:    []string{Invite.Name},
		Once:       []string{Invite.Name},
		Pages:      func(shell *web.Shell) error { return mount(r, shell) },
		Data:       accountData,
		None:       feature.Findings | feature.Jobs,
	}
}

var accountData = feature.Declare(feature.Data{
	Kind:      "invitation",
	Tables:    "password_link",
	List:      list,
	Views:     feature.Show(feature.Access, cancel),
	Lock:      feature.Harmless, // disabling the account has ended it
	Removal:   feature.Final,
	Departure: feature.Ends,
	Restore:   feature.OmitAccess,
})

// list names an invitation by its expiry.
func list(ctx context.Context, s *storage.Store, a storage.Account) ([]feature.Item, error) {
	return feature.Query(ctx, s, "SELECT expires FROM password_link WHERE account_id = ? AND expires > ?",
		func(st *sqlite.Stmt) feature.Item {
			return feature.Item{Name: engine.Millis(st.ColumnInt64(0)).UTC().Format("2006-01-02 15:04 MST")}
		}, a.ID, time.Now().UnixMilli())
}

func cancel(ctx context.Context, s *storage.Store, a storage.Account, _ feature.Item) error {
	return s.PasswordLinks.Cancel(ctx, a.ID)
}
