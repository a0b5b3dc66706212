package dbmail

import (
	"context"

	"trivet/internal/feature"
	"trivet/internal/feature/sqlmail"
	"trivet/storage"
)

// grantViews shows the databases that send as an account, or store its mail.
func grantViews(section feature.Section, role sqlmail.Role) []feature.View {
	list := feature.Select(`SELECT d.name, g.address FROM sqlmail_grant g JOIN database d ON d.id = g.database_id
		WHERE role = '` + string(role) + `' AND d.dropped = 0 AND g.account_id = ? ORDER BY 1, position`)

	return []feature.View{{
		Section: section,
		List:    list.With(func(item *feature.Item) { item.Forwards = role == sqlmail.Receive }),
		Remove: func(ctx context.Context, s *storage.Store, _ storage.Account, item feature.Item) error {
			database, err := s.DatabaseByName(ctx, item.Name)
			if err != nil {
				return err
			}
			return s.SQLMail.Withdraw(ctx, database.ID, role, item.Detail)
		},
	}}
}
