package pgwire

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// TestTypes checks that parameters and results have their columns' declared types in the binary format.
func TestTypes(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	c := f.open("")
	f.must(c.Exec(ctx, "CREATE TABLE t (id INTEGER PRIMARY KEY, at TIMESTAMP, z TIMESTAMPTZ, d DATE, n NUMERIC(10,2), u UUID, ok BOOLEAN, b BYTEA, v VARCHAR(9), c TIME)"))
	at := time.Date(2026, 12, 18, 1, 2, 3, 456789000, time.UTC)
	u := [16]byte{1, 2, 3, 15: 255}
	f.must(c.Exec(ctx, "INSERT INTO t VALUES (1, $1, $2, $3, $4, $5, $6, $7, $8, $9)", at, at.In(time.FixedZone("", 3600)), at, "12.5", u, true, []byte{0, 255}, "x", "04:05:06"))

	rows := [][]any{{2, at, at, at, pgtype.Numeric{Int: nil, Valid: false}, u, false, []byte("x"), "y", nil}}
	if n, err := c.CopyFrom(ctx, pgx.Identifier{"public", "t"}, []string{"id", "at", "z", "d", "n", "u", "ok", "b", "v", "c"}, pgx.CopyFromRows(rows)); err != nil || n != 1 {
		t.Fatalf("COPY in the binary format: %d %v, want 1", n, err)
	}

	var gotAt, gotZ, gotD time.Time
	var gotN float64
	var gotU [16]byte
	var raw string
	if err := c.QueryRow(ctx, "SELECT at, z, d, n, u, at || z || d || n || u FROM t WHERE at = $1 AND z = $2 AND d = $3 AND n < 13", at, at, at).Scan(&gotAt, &gotZ, &gotD, &gotN, &gotU, &raw); err != nil {
		t.Fatal(err)
	}
	if !gotAt.Equal(at) || !gotZ.Equal(at) || gotD.Format(time.DateOnly) != "2026-12-18" || gotN != 12.5 || gotU != u {
		t.Errorf("%v %v %v %v %v, want the inserted values", gotAt, gotZ, gotD, gotN, gotU)
	}

	if want := "2026-12-18 01:02:03.4567892026-12-18 01:02:03.4567892026-12-1812.501020300-0000-0000-0000-0000000000ff"; raw != want {
		t.Errorf("stored as %s, not %s", raw, want)
	}

	// JSON stays the text that it was, in each format.
	f.must(c.Exec(ctx, "CREATE TABLE j (a JSONB, b JSON)"))
	document := json.RawMessage(`{"b":[1.50],"a":9007199254740993}`)
	if n, err := c.CopyFrom(ctx, pgx.Identifier{"j"}, []string{"a", "b"}, pgx.CopyFromRows([][]any{{document, document}})); err != nil || n != 1 {
		t.Fatalf("COPY of JSON: %d %v, want 1", n, err)
	}

	for _, format := range []int16{pgx.TextFormatCode, pgx.BinaryFormatCode} {
		var a, b json.RawMessage
		if err := c.QueryRow(ctx, "SELECT a, b FROM j", pgx.QueryResultFormats{format}).Scan(&a, &b); err != nil || string(a) != string(document) || string(b) != string(document) {
			t.Errorf("format %d: %s %s %v, want the document twice", format, a, b, err)
		}
	}

	// What others have stored is read as SQLite's date functions do, what is no time is an error.
	f.must(c.Exec(ctx, "INSERT INTO t (id, at) VALUES (3, '2026-12-18T01:02'), (4, 1766019723), (5, 2461392.5), (6, 'soon')"))
	for id, want := range map[int]string{3: "2026-12-18 01:02:00", 4: "2025-12-18 01:02:03", 5: "2026-12-18 00:00:00"} {
		if err := c.QueryRow(ctx, "SELECT at FROM t WHERE id = $1", id).Scan(&gotAt); err != nil || gotAt.Format(time.DateTime) != want {
			t.Errorf("%d: %v %v, want %v", id, gotAt, err, want)
		}
	}

	if err := c.QueryRow(ctx, "SELECT at FROM t WHERE id = 6").Scan(&gotAt); err == nil || !strings.Contains(err.Error(), "42804") {
		t.Errorf("soon: %v, want 42804", err)
	}
}

// TestArrays: an array is a parameter of = ANY.
func TestArrays(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	c := f.open("")
	f.must(c.Exec(ctx, "CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT); INSERT INTO t VALUES (1, 'a'), (2, 'b''{'), (3, 'c')"))

	for sql, arg := range map[string]any{
		"SELECT count(*) FROM t WHERE id = ANY($1)":                             []int64{1, 3, 7},
		"SELECT count(*) FROM public.t WHERE name = ANY ($1)":                   []string{"a", "b'{"},
		"SELECT count(*) FROM t WHERE id <> ALL($1)":                            []int64{1},
		"SELECT count(*) FROM t WHERE id = ANY($1::int[])":                      []int32{1, 2},
		"SELECT count(*) FROM t WHERE id = ANY(ARRAY[1, $1])":                   2,
		"SELECT count(*) FROM t WHERE id = ANY(SELECT id FROM t WHERE id > $1)": 1,
	} {
		var n int
		if err := c.QueryRow(ctx, sql, arg).Scan(&n); err != nil || n != 2 {
			t.Errorf("%s: %d %v, want 2", sql, n, err)
		}
	}
}

// TestErrorFields: an error says what it is about, and where in the client's own text.
func TestErrorFields(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	c := f.open("")
	f.must(c.Exec(ctx, `CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT NOT NULL, b UNIQUE, c, d CONSTRAINT positive CHECK (d > 0), UNIQUE (a, c)); CREATE UNIQUE INDEX only_d ON t (d);
		INSERT INTO t VALUES (1, 'a', 1, 1, 1)`))

	for sql, want := range map[string]string{
		"INSERT INTO t VALUES (1, 'b', 2, 2, 2)":         "23505 t  t_pkey 0",
		"INSERT INTO t VALUES (2, 'b', 1, 2, 2)":         "23505 t  t_b_key 0",
		"INSERT INTO t VALUES (2, 'a', 2, 1, 2)":         "23505 t  t_a_c_key 0",
		"INSERT INTO t VALUES (2, 'b', 2, 2, 1)":         "23505 t  only_d 0",
		"INSERT INTO t VALUES (2, NULL, 2, 2, 2)":        "23502 t a  0",
		"INSERT INTO t VALUES (2, 'b', 2, 2, -1)":        "23514   positive 0",
		"SELECT 'ä'; SELECT absent FROM public.t":        "42703    20",
		"SELECT id::int, public.t.id, absent FROM t":     "42703    30",
		"SELECT 1 FROM public.t WHERE id = 1 FROBNICATE": "42601    37",
	} {
		_, err := c.PgConn().Exec(ctx, sql).ReadAll()
		var e *pgconn.PgError
		if !errors.As(err, &e) {
			t.Errorf("%s: %v, want a PgError", sql, err)
			continue
		}

		if got := fmt.Sprintf("%s %s %s %s %d", e.Code, e.TableName, e.ColumnName, e.ConstraintName, e.Position); got != want {
			t.Errorf("%s: %s, not %s (%s)", sql, got, want, e.Message)
		}
	}
}

// TestNamesOfColumns checks that an unnamed column gets the name that PostgreSQL gives it.
func TestNamesOfColumns(t *testing.T) {
	f := newFixture(t)
	c := f.open("")
	f.must(c.Exec(t.Context(), "CREATE TABLE t (id INTEGER PRIMARY KEY, at TIMESTAMP)"))

	for sql, want := range map[string]string{
		"SELECT count(*), MAX(coalesce(id, 0)), t.at::date, id + 1 FROM t": "count max at id + 1",
		"SELECT count(*), count(id), sum(id) + sum(id) FROM t":             "count(*) count(id) sum(id) + sum(id)",
		`SELECT count(*)::int, "at"::text, id::int + id::int FROM t`:       "count at id::int + id::int",
		"SELECT row_number() OVER (ORDER BY id), id AS x, at FROM t":       "row_number x at",
	} {
		rows, err := c.Query(t.Context(), sql)
		if err != nil {
			t.Fatal(err)
		}

		var names []string
		for _, field := range rows.FieldDescriptions() {
			names = append(names, field.Name)
		}

		rows.Close()
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: %s, not %s", sql, got, want)
		}
	}
}

// TestNoRows checks that an empty result still describes its columns.
func TestNoRows(t *testing.T) {
	f := newFixture(t)
	results := f.open("").PgConn().Exec(context.Background(), "CREATE TABLE t (a INTEGER, b DATE); SELECT * FROM t; DELETE FROM t; DELETE FROM t RETURNING b")
	var columns []string
	for results.NextResult() {
		for _, f := range results.ResultReader().FieldDescriptions() {
			columns = append(columns, fmt.Sprint(f.Name, " ", f.DataTypeOID))
		}
	}

	if err := results.Close(); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(columns, ", "); got != "a 20, b 1082, b 1082" {
		t.Errorf("got %v, want a 20, b 1082, b 1082", got)
	}
}

// TestCommands runs PostgreSQL's utility commands that SQLite lacks.
func TestCommands(t *testing.T) {
	f := newFixture(t)
	c := f.open("")

	const many = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %s) SELECT i FROM n"
	tests := []struct{ sql, want string }{
		{"BEGIN; DECLARE a CURSOR FOR " + fmt.Sprintf(many, "20000") + "; FETCH 2 FROM a; MOVE FORWARD 19990 IN a; FETCH ALL a; FETCH a; CLOSE a; COMMIT", "1,2,19993,19994,19995,19996,19997,19998,19999,20000"},
		{"BEGIN; DECLARE a CURSOR WITH HOLD FOR SELECT 7; COMMIT; FETCH a; CLOSE ALL", "7"},
		{"BEGIN; DECLARE a CURSOR FOR SELECT 7; COMMIT; FETCH a", "34000"},
		{"DECLARE a CURSOR FOR SELECT 7", "25P01"},
		{"DECLARE a SCROLL CURSOR WITH HOLD FOR SELECT 7", "0A000"},
		{"PREPARE p (int, text) AS SELECT $2 || $1; EXECUTE p (1 + (1), 'a, b'); DEALLOCATE p", "a, b2"},
		{"EXECUTE p (1)", "26000"},
		{"PREPARE TRANSACTION 'x'", "0A000"},
		{"COMMIT PREPARED 'x'", "0A000"},
		{"SET statement_timeout = '50ms'; " + fmt.Sprintf(many, "1e12"), "57014"},
		{"SHOW statement_timeout; RESET ALL; SHOW statement_timeout", "50ms,0"},
		{"SET statement_timeout = 'soon'", "22023"},
		{"BEGIN; SET LOCAL statement_timeout = 9000; SHOW statement_timeout; COMMIT", "9000"},
		{"SHOW statement_timeout", "0"},
		{"CREATE TABLE s (id BIGSERIAL PRIMARY KEY, i BIGINT, at TIMESTAMP DEFAULT now()); INSERT INTO public.s (i) VALUES (5), (6) RETURNING id", "1,2"},
		{"CREATE TABLE s2 (id bigint NOT NULL PRIMARY KEY GENERATED BY DEFAULT AS IDENTITY (START WITH 1), n int GENERATED ALWAYS AS (id + 1) STORED); INSERT INTO s2 DEFAULT VALUES RETURNING id, n", "1 2"},
		{"SELECT id FROM s WHERE i = 5 FOR UPDATE", "1"},
		{"BEGIN; SELECT count(*) FROM s WHERE at > '2001-01-01' FOR UPDATE OF s SKIP LOCKED; TRUNCATE TABLE s; SELECT count(*) FROM s; ROLLBACK", "2,0"},
		{"SELECT 'x' WHERE 'ABC' ILIKE 'a%'", "x"},
		{"SELECT id FROM s WHERE i=ANY(ARRAY[5,7])", "1"},
		{"INSERT INTO s (id, i, at) VALUES (DEFAULT, 7, DEFAULT), (default, 8, default) RETURNING id, at IS NULL", "3 f,4 f"},
		{"INSERT INTO s (id, i) VALUES (DEFAULT, DEFAULT) RETURNING id, i IS NULL", "5 t"},
		{"INSERT INTO s (i) VALUES (DEFAULT, 1)", "42601"},
		{"INSERT INTO s (i, id) VALUES ((SELECT 6 WHERE 1 = ANY (ARRAY[1, 2])), DEFAULT) RETURNING id, i", "6 6"},
		{"SELECT " + strings.Repeat("1 = ANY (", 20_000) + "1" + strings.Repeat(")", 20_000), "42601"},
		{"CREATE TABLE s3 (id INTEGER PRIMARY KEY, a varchar(9) DEFAULT 'x'::character varying NOT NULL CHECK (((a)::text = ANY ((ARRAY['x'::character varying, 'y'::character varying])::text[]))), b text DEFAULT ('x')::text, c date DEFAULT (now())::date, d int DEFAULT '-1'::integer)", ""},
		{"INSERT INTO s3 DEFAULT VALUES RETURNING a, b, length(c), d", "x x 10 -1"},
		{"INSERT INTO s3 (a) VALUES ('z')", "23514"},
		{"INSERT INTO public.s3 VALUES (DEFAULT, DEFAULT, coalesce(NULL, 'b'), DEFAULT, 3), (7, 'y', DEFAULT, NULL, DEFAULT) RETURNING id, a, b, length(c), d", "2 x b 10 3,7 y x  -1"},
		{"SELECT CAST(max(at) AS date) = date('now'), CAST('2026-12-18 00:00:00+01' AS timestamp with time zone), CAST((CAST('[1]' AS jsonb)) AS json), CAST(1 AS int) AS date FROM s", "t 2026-12-17 23:00:00+00 [1] 1"},
		{"SELECT date_trunc('month', d), DATE_TRUNC('week', d AT TIME ZONE 'UTC'), date_trunc('hour', d)::text, extract(year from d), EXTRACT('dow' FROM d), date_part('quarter', d), extract(epoch from (d - '2026-05-30 23:00:00')) FROM (SELECT '2026-05-31 01:02:03.5' AS d)",
			"2026-05-01 00:00:00 2026-05-25 00:00:00 2026-05-31 01:00:00 2026 0 2 7323.5"},
		{"SELECT d + interval '1 month', d - '1 days 2 hours'::interval, (d + INTERVAL '1 week') - interval '1 year' FROM (SELECT '2026-01-31 01:02:03' AS d)", "2026-02-28 01:02:03 2026-01-29 23:02:03 2025-02-07 01:02:03"},
		{"SELECT now() - interval '1 hour' < now(), max(at) > now() - interval '1 day' FROM s", "t t"},
		{"SELECT now() + interval '1 day' * 2 - now()", "2 days"},
		{"(SELECT 1 AS a ORDER BY 1 LIMIT 1) UNION ALL (SELECT 2) ORDER BY a DESC", "2,1"},
		{"SELECT count(*) FROM ((SELECT 1) UNION (SELECT 1) EXCEPT SELECT i FROM s) x; SELECT i FROM s WHERE i IN (5) UNION SELECT 7", "1,5,7"},
		{`ALTER TABLE "s3" ADD CONSTRAINT "s3_id_unique" UNIQUE ("id"); SELECT "unique" FROM pragma_index_list('s3')`, "1"},
		{"SELECT E'", "42601"},
		{`SELECT e'a\tb'`, "a\tb"},
		{`SELECT '{"a":{"b":[5,6]}}' #>> '{a,b,1}', '{"a":{"b":[5,6]}}'::json#>'{a, b}', '{"a":[7]}' #> ARRAY['a','0']`, "6 [5,6] 7"},
		{"CREATE TABLE s4 (id SERIAL PRIMARY KEY); INSERT INTO s4 DEFAULT VALUES; TRUNCATE s4 RESTART IDENTITY CASCADE; INSERT INTO s4 DEFAULT VALUES RETURNING id", "1"},
		{`SELECT 't'::bool, 'no'::boolean, "max"(id)::text, 5 = ANY (ARRAY[4::int, 5::int]::int[]) FROM s3`, "t f 7 t"},
		{"SELECT (i / 2.0)::int, sum(i)::text || 'x', now()::date = date('now'), sum(i) OVER (ORDER BY i)::int, CASE WHEN 1 THEN 2 END::int FROM s WHERE i = 5", "3 5x t 5 2"},
		{"DROP TABLE IF EXISTS s CASCADE; SELECT count(*) FROM sqlite_schema WHERE name = 's'", "0"},
		{"LISTEN x", "0A000"},
	}

	for _, test := range tests {
		results, err := c.PgConn().Exec(context.Background(), test.sql).ReadAll()
		var lines []string
		for _, r := range results {
			for _, row := range r.Rows {
				var fields []string
				for _, v := range row {
					fields = append(fields, string(v))
				}
				lines = append(lines, strings.Join(fields, " "))
			}
		}

		got := strings.Join(lines, ",")
		if e := (*pgconn.PgError)(nil); errors.As(err, &e) {
			got = e.Code
		}
		if got != test.want {
			t.Errorf("%s:\n%s\nnot %s (%v)", test.sql, got, test.want, err)
		}
		if c.PgConn().TxStatus() != 'I' {
			c.PgConn().Exec(context.Background(), "ROLLBACK").Close()
		}
	}
}

// TestCopyCSV checks that CSV survives COPY TO and COPY FROM with any quoting options.
func TestCopyCSV(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	c := f.open("").PgConn()
	if _, err := c.Exec(ctx, `CREATE TABLE t (a TEXT, b BOOLEAN, c BLOB); INSERT INTO t VALUES ('', 1, x'00ff'), (NULL, 0, NULL), ('a"b,c'||char(10)||'d\', NULL, x''), ('\x41', 1, x'41'), ('\.', 1, x'0a'); CREATE TABLE u AS SELECT * FROM t WHERE 0; DROP TABLE u; CREATE TABLE u (a TEXT, b BOOLEAN, c BLOB)`).ReadAll(); err != nil {
		t.Fatal(err)
	}

	for _, options := range []string{"", "(FORMAT csv)", "(FORMAT csv, HEADER, DELIMITER ';', QUOTE '''', ESCAPE '\\', NULL 'nothing')", "(FORMAT csv, FORCE_QUOTE *)", "CSV HEADER", "(FORMAT binary)", "(DELIMITER '|', NULL '-')"} {
		var out strings.Builder
		if _, err := c.CopyTo(ctx, &out, "COPY t TO STDOUT "+options); err != nil {
			t.Errorf("%s: %v", options, err)
			continue
		}

		if _, err := c.CopyFrom(ctx, strings.NewReader(out.String()), "COPY u FROM STDIN "+strings.Replace(options, ", FORCE_QUOTE *", "", 1)); err != nil {
			t.Errorf("%s: %v of\n%s", options, err, out.String())
		}

		r, err := c.Exec(ctx, "SELECT group_concat(quote(a) || quote(b) || quote(c), ' ') FROM u; DELETE FROM u").ReadAll()
		if want := `''1X'00FF' NULL0NULL 'a"b,c` + "\n" + `d\'NULLX'' '\x41'1X'41' '\.'1X'0A'`; err != nil || string(r[0].Rows[0][0]) != want {
			t.Errorf("%s: %v\n%s\nnot %s", options, err, r[0].Rows[0][0], want)
		}
	}
}

// TestUnfetchedRowsAreSpooled checks that unfetched rows are not kept in memory, and are freed on close.
func TestUnfetchedRowsAreSpooled(t *testing.T) {
	srv := New(Config{SpoolDir: t.TempDir()})
	s := &session{server: srv}

	h := s.newHeldRows()
	text := strings.Repeat("x", 1000)
	for i := range 1000 {
		if err := h.put([]any{int64(i), text, nil, 1.5, []byte{0}}); err != nil {
			t.Fatal(err)
		}
	}

	if cap(h.memory) > 4*heldMemory || h.accountBytes.Load() < 1_000_000 {
		t.Errorf("%d octets in memory, %d held", cap(h.memory), h.accountBytes.Load())
	}

	row := make([]any, 5)
	for i := range 1000 {
		if err := h.take(row); err != nil || fmt.Sprint(row) != fmt.Sprint([]any{i, text, nil, 1.5, []byte{0}}) {
			t.Fatalf("%d: %.100v %v, want the inserted row", i, row, err)
		}
	}

	h.Close()
	h.Close()
	if h.accountBytes.Load() != 0 {
		t.Errorf("%d octets are still held, want 0", h.accountBytes.Load())
	}

	h.accountBytes.Store(MaxHeld)
	if err := s.newHeldRows().put([]any{int64(1)}); err == nil {
		t.Error("too much was kept")
	}
}

// TestTypesOfExpressions checks that expressions are described with PostgreSQL's types before any row exists.
func TestTypesOfExpressions(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	c := f.open("")
	f.must(c.Exec(ctx, "CREATE TABLE s (id INTEGER PRIMARY KEY, item INT, price NUMERIC(10,2), at TIMESTAMP, r REAL, name TEXT, j JSON)"))

	types := pgtype.NewMap()
	for sql, want := range map[string]string{
		"SELECT sum(item), max(at) AS last, coalesce(sum(price), 0) total, avg(r), min(name) FROM s WHERE item = $1":                                              "int8 timestamp numeric float8 text",
		"SELECT *, item * 2, price / $1, r + 1, item > $1, name || $1, -1.5 FROM s":                                                                               "int8 int4 numeric timestamp float8 text json int8 numeric float8 bool text float8",
		"SELECT EXISTS (SELECT 1 FROM s WHERE id = $1), (SELECT max(x.at) FROM s x WHERE id = $1), j -> 'a', now(), at::date FROM s":                              "bool timestamp json timestamptz date",
		"SELECT CASE WHEN id = $1 THEN price WHEN r > 1 THEN 0 ELSE NULL END, CAST($1 AS BIGINT), nullif(at, $1), count(DISTINCT id) FILTER (WHERE r > 0) FROM s": "numeric int8 timestamp int8",
		"WITH a AS (SELECT name FROM s) SELECT upper(name) u, sum(length(name)) OVER (ORDER BY name) FROM a WHERE name = $1":                                      "text int8",
		"INSERT INTO s (item) SELECT id FROM s WHERE id = $1 RETURNING id, price * 2, at IS NULL AS never":                                                        "int8 numeric bool",
		"SELECT date_trunc('day', at), at + interval '1 day', at::date - '1 day'::interval, now() - INTERVAL '1 hour' FROM s WHERE id = $1":                       "timestamp timestamp timestamp timestamptz",
		"SELECT ((((((((((((((((((((((item + 1)))))))))))))))))))))) FROM s WHERE id = $1":                                                                        "int8",
	} {
		d, err := c.Prepare(ctx, sql, sql)
		if err != nil {
			t.Errorf("%s: %v", sql, err)
			continue
		}

		var got []string
		for _, field := range d.Fields {
			kind, _ := types.TypeForOID(field.DataTypeOID)
			got = append(got, kind.Name)
		}

		if strings.Join(got, " ") != want {
			t.Errorf("%s:\n%s, not\n%s", sql, strings.Join(got, " "), want)
		}
	}

	for _, sql := range []string{"SELECT CASE", "SELECT f(", "SELECT CAST(", "SELECT CAST(1)", "SELECT , ,", "SELECT ))", "SELECT " + strings.Repeat("(", 100_000)} {
		if _, err := c.PgConn().Exec(ctx, sql).ReadAll(); state(err) != "42601" {
			t.Errorf("%.20s: %v, want 42601", sql, err)
		}
	}
}
