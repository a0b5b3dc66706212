package sql

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/pgsql/mailview"
	"trivet/storage/database"
)

// This file has the limits of a session with [SQLUser.Confined].

var errConfined = &SQLError{State: database.StateDenied, Message: "permission denied: this session is confined to another database"}

// readOnly limits a privilege to reading.
func readOnly(access database.Access) database.Access {
	return func(ctx context.Context) (Privilege, error) {
		may, err := access(ctx)
		return min(may, database.PrivilegeRead), err
	}
}

// checkView refuses a confined viewer the views that hold more than mail.
func (v *viewer) checkView(name string) error {
	if !v.confined || slices.Contains(mailview.OfMessages, name) {
		return nil
	}
	return &SQLError{State: database.StateDenied, Message: "permission denied for view " + name,
		Hint: "use one of the mail views " + strings.Join(mailview.OfMessages, ", ")}
}
