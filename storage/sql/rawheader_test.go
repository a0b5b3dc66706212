package sql_test

import (
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestRawHeadersInViewsAndFilters(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	f.Must(f.SetFilters(t.Context(), ann.ID, []storage.Filter{{From: "да", Flag: true}}))
	f.MustDeliver([]byte("From: \xc4\xc1 <i@x.example>\r\nSubject: \xc4\xc1\r\n"+
		"Content-Type: text/plain; charset=koi8-r\r\n\r\nx\r\n"), ann)

	for _, query := range []string{
		"SELECT subject FROM message WHERE flagged",
		"SELECT name FROM recipient WHERE kind = 'from'",
		"SELECT value FROM header WHERE name = 'Subject'",
	} {
		if rows := f.MustSQL(ann, "mail", query); len(rows) != 1 || rows[0][0] != "да" {
			t.Errorf("%s: %v, want one row with да", query, rows)
		}
	}
}
