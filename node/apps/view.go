package apps

import (
	"context"
	"maps"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/storage"
	"trivet/storage/app"
)

// listUsers lists the environments for which an account has a row in app_sender or app_inbox.
func listUsers(table string) feature.Lister {
	query := "SELECT DISTINCT s.name, environment, s.id FROM site s JOIN " + table + " ON s.id = site_id WHERE account_id = ?"
	scan := func(st *sqlite.Stmt) feature.Item {
		of := app.Environment{Site: st.ColumnInt64(2), Name: st.ColumnText(1)}
		inbox := table == "app_inbox"
		return feature.Item{Name: st.ColumnText(0), Detail: of.Name, Value: of, Forwards: inbox, Exempt: inbox,
			Kind: strings.Replace(table, "app_", "application-", 1)}
	}

	return func(ctx context.Context, s *storage.Store, a storage.Account) ([]feature.Item, error) {
		return feature.Query(ctx, s, query, scan, a.ID)
	}
}

func removeSender(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	of := item.Value.(app.Environment)
	now, err := s.Apps.Settings(ctx, of)
	if err != nil {
		return err
	}

	senders := maps.Clone(now.Senders)
	maps.DeleteFunc(senders, func(_ string, account int64) bool { return account == a.ID })
	return s.Apps.Change(ctx, app.Change{Of: of, Senders: &senders})
}

func removeInbox(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	of := item.Value.(app.Environment)
	now, err := s.Apps.Settings(ctx, of)
	if err != nil {
		return err
	}

	inboxes := []app.Cursor{}
	for _, cursor := range now.Inboxes {
		if cursor.Account != a.ID {
			inboxes = append(inboxes, cursor)
		}
	}
	return s.Apps.Change(ctx, app.Change{Of: of, Inboxes: &inboxes})
}
