package pgwire

import "testing"

func TestDropSchema(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ctx := t.Context()
	owner := f.open("")
	f.must(owner.Exec(ctx, "CREATE VIRTUAL TABLE words USING fts5(a); CREATE TABLE t (a)"))
	must(f.store.GrantDatabase(ctx, "shop", "bob@example.org", "write"))
	const drop = "DROP SCHEMA public CASCADE"
	writer := f.connectWhenAdmitted("bob")
	defer writer.Close(ctx)

	if _, err := writer.Exec(ctx, drop); state(err) != "42501" {
		t.Errorf("without owning it: %v", err)
	}

	f.must(owner.Exec(ctx, "BEGIN; "+drop+"; ROLLBACK; SELECT * FROM words, t"))
	f.must(owner.Exec(ctx, drop))

	left := ask(owner.PgConn(), "SELECT name FROM sqlite_schema", nil, formatText)
	if left.state != "SELECT 0" {
		t.Errorf("got %v, want state SELECT 0", left)
	}
}
