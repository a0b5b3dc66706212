package sql_test

import (
	"testing"

	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestDefaultDialectUsesTheSearchIndex(t *testing.T) {
	f, _ := newLargeAccount(t, 400, 1)
	f.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: f.Store}).Translate)
	read := f.CountJoinedRows()
	s, err := f.OpenSQL(t.Context(), storage.SQLUser{Operator: true, Mail: true}, storage.MailDatabase, "")
	f.Must(err)
	defer s.Close()

	const count, most = "SELECT count(*) FROM ", 20
	for query, want := range map[string]string{
		count + "message WHERE subject LIKE 'CAFÉ number 12%'":                            "11",
		count + "my_email WHERE subject ILIKE '%NUMBER 12_.'":                             "10",
		count + "email WHERE subject ~~ :pattern":                                         "11",
		count + "email WHERE subject LIKE '%' || 'number 77' || '!.' ESCAPE '!'":          "1",
		count + "(SELECT subject AS s FROM message) m WHERE s LIKE '%number 77.'":         "1",
		count + "message WHERE from_address LIKE 'WRITER7@%'":                             "8",
		count + "message WHERE from_address = 'Writer7@example.net'":                      "8",
		count + "email WHERE from_address IN ('Writer7@example.net', 'none@example.net')": "8",
		count + "email WHERE mailbox IN ('Sent', 'Trash')":                                "0",
	} {
		*read = 0
		var rows storage.SQLRows
		_, _, err := s.Run(t.Context(), storage.SQLStatement{SQL: query, Named: map[string]storage.SQLValue{"pattern": "%NUMBER 12%"}}, &rows)
		if got := storagetest.Lines(rows.Data); err != nil || got != want || *read > most {
			t.Errorf("%s: got %s and %v after %d rows, want %s after at most %d", query, got, err, *read, want, most)
		}
	}
}
