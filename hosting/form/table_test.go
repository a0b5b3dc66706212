package form

import (
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// newTable returns the table "join" with the column name, and a function that checks a query.
func newTable(t *testing.T) (Table, func(query, want string)) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabase(t.Context(), "site", ann.Address, 0)))
	session, err := f.OpenSQL(t.Context(), storage.SQLUser{AccountID: ann.ID}, "site", "")
	f.Must(err)
	t.Cleanup(func() { session.Close() })
	table := Table{Session: session, Name: "join", Columns: []string{"name"}}
	f.Must(table.Ensure(t.Context()))
	return table, func(query, want string) {
		t.Helper()
		if got := f.MustSQL(ann, "site", query)[0][0]; got != want {
			t.Errorf("%s gives %v, want %s", query, got, want)
		}
	}
}

func TestNoFieldIsLost(t *testing.T) {
	table, check := newTable(t)
	s := &Submission{Fields: []Field{{"Name", "O'Neil"}, {"name", "again"}, {"city", "Oslo"}},
		Files: []File{{"cv", "cv.txt", "text/plain", []byte("content")}}}
	if err := table.Insert(t.Context(), s, time.Unix(0, 0), true); err != nil {
		t.Fatal(err)
	}
	table.Columns = []string{"phone"} // the page has changed
	if err := table.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	check(`SELECT concat_ws(' ', _received, _spam, name, phone, _other) FROM "join"`,
		`1970-01-01T00:00:00Z 1 O'Neil {"city":"Oslo","name":"again"}`)
	check(`SELECT concat_ws(' ', _id, field, name, content) FROM join_file`, "1 cv cv.txt content")
}

func TestRetryBeforeTheMailIsSentAddsNoRow(t *testing.T) {
	table, check := newTable(t)
	insert := func(name string) string {
		s := &Submission{Fields: []Field{{"name", name}}}
		mark, err := table.InsertUnsent(t.Context(), s, time.Now(), false)
		if err != nil {
			t.Fatal(err)
		}
		return mark
	}
	mark := insert("Zoe")
	if insert("Zoe") != mark || insert("Max") == mark {
		t.Error("the marks do not tell a retry from another submission")
	}
	if err := table.Sent(t.Context(), mark); err != nil {
		t.Fatal(err)
	}
	insert("Zoe")
	check(`SELECT group_concat(name) FROM "join"`, "Zoe,Max,Zoe")
}
