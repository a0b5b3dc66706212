package pgwire

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
)

// builtInRows select the rows that every database has, in the columns by which drivers know them. The first column
// is the key. An extension's types have no fixed OIDs.
var builtInRows = []string{
	`SELECT typname, oid, typlen, typbyval, typtype, typcategory, typispreferred, typdelim, typelem, typalign,
		typinput, typoutput, typreceive, typsend, typnotnull, typbasetype, typtypmod FROM pg_type WHERE oid < 10000`,
	`SELECT typname, typarray FROM pg_type WHERE oid < 10000 AND typtype = 'b'`,
	`SELECT typname, typname::regtype::oid, format_type(oid, NULL) FROM pg_type WHERE oid < 10000 AND typname <> 'any'`,
	`SELECT amname, oid, amtype FROM pg_am`,
	`SELECT nspname, oid FROM pg_namespace WHERE nspname <> 'information_schema'`,
	`SELECT spcname, oid FROM pg_tablespace`,
	`SELECT collname, oid FROM pg_collation`,
	`SELECT lanname, lanispl, lanpltrusted FROM pg_language`,
	`SELECT a FROM pg_available_extensions() e (a, b, c)`,
	`SELECT 'none', '-'::regproc::oid, '-'::regtype::oid, 'trigger'::regtype`,
	`SELECT typname, typreceive::oid = 0 FROM pg_type WHERE typname IN ('trigger', 'date')`,
}

// ioFunctionsOfTypes joins as ADBC and asyncpg do. A database of another dialect has no rows in pg_proc.
const ioFunctionsOfTypes = `SELECT t.typname, p.proname FROM pg_type t JOIN pg_proc p ON p.oid = t.typreceive WHERE t.oid < 10000`

func TestBuiltInRowsBesidePostgreSQL(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	theirs := startPostgres(t).conn

	for dialect, queries := range map[string][]string{
		"postgresql": append(slices.Clip(builtInRows), ioFunctionsOfTypes),
		"auto":       builtInRows[:6],
	} {
		ours := newFixtureIn(t, dialect).open("").PgConn()
		for _, sql := range queries {
			got, want := rowsByKey(t, ours, sql), rowsByKey(t, theirs, sql)
			if len(got) == 0 {
				t.Errorf("%s: no rows of %s", dialect, sql)
			}

			for key, row := range got {
				if row != want[key] {
					t.Errorf("%s: %.40s: got %s, want %s", dialect, sql, row, want[key])
				}
			}
		}
	}
}

func rowsByKey(t *testing.T, conn *pgconn.PgConn, sql string) map[string]string {
	result := conn.ExecParams(t.Context(), sql, nil, nil, nil, nil).Read()
	if result.Err != nil {
		t.Errorf("%s: %v", sql, result.Err)
	}

	rows := map[string]string{}
	for _, row := range result.Rows {
		rows[string(row[0])] = fmt.Sprintf("%q", row)
	}
	return rows
}

// messages keeps each CopyData apart.
type messages [][]byte

func (m *messages) Write(data []byte) (int, error) {
	*m = append(*m, bytes.Clone(data))
	return len(data), nil
}

func TestCopyIsFramedAsInPostgreSQL(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	ours, theirs := newFixtureIn(t, "postgresql").open("").PgConn(), startPostgres(t).conn

	for _, format := range []string{"binary", "text", "csv", "csv, HEADER"} {
		for _, rows := range []int{0, 1, 3} {
			sql := fmt.Sprintf(`COPY (SELECT n, n * 1.50 AS amount, date '2026-01-05' + n AS day, NULL::text AS note
				FROM generate_series(1, %d) n) TO STDOUT (FORMAT %s)`, rows, format)

			var got, want messages
			must(ours.CopyTo(t.Context(), &got, sql))
			must(theirs.CopyTo(t.Context(), &want, sql))
			if !slices.EqualFunc(got, want, bytes.Equal) {
				t.Errorf("%d rows as %s: got %q, want %q", rows, format, got, want)
			}
		}
	}
}
