package sqlfile

import (
	"path/filepath"
	"testing"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"
)

// TestVectorTables copies tables of sqlite-vec with each kind of column, by the statements that an import sends.
func TestVectorTables(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	open := func(name string) *sqlite.Conn {
		c, err := sqlite.OpenConn(filepath.Join(t.TempDir(), name), sqlite.OpenReadWrite|sqlite.OpenCreate)
		must(err)
		t.Cleanup(func() { c.Close() })
		return c
	}
	from, to := open("from"), open("to")
	must(sqlitex.ExecuteScript(from, `CREATE VIRTUAL TABLE v USING vec0(part TEXT PARTITION KEY, e float[4], i INT8[4], b bit[8], n INTEGER, s TEXT, +aux BLOB);
		INSERT INTO v (rowid, part, e, i, b, n, s, aux) VALUES (7, 'p', '[1,2,3,4]', vec_int8('[1,2,3,4]'), vec_bit(x'f0'), 5, 'a text that is longer than twelve', x'010203');
		CREATE VIRTUAL TABLE named USING vec0(id TEXT PRIMARY KEY, e float[2]);
		INSERT INTO named VALUES ('one', '[1,2]');
		CREATE TABLE v_vector_chunks (a)`, nil))
	schema, err := schemaOf(localAsker(from))
	must(err)
	if len(schema.tables) != 3 {
		t.Fatalf("tables: %+v", schema.tables)
	}
	for _, table := range schema.tables {
		must(sqlitex.ExecuteTransient(to, table.create, nil))
		in := &Import{source: from}
		must(in.eachRow(table, func(values []any, _ int) error {
			return sqlitex.ExecuteTransient(to, in.insertOf(table, 1), &sqlitex.ExecOptions{Args: values})
		}))
	}
	for _, question := range []string{
		"SELECT rowid || part || vec_to_json(e) || vec_to_json(i) || vec_to_json(b) || n || s || hex(aux) FROM v WHERE i MATCH vec_int8('[1,2,3,5]') AND k = 1",
		"SELECT id || distance FROM named WHERE e MATCH '[1,3]' AND k = 1",
	} {
		var got []string
		for _, c := range []*sqlite.Conn{from, to} {
			must(localAsker(c)(question, func(row []string) { got = append(got, row[0]) }))
		}
		if len(got) != 2 || got[0] != got[1] {
			t.Errorf("%s: %q", question, got)
		}
	}
}
