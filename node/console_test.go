package node

import (
	"testing"

	"trivet/storage"
	"trivet/web"
)

func TestBuiltInQueriesHaveTitles(t *testing.T) {
	for _, q := range storage.MailQueries() {
		if said := web.NewPhrase("sql.question-" + q.Name).String(); said != q.Title {
			t.Errorf("the console calls %s %q, the command %q", q.Name, said, q.Title)
		}
	}
}
