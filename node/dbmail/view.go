package dbmail

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/internal/feature/sqlmail"
	"trivet/storage"
)

// grantViews shows the databases that send as an account, or store its mail.
func grantViews(section feature.Section, role sqlmail.Role) []feature.View {
	return []feature.View{{
		Section:    section,
		List:       selectGrants(role, "g.account_id = ?1"),
		Forwarders: "SELECT account_id FROM sqlmail_grant",
		Remove: func(ctx context.Context, s *storage.Store, _ storage.Account, item feature.Item) error {
			database, err := s.DatabaseByName(ctx, item.Name)
			if err != nil {
				return err
			}
			return s.SQLMail.Withdraw(ctx, database.ID, role, item.Detail)
		},
	}}
}

// selectGrants lists the grants g of databases d that meet a condition on the account ?1.
func selectGrants(role sqlmail.Role, condition string) feature.Lister {
	query := `SELECT d.name, g.address, g.paused FROM sqlmail_grant g JOIN database d ON d.id = g.database_id
		WHERE role = ?2 AND d.dropped = 0 AND (` + condition + `) ORDER BY 1, position`

	inbox := role == sqlmail.Receive
	scan := func(st *sqlite.Stmt) feature.Item {
		address := st.ColumnText(1)
		return feature.Item{Name: st.ColumnText(0), Detail: address, Scope: address, Forwards: inbox, Suspended: inbox && st.ColumnBool(2)}
	}

	return func(ctx context.Context, s *storage.Store, a storage.Account) ([]feature.Item, error) {
		return feature.Query(ctx, s, query, scan, a.ID, string(role))
	}
}
