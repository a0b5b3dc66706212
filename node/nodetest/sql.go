package nodetest

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/storage"
)

// SQLFixture makes SQLite files and reads the databases of a store, for tests of imports and
// exports.
type SQLFixture struct {
	T     *testing.T
	Store *storage.Store
	Dir   string // directory for the files
}

func (f *SQLFixture) Path(name string) string { return filepath.Join(f.Dir, name) }

// File creates an SQLite file by running sql, and returns its path.
func (f *SQLFixture) File(name, sql string) string {
	f.T.Helper()
	c, err := sqlite.OpenConn(f.Path(name), sqlite.OpenReadWrite|sqlite.OpenCreate)
	if err == nil {
		err = errors.Join(sqlitex.ExecuteScript(c, sql, nil), c.Close())
	}
	if err != nil {
		f.T.Fatal(err)
	}
	return f.Path(name)
}

// Shown runs a query and returns its rows as text.
func (f *SQLFixture) Shown(database, sql string) string {
	f.T.Helper()
	s, err := f.Store.OpenSQL(context.Background(), storage.SQLUser{Operator: true}, database,
		storage.ConsistencySession)
	if err != nil {
		f.T.Fatal(err)
	}
	defer s.Close()
	var rows storage.SQLRows
	if _, _, err := s.Run(context.Background(), storage.SQLStatement{SQL: sql}, &rows); err != nil {
		f.T.Fatal(err)
	}
	var b strings.Builder
	for _, row := range rows.Data {
		fmt.Fprintln(&b, row...)
	}
	return b.String()
}

// SampleSchema creates the objects and values that a database copy is most likely to lose.
const SampleSchema = `PRAGMA user_version = 7;
CREATE TABLE child (id INTEGER PRIMARY KEY AUTOINCREMENT, parent TEXT REFERENCES parent (name),
	doubled GENERATED ALWAYS AS (id * 2));
CREATE TABLE parent (name TEXT PRIMARY KEY, data) WITHOUT ROWID;
CREATE TABLE "odd name" (a, "b c" REAL);
CREATE VIRTUAL TABLE words USING fts5(body);
CREATE INDEX i ON child (parent);
CREATE VIEW v AS SELECT count(*) AS n FROM child;
INSERT INTO parent VALUES ('x', x'00ff'), ('y', NULL), ('é', 'it''s');
INSERT INTO child (parent) VALUES ('x'), ('y');
DELETE FROM child WHERE id = 2;
INSERT INTO "odd name" (rowid, a, "b c")
	VALUES (100, 9007199254740993, 0.1), (200, 1e308, -1.5), (300, '', 'text');
CREATE TRIGGER t AFTER INSERT ON child BEGIN INSERT INTO "odd name" VALUES ('by trigger', 1); END;
INSERT INTO words (rowid, body) VALUES (5, 'three legs');`

// SampleQuery reads back everything that SampleSchema creates.
const SampleQuery = `SELECT 'p', name, typeof(data), hex(data) FROM parent UNION ALL SELECT
	'c', id, parent, doubled FROM child UNION ALL SELECT rowid, typeof(a), quote(a),
	quote("b c") FROM "odd name" UNION ALL SELECT 'w', rowid, body, 0 FROM words WHERE words MATCH
	'legs' UNION ALL SELECT 's', name, seq, 0 FROM sqlite_sequence UNION ALL SELECT type, name,
	0, 0 FROM sqlite_schema WHERE sql IS NOT NULL AND name NOT LIKE 'words\_%' ESCAPE '\' ORDER
	BY 1, 2, 3`
