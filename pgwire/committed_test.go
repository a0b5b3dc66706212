package pgwire

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/pgsql"
	"trivet/storage"
	"trivet/storage/database"
)

// These tests make a row fail on its way to the client. The error must be 40003 if the write is stored.

func TestUnsendableRowOfCommittedWrite(t *testing.T) {
	for _, c := range []struct{ before, sql, want, stored string }{
		{"SELECT 1", "INSERT INTO t (at) VALUES ('so' || 'on') RETURNING at", "40003", "1"},
		{"BEGIN", "INSERT INTO t (at) VALUES ('so' || 'on') RETURNING at", "42804", "0"},
	} {
		s := newFixture(t).sessions("sqlite", 1)
		interleave(t, s, "A: CREATE TABLE t (at TIMESTAMP)\nA: "+c.before)

		err := s[0].ExecParams(t.Context(), c.sql, nil, nil, nil, []int16{formatBinary}).Read().Err
		if state(err) != c.want {
			t.Errorf("%s; %s = %v, want %s", c.before, c.sql, err, c.want)
		}
		interleave(t, s, "A: ROLLBACK; SELECT count(*) FROM t -> "+c.stored)
	}
}

func TestUnsendableRowOfResumedWrite(t *testing.T) {
	s := newFixture(t).sessions("sqlite", 2)
	interleave(t, s, "A: CREATE TABLE t (at TIMESTAMP)")

	client := s[0].Frontend()
	client.Send(&pgproto3.Parse{Query: "INSERT INTO t VALUES (NULL), ('so' || 'on') RETURNING at"})
	client.Send(&pgproto3.Bind{ResultFormatCodes: []int16{formatBinary}})
	client.Send(&pgproto3.Execute{MaxRows: 1})
	client.Send(&pgproto3.Execute{MaxRows: 1})
	client.Send(&pgproto3.Sync{})
	if err := client.Flush(); err != nil {
		t.Fatal(err)
	}

	got := "no error"
	for ready := false; !ready; {
		switch m := must(client.Receive()).(type) {
		case *pgproto3.ErrorResponse:
			got = m.Code
		case *pgproto3.ReadyForQuery:
			ready = true
		}
	}

	if got != "40003" {
		t.Errorf("got %s, want 40003", got)
	}
	interleave(t, s, "B: SELECT count(*) FROM t -> 2")
}

func TestRefusedRowOfCommittedWrite(t *testing.T) {
	f := newFixture(t)
	s := f.sessions("postgresql", 1)
	interleave(t, s, `
		A: CREATE TABLE t (n int)
		A: CREATE PROCEDURE look(INOUT k int) LANGUAGE plpgsql AS $$BEGIN k := (SELECT count(*) FROM t); END$$
		A: CREATE PROCEDURE put(INOUT k int) LANGUAGE plpgsql AS $$BEGIN INSERT INTO t VALUES (k); END$$`)

	user := storage.SQLUser{Operator: true}
	local := f.server.Translate(must(f.store.OpenSQL(t.Context(), user, "app", "")), user, "ann", "app")
	defer local.Close()

	full := rowFunc(func([]storage.SQLValue) error {
		return &pgsql.Error{State: "53200", Message: "no memory", Hint: "try again later"}
	})
	for sql, want := range map[string]database.State{
		"INSERT INTO t VALUES (1) RETURNING n": "40003",
		"CALL put(2)":                          "40003",
		"CALL look(0)":                         "53200",
		"SELECT count(*) FROM t":               "53200",
	} {
		_, _, err := local.Run(t.Context(), storage.SQLStatement{SQL: sql}, full)
		if database.StateOf(err) != want || !strings.Contains(err.Error(), "no memory") {
			t.Errorf("%s = %v, want %s with its cause", sql, err, want)
		} else if want == "40003" && strings.Contains(err.Error(), "try again") {
			t.Errorf("%s = %v, want no advice to repeat it", sql, err)
		}
	}
	interleave(t, s, "A: SELECT n FROM t ORDER BY n -> 1, 2")
}
