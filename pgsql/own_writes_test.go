package pgsql_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/seeds"
)

const ownWritesSchema = `
	CREATE TABLE t (id int PRIMARY KEY, n numeric, m numeric DEFAULT 9, twice numeric GENERATED ALWAYS AS (2 * n) STORED);
	CREATE INDEX ON t (n);
	CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE ON UPDATE CASCADE);
	CREATE TABLE log (n numeric);
	CREATE VIEW all_t AS SELECT * FROM t;
	INSERT INTO t SELECT g, 3 * g FROM generate_series(1, 4) g;
	INSERT INTO child VALUES (1), (2), (2), (4);

	CREATE FUNCTION total() RETURNS numeric LANGUAGE sql AS 'SELECT sum(n) FROM t';
	CREATE FUNCTION stable_total() RETURNS numeric STABLE LANGUAGE sql AS 'SELECT sum(n) FROM all_t';
	CREATE FUNCTION logged(numeric) RETURNS numeric LANGUAGE sql AS 'INSERT INTO log VALUES ($1) RETURNING n';
	CREATE FUNCTION set_total() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.m := total(); RETURN NEW; END';
	CREATE FUNCTION log_total() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		INSERT INTO log VALUES (total());
		IF TG_OP = 'DELETE' THEN RETURN OLD; END IF;
		RETURN NEW;
	END $$`

var ownWritesTriggers = []string{
	"SELECT 'no trigger'",
	"CREATE OR REPLACE TRIGGER g BEFORE INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION set_total()",
	"CREATE OR REPLACE TRIGGER g BEFORE INSERT OR UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION log_total()",
	"CREATE OR REPLACE TRIGGER g AFTER INSERT OR UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION log_total()",
}

// ownWritesGrammar makes changes that read what they write. In every plan they visit the rows in the order
// of their ids, so each has one right answer.
var ownWritesGrammar = map[string][]string{
	"statement": {
		"WITH {cte} {change}",
		"WITH {cte} {change} RETURNING t.id, {value}",
		"WITH {cte}, w AS ({change} RETURNING {value}) SELECT * FROM w",
		"WITH w AS (WITH {cte} {change} RETURNING {value}) SELECT * FROM w",
		"WITH {cte} UPDATE t SET n = {value} FROM {joined} RETURNING v.k, {value}",
		"WITH {cte} DELETE FROM t USING {joined} RETURNING v.k, {value}",
		"WITH {cte} MERGE INTO t USING (VALUES (1), (3), (4)) v (i) ON v.i = t.id WHEN MATCHED THEN UPDATE SET n = {value}",
	},
	"cte": {"old AS (SELECT * FROM t)"},
	"change": {
		"UPDATE t SET {set} WHERE {condition}",
		"UPDATE t SET {set}, m = v.k FROM {joined}",
		"UPDATE t SET (n, m) = (SELECT max(n), min(m) + 1 FROM t x WHERE x.id <> t.id) WHERE {condition}",
		"UPDATE t SET (n, m) = (SELECT x.n + 1, {read} FROM {rowsOfT} x WHERE x.id = t.id + 1) WHERE {condition}",
		"DELETE FROM t WHERE {condition}",
		"INSERT INTO t (id, n) SELECT t.id + 4, {value} FROM t",
		"INSERT INTO t (id, n) VALUES (5, 1)",
		"INSERT INTO t (id, n) {rows} ON CONFLICT (id) DO UPDATE SET n = {value} WHERE {condition}",
	},
	"rows":      {"VALUES (9, 1), (1, 2), (3, 3)", "VALUES (2, 1)", "SELECT t.id + 2, {value} FROM t"},
	"rowsOfT":   {"t", "all_t", "old"},
	"joined":    {"(VALUES (1, 9.0), (2, 10.0), (4, 11.0)) v (i, k) WHERE v.i = t.id"},
	"set":       {"n = {value}", "n = t.n + {value}", "(id, n) = (t.id + 10, {value})"},
	"condition": {"true", "t.id = 2", "t.id > 1 AND {read} % 2 = 0", "({read} + {read} + t.id) % 3 > 0"},
	"value":     {"{read}", "{read} + {read}", "logged({read})"},
	"read": {
		"7", "total()", "total()", "stable_total()",
		"(SELECT max(n) FROM t x)",
		"(SELECT count(*) FROM t x WHERE x.n = 3 * t.id - 3)",
		"(SELECT sum(twice + m) FROM t x WHERE x.id <> t.id)",
		"coalesce((SELECT n FROM all_t x WHERE x.id = t.id - 1), 0)",
		"(SELECT count(*) FROM old WHERE old.n < t.id + 8)",
		"(SELECT count(*) FROM child WHERE child.id <= t.id)",
		"(SELECT count(*) FROM log WHERE log.n > t.id)",
	},
}

var nonterminal = regexp.MustCompile(`\{\w+}`)

func expand(r *rand.Rand, form string) string {
	return nonterminal.ReplaceAllStringFunc(form, func(name string) string {
		choices := ownWritesGrammar[strings.Trim(name, "{}")]
		return expand(r, choices[r.IntN(len(choices))])
	})
}

// outcomeOf returns the answer to a change and the rows that it leaves, and rolls it back.
func outcomeOf(t *testing.T, conn *pgconn.PgConn, change string) string {
	defer ask(t, conn, "ROLLBACK")

	const tables = "SELECT * FROM t ORDER BY id; SELECT * FROM log ORDER BY n"
	results, err := conn.Exec(t.Context(), "BEGIN; "+change+"; "+tables).ReadAll()
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return refusal.Code + " " + refusal.Message
	}
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%s %s, t %s, log %s", results[1].CommandTag, results[1].Rows, results[2].Rows, results[3].Rows)
}

func TestOwnWritesAreSeenAsInPostgreSQL(t *testing.T) {
	need.FullRun(t)
	t.Parallel()

	peer := connect(t, postgres.Start(t).Address)
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, peer, "SET jit = off;"+ownWritesSchema)
	ask(t, conn, ownWritesSchema)

	r := seeds.Rand(0)
	for i, trigger := range ownWritesTriggers {
		ask(t, peer, trigger)
		ask(t, conn, trigger)

		for range 250 {
			change := expand(r, "{statement}")
			if got, want := outcomeOf(t, conn, change), outcomeOf(t, peer, change); got != want {
				t.Errorf("with trigger %d: %s\n got %s\nwant %s", i, change, got, want)
			}
		}
	}
}

func TestColumnsOfOneSubqueryComeFromOneRow(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, ownWritesSchema)
	ask(t, conn, "CREATE VIEW pick AS SELECT g AS x, g AS y FROM generate_series(1, 1000) g ORDER BY random() LIMIT 1")

	ask(t, conn, "CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'")

	const trigger = "CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION keep(); "
	const inline = "SELECT g, g FROM generate_series(1, 1000) g WHERE g > t.id ORDER BY random() LIMIT 1"
	for _, change := range []string{
		"UPDATE t SET (n, m) = (SELECT x, y FROM pick) WHERE total() > 0",
		trigger + "UPDATE t SET (n, m) = (SELECT x, y FROM pick)",
		"UPDATE t SET (n, m) = (" + inline + ")",
		"UPDATE t SET (n, m) = (" + inline + ") WHERE id = 2",
	} {
		ask(t, conn, change)
		if got := ask(t, conn, "SELECT count(*) FROM t WHERE n = m"); got != "4" {
			t.Errorf("%s: %s rows have both values from one row of the subquery, want 4", change, got)
		}
	}
}
