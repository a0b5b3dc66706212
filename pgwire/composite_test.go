package pgwire

import (
	"net"
	"reflect"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestCompositesAndBitsInBinary(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	ctx := t.Context()
	must(c.Exec(ctx, `CREATE TYPE size AS ENUM ('small');
		CREATE TYPE part AS (name text, size size, price numeric(4,1), mask varbit, raw bytea);
		CREATE TABLE t (one part, many part[])`))
	for _, name := range []string{"size", "part", "_part"} {
		c.TypeMap().RegisterType(must(c.LoadType(ctx, name)))
	}
	type part struct {
		Name  *string
		Size  string
		Price float64
		Mask  pgtype.Bits
		Raw   []byte
	}
	want := part{nil, "small", 2, pgtype.Bits{Bytes: []byte{0x41, 0x80}, Len: 9, Valid: true}, []byte{0}}
	must(c.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"one", "many"}, pgx.CopyFromRows([][]any{{want, []part{want}}})))
	var many []part
	var text string
	err := c.QueryRow(ctx, "SELECT many, one::text FROM t WHERE one = $1::part", want).Scan(&many, &text)
	if err != nil || !reflect.DeepEqual(many, []part{want}) || text != `(,small,2.0,010000011,"\\x00")` {
		t.Errorf("got %v and %s: %v, want the inserted value", many, text, err)
	}

	declared, _ := c.TypeMap().TypeForName("part")
	size := func(value string, format int16) string {
		r := c.PgConn().ExecParams(ctx, "SELECT ($1).size", [][]byte{[]byte(value)}, []uint32{declared.OID}, []int16{format}, nil).Read()
		if r.Err != nil {
			return state(r.Err)
		}
		return string(r.Rows[0][0])
	}
	if got := size(text, formatText) + " " + size("\x00\x00\x00\x05\x00", formatBinary); got != "small 22P03" {
		t.Errorf("parameters with a declared type gave %s, want small 22P03", got)
	}
}

func TestNewTypesWaitForAllNodes(t *testing.T) {
	t.Parallel()
	store := storagetest.NewFixture(t)
	must(store.CreateDatabaseIn(t.Context(), "postgresql", "shop", store.AddAccount("ann@example.org").Address, 0))
	store.SetLevel(11)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	server := New(Config{Databases: store.Store, Trusted: true})
	go server.Serve(listener)
	defer server.Shutdown(t.Context())

	c := must(pgx.Connect(t.Context(), "postgres://ann@"+listener.Addr().String()+"/shop?sslmode=disable"))
	defer c.Close(t.Context())

	expectValues(t, c, [][2]string{
		{"CREATE TABLE p (n int) PARTITION BY LIST (n)", "0A000"},
		{"CREATE AGGREGATE a(int) (SFUNC = int4pl, STYPE = int)", "0A000"},
		{"CREATE TABLE d (n int UNIQUE DEFERRABLE); INSERT INTO d VALUES (1), (2); UPDATE d SET n = 3 - n", "23505"},
		{"CREATE TYPE pair AS (n int)", "0A000"},
		{"CREATE TABLE t (b bit(2))", "0A000"},
		{"CREATE TABLE t AS SELECT 'a=>1'::hstore", "0A000"},
		{"CREATE TABLE t AS SELECT hstore 'a=>1'", "0A000"},
		{"CREATE TABLE t AS SELECT ARRAY[B'1']", "0A000"},
	})

	store.SetLevel(storage.Level)
	expectValues(t, c, [][2]string{{"CREATE TYPE pair AS (n int); CREATE TABLE t (b bit(2))", ""}})
}
