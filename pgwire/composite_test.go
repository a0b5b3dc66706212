package pgwire

import (
	"reflect"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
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
