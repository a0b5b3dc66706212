package database

import (
	"context"
	"testing"
)

// TestSchemaChangedElsewhere checks that a connection notices another's schema change, which SQLite does not
// always do by itself.
func TestSchemaChangedElsewhere(t *testing.T) {
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, "CREATE TABLE t (x)")
	f.must(b, "SELECT * FROM t")
	f.must(a, "CREATE INDEX i ON t (x)")
	f.must(b, "REINDEX i")

	for range 3 {
		f.must(a, "SELECT * FROM t")
		f.must(b, "BEGIN; DROP TABLE t; COMMIT")
		f.must(a, "CREATE TABLE t (x)")
		f.must(b, "CREATE INDEX i ON t (x)")
		f.must(b, "DROP INDEX i")
		f.must(a, "CREATE INDEX i ON t (x)")
		f.must(a, "CREATE VIEW v AS SELECT x FROM t")
		f.must(b, "DROP VIEW v")
	}

	for i, sql := range []string{"ALTER TABLE t ADD COLUMN y", "ALTER TABLE t ADD COLUMN z"} {
		if d, err := a.Describe(context.Background(), "SELECT * FROM t"); err != nil || len(d.Columns) != i+1 {
			t.Errorf("%d columns: %v %v", i+1, d.Columns, err)
		}
		f.must(a, "SELECT * FROM t")
		f.must(b, sql)
	}

	if d, err := a.Describe(context.Background(), "SELECT * FROM t"); err != nil || len(d.Columns) != 3 {
		t.Errorf("3 columns: %v %v, want length 3", d.Columns, err)
	}
	f.checkFilesEqual()
}

// TestIfExistsSeesNewObject checks that IF EXISTS finds an object that was created after the statement was
// prepared.
func TestIfExistsSeesNewObject(t *testing.T) {
	f := newFixture(t, Limits{})
	s := f.session()
	f.must(s, "CREATE TABLE t (x)")
	f.must(s, "DROP TRIGGER IF EXISTS g")

	for range 3 {
		f.must(s, "CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; END")
		f.must(s, "DROP TRIGGER IF EXISTS g")
	}
	f.must(s, "DROP TRIGGER IF EXISTS g")
}

func TestDropOfTemporaryTableThatReaderHasNotSeen(t *testing.T) {
	f := newFixture(t, Limits{})
	f.must(f.session(), "CREATE TABLE trivet_sequence (x)")
	s := f.NewSession(func(context.Context) (Privilege, error) { return PrivilegeWrite, nil })
	defer s.Close()

	f.must(s, "SELECT * FROM trivet_sequence")
	f.must(s, "CREATE TABLE trivet_temp_a_t (x)")
	f.must(s, "DROP TABLE IF EXISTS trivet_temp_a_t")

	if _, err := run(s, "SELECT * FROM trivet_temp_a_t"); StateOf(err) != StateUndefined {
		t.Errorf("reading the dropped table: %v, want SQLSTATE %v", err, StateUndefined)
	}
}
