package sql_test

import (
	"os"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// TestMailViewsKeepTheirColumns pins SELECT * of each view. Never change the line of a released view.
func TestMailViewsKeepTheirColumns(t *testing.T) {
	const file = "testdata/view_columns.txt"
	f := storagetest.NewFixture(t)
	text, err := os.ReadFile(file)
	f.Must(err)

	session, err := f.OpenSQL(t.Context(), storage.SQLUser{Operator: true}, storage.MailDatabase, storage.ConsistencyLocal)
	f.Must(err)
	defer session.Close()

	pinned := map[string]string{}
	for line := range strings.Lines(string(text)) {
		from, want, _ := strings.Cut(strings.TrimSpace(line), ": ")
		view, _, _ := strings.Cut(from, "(")
		pinned[view] = want

		d, err := session.Describe(t.Context(), "SELECT * FROM "+from)
		f.Must(err)

		var names []string
		for _, c := range d.Columns {
			names = append(names, c.Name)
		}
		if got := strings.Join(names, ","); got != want {
			t.Errorf("SELECT * FROM %s gives\n%s, want\n%s; put a new column into a new view", from, got, want)
		}
	}

	for _, view := range storage.MailViews() { // PostgreSQL's dialect expands * from these
		var names []string
		for _, c := range view.Columns {
			names = append(names, c.Name)
		}
		if got := strings.Join(names, ","); got != pinned[view.Name] {
			t.Errorf("%s declares\n%s, want\n%s; a new view needs a line in %s", view.Name, got, pinned[view.Name], file)
		}
	}
}
