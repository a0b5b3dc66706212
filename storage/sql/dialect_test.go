package sql_test

import (
	"testing"

	"trivet/internal/pgsql/dialect"
	"trivet/storage"
	"trivet/storage/database"
	"trivet/storage/storagetest"
)

func TestDatabaseHasTheDialectOfItsCreation(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	for _, name := range []string{dialect.Auto, dialect.PostgreSQL, dialect.SQLite} {
		if d, err := f.CreateDatabaseIn(t.Context(), name, name, ann.Address, 0); d.Dialect != name {
			t.Errorf("created in %s: %+v, %v, want that dialect", name, d, err)
		}
		f.MustSQL(ann, name, "CREATE TABLE t (n integer)")
	}

	all, err := f.Databases(t.Context(), false)
	f.Must(err)
	for _, d := range all {
		if d.Dialect != d.Name {
			t.Errorf("database %s is listed with the dialect %q", d.Name, d.Dialect)
		}
	}

	_, err = f.CreateDatabaseIn(t.Context(), "mysql", "other", ann.Address, 0)
	if storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("an unknown dialect: %v, want kind %v", err, storage.KindInvalid)
	}

	for name, sql := range map[string]string{
		dialect.Auto:       dialect.Declaration(dialect.PostgreSQL),
		dialect.SQLite:     "DROP VIEW main.TRIVET_DIALECT",
		dialect.PostgreSQL: "BEGIN; DROP VIEW IF EXISTS trivet_dialect",
	} {
		if _, err := f.SQL(ann, name, sql); database.StateOf(err) != database.StateDenied {
			t.Errorf("%s: %v, want SQLSTATE %v", sql, err, database.StateDenied)
		}
	}
}

func TestNewPostgreSQLDatabaseHasSnapshotIsolation(t *testing.T) {
	f := storagetest.NewFixture(t)
	owner := f.AddAccount("ann@example.org")
	for name, want := range map[string]int64{dialect.SQLite: 0, dialect.PostgreSQL: dialect.SnapshotID} {
		f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(t.Context(), name, name, owner.Address, 0)))
		if got := f.MustSQL(owner, name, "PRAGMA application_id")[0][0]; got != want {
			t.Errorf("%s has the application_id %v, want %v", name, got, want)
		}
	}
}
