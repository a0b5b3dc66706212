package pgsql_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
)

// These tests need forms of the protocol, or sizes, that the recorded scripts do not have.

func TestTextSearchInBinaryFormat(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	for typ, c := range map[string]struct{ text, binary string }{
		"tsvector": {"'a':1A,2 'b'", "\x00\x00\x00\x02a\x00\x00\x02\xc0\x01\x00\x02b\x00\x00\x00"},
		"tsquery": {"'a':*A <2> !'b'",
			"\x00\x00\x00\x04\x02\x04\x00\x02\x02\x01\x01\x00\x00b\x00\x01\x08\x01a\x00"},
	} {
		send := func(data string) *pgconn.Result {
			return conn.ExecParams(t.Context(), fmt.Sprintf("SELECT $1::%s, $1::%[1]s", typ),
				[][]byte{[]byte(data)}, nil, []int16{1}, []int16{0, 1}).Read()
		}

		if r := send(c.binary); r.Err != nil || string(r.Rows[0][0]) != c.text || string(r.Rows[0][1]) != c.binary {
			t.Errorf("%s: got %q, %v; want %q", typ, r.Rows, r.Err, c)
		}
		if err := send(c.binary[:9]).Err; err == nil || sqlscript.Failure(err).State() != "22P03" {
			t.Errorf("a truncated %s: got %v, want 22P03", typ, err)
		}
	}
}

func TestUpsertWithManyParameters(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	pgsql.Must(conn.Exec(t.Context(), "CREATE TABLE t (id int PRIMARY KEY, n int)").ReadAll())

	var rows []string
	var params [][]byte
	for i := range 1500 {
		rows = append(rows, fmt.Sprintf("($%d, %d)", i+1, i))
		params = append(params, fmt.Append(nil, i))
	}

	r := conn.ExecParams(t.Context(), "INSERT INTO t VALUES "+strings.Join(rows, ", ")+
		" ON CONFLICT (id) DO UPDATE SET n = excluded.n", params, nil, nil, nil).Read()
	if r.Err != nil || r.CommandTag.String() != "INSERT 0 1500" {
		t.Fatalf("got %q, %v, want INSERT 0 1500", r.CommandTag, r.Err)
	}

	results := pgsql.Must(conn.Exec(t.Context(),
		"WITH d AS (DELETE FROM t WHERE id = n RETURNING id) DELETE FROM t WHERE id NOT IN (SELECT id FROM d);"+
			"SELECT count(*) FROM t").ReadAll())
	if first := results[0]; first.CommandTag.String() != "DELETE 0" || first.FieldDescriptions != nil ||
		string(results[1].Rows[0][0]) != "0" {
		t.Errorf("got %+v and %+v, want every id equal to its n", first, results[1])
	}
}

func TestWritesInWithNeedTheDialect(t *testing.T) {
	t.Parallel()
	_, err := connect(t, startTrivet(t)).Exec(t.Context(), "WITH d AS (DELETE FROM t) SELECT 1").ReadAll()
	if e, _ := err.(*pgconn.PgError); e == nil || e.Code != "0A000" || !strings.Contains(e.Hint, "convert") {
		t.Errorf("got %v, want a refusal that names the conversion", err)
	}
}
