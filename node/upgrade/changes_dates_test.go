package upgrade

import (
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestTrialNamesQueriesThatMisreadDatesOrMailboxes(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(ctx, "auto", "shop", ann.Address, 0)))

	earlier, err := f.OpenSQL(ctx, storage.SQLUser{Operator: true, Untranslated: true}, "shop", "")
	f.Must(err)
	_, _, err = earlier.Run(ctx, storage.SQLStatement{SQL: "CREATE VIEW bad_view AS SELECT current_date - 30"}, &storage.SQLRows{})
	earlier.Close()
	f.Must(err)

	f.Must(f.SaveQuery(ctx, ann.ID, "shop", "bad_date", "SELECT date('now') - 30"))
	f.Must(f.SaveQuery(ctx, ann.ID, "mail", "bad_group", "SELECT mailbox, count(*) FROM my_email GROUP BY 1"))
	f.Must(f.SaveQuery(ctx, ann.ID, "mail", "plain", "SELECT strftime('%Y', received) FROM my_email WHERE mailbox = 'Clients' AND seen = 0"))

	lines, err := tryStored(ctx, f.Store)
	f.Must(err)
	for _, name := range []string{"bad_view", "bad_date", "bad_group"} {
		if got := strings.Join(lines, "\n"); !strings.Contains(got, name) || len(lines) != 3 {
			t.Errorf("got\n%s\nwant three lines, one for %s", got, name)
		}
	}
}
