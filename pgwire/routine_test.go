package pgwire

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
)

// The results of functions and triggers are compared with PostgreSQL's in pgsql/testdata.

func TestNoticesPrecedeTheError(t *testing.T) {
	t.Parallel()
	var got []string
	config := must(pgconn.ParseConfig(newFixtureIn(t, "postgresql").addressOf("shop")))
	config.Password = password

	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		got = append(got, strings.TrimSpace(n.Severity+" "+n.Message+" "+n.Hint))
	}

	c := must(pgconn.ConnectConfig(t.Context(), config))
	defer c.Close(t.Context())

	brief(c, `CREATE TABLE t (n int PRIMARY KEY);
		CREATE FUNCTION tell() RETURNS trigger AS $$ BEGIN
			RAISE NOTICE 'row %', NEW; RAISE DEBUG 'hidden';
			IF NEW.n < 0 THEN RAISE check_violation USING DETAIL = 'd', CONSTRAINT = 'positive'; END IF;
			RETURN NEW; END $$ LANGUAGE plpgsql;
		CREATE TRIGGER tell BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION tell();
		CREATE FUNCTION warn() RETURNS int AS $$ BEGIN
			RAISE WARNING 'reading' USING HINT = 'h'; RETURN 1 / 0; END $$ LANGUAGE plpgsql`)
	for _, sql := range []string{"INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (1)",
		"BEGIN; INSERT INTO t VALUES (2), (-1)", "ROLLBACK", "SELECT warn()",
		"DO $$ BEGIN RAISE INFO 'first'; INSERT INTO t VALUES (3); END $$",
		"SET client_min_messages = warning; INSERT INTO t VALUES (4)"} {
		_, err := c.Exec(t.Context(), sql).ReadAll()
		if e, ok := errors.AsType[*pgconn.PgError](err); ok {
			got = append(got, strings.TrimSpace(e.Code+" "+e.ConstraintName))
		}
	}

	want := []string{"NOTICE row (1)", "NOTICE row (1)", "23505 t_pkey", "NOTICE row (2)", "NOTICE row (-1)",
		"23514 positive", "WARNING reading h", "22012", "INFO first", "NOTICE row (3)"}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestErrorInBodyHasItsPosition(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("").PgConn()
	for _, sql := range []string{
		"CREATE FUNCTION f() RETURNS void AS $body$ BEGIN\n SAVEPOINT c; END $body$ LANGUAGE plpgsql",
		"SELECT 1; DO 'BEGIN SAVEPOINT c; END'",
	} {
		_, err := c.Exec(t.Context(), sql).ReadAll()
		e, _ := errors.AsType[*pgconn.PgError](err)
		if e == nil || e.Code != "0A000" || int(e.Position) != strings.Index(sql, "SAVEPOINT")+1 {
			t.Errorf("%s: %#v, want 0A000 at SAVEPOINT", sql, e)
		}
	}
}

func TestFunctionsHaveTheCallersPrivilege(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	f.must(f.open("").Exec(t.Context(), `CREATE TABLE t (n int);
		CREATE FUNCTION reads() RETURNS bigint VOLATILE AS $$ DECLARE n bigint; BEGIN
			EXECUTE 'SELECT count(*) FROM t' INTO n; RETURN n / 0;
			EXCEPTION WHEN OTHERS THEN RETURN n; END $$ LANGUAGE plpgsql;
		CREATE FUNCTION writes() RETURNS int SECURITY DEFINER AS 'INSERT INTO t VALUES (1) RETURNING n' LANGUAGE sql;
		CREATE FUNCTION indirect() RETURNS int STABLE RETURN writes();
		CREATE FUNCTION runs(sql text) RETURNS void STABLE AS 'BEGIN EXECUTE sql; END' LANGUAGE plpgsql;
		CREATE PROCEDURE drops() AS 'DROP TABLE t' LANGUAGE sql`))
	must(f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "read"))
	bob := must(f.connect("bob", "shop", ""))
	defer bob.Close(t.Context())

	expectValues(t, bob, [][2]string{
		{"SELECT reads()", "0"},
		{"SELECT writes()", "42501"},
		{"SELECT indirect()", "42501"},
		{"SELECT runs('DELETE FROM t')", "25006"},
		{"DO 'BEGIN DELETE FROM t; END'", "42501"},
	})

	must(f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "write"))
	expectValues(t, bob, [][2]string{
		{"SELECT indirect()", "1"},
		{"CALL drops()", "42501"},
		{"CREATE FUNCTION mine() RETURNS int RETURN 1", "42501"},
		{"SELECT runs('DROP TABLE t') FROM t", "0A000"},
		{"SELECT reads()", "1"},
	})
}

func TestFunctionsAreLimited(t *testing.T) {
	f := newFixtureIn(t, "postgresql")
	c := f.open("")
	f.must(c.Exec(t.Context(), `CREATE TABLE t (n int);
		CREATE FUNCTION spin() RETURNS void AS $$ BEGIN LOOP
			BEGIN LOOP END LOOP; EXCEPTION WHEN OTHERS OR query_canceled THEN NULL; END;
			END LOOP; END $$ LANGUAGE plpgsql;
		CREATE FUNCTION hoard() RETURNS SETOF text AS $$ DECLARE s text := repeat('x', 100000); BEGIN
			LOOP RETURN NEXT s; END LOOP; END $$ LANGUAGE plpgsql`))
	spendSharedMemory(t)

	expectValues(t, c, [][2]string{
		{"SELECT * FROM hoard()", "53200"},
		{"SELECT count(*) FROM t", "0"},
		{"SET statement_timeout = 50", ""},
		{"SELECT spin()", "57014"},
		{"INSERT INTO t SELECT 1 FROM spin()", "57014"},
		{"DO 'BEGIN LOOP END LOOP; END'", "57014"},
	})
}

func TestTriggersFireForCopy(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	c := f.open("")
	f.must(c.Exec(t.Context(), `CREATE TABLE t (n int, twice int NOT NULL);
		CREATE FUNCTION fill() RETURNS trigger AS $$ BEGIN
			NEW.twice := 2 * NEW.n; RETURN CASE WHEN NEW.n > 0 THEN NEW END; END $$ LANGUAGE plpgsql;
		CREATE TRIGGER fill BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION fill()`))

	if tag := must(c.PgConn().CopyFrom(t.Context(), strings.NewReader("1\n0\n3\n"), "COPY t (n) FROM STDIN")); tag.RowsAffected() != 2 {
		t.Errorf("the tag is %s", tag)
	}
	expectValues(t, c, [][2]string{{"SELECT sum(twice) FROM t", "8"}})
}

func TestTriggersOnWideTable(t *testing.T) {
	t.Parallel()
	columns := make([]string, 250)
	for i := range columns {
		columns[i] = fmt.Sprintf("c%d int DEFAULT %[1]d", i)
	}

	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{"CREATE TABLE t (" + strings.Join(columns, ", ") + `);
			CREATE FUNCTION add() RETURNS trigger AS 'BEGIN NEW.c0 := NEW.c0 + NEW.c249; RETURN NEW; END' LANGUAGE plpgsql;
			CREATE TRIGGER add BEFORE INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION add()`, ""},
		{"INSERT INTO t (c1) VALUES (0) RETURNING c0", "249"},
		{"UPDATE t SET c249 = 1 RETURNING c0", "250"},
	})
}

// TestTriggersInConcurrentTransactions: a transaction that is undone and restored for others fires
// its triggers once, and holds the locks of the rows that they changed.
func TestTriggersInConcurrentTransactions(t *testing.T) {
	t.Parallel()
	interleave(t, newFixture(t).sessions("postgresql", 2), `
		A: CREATE TABLE post (id int PRIMARY KEY, topic int); CREATE TABLE topic (id int PRIMARY KEY, posts int)
		A: INSERT INTO topic VALUES (1, 0), (2, 0)
		A: CREATE FUNCTION tally() RETURNS trigger AS 'BEGIN UPDATE topic SET posts = posts + 1 WHERE id = NEW.topic; BEGIN DELETE FROM topic; RAISE no_data_found; EXCEPTION WHEN OTHERS THEN RETURN NULL; END; END' LANGUAGE plpgsql
		A: CREATE TRIGGER tally AFTER INSERT ON post FOR EACH ROW EXECUTE FUNCTION tally()
		B: SET lock_timeout = '1ms'
		A: BEGIN; INSERT INTO post VALUES (1, 1)
		B: INSERT INTO topic VALUES (3, 0) -> INSERT 0 1
		B: INSERT INTO post VALUES (2, 1) -> 55P03
		A: INSERT INTO post VALUES (3, 1) -> INSERT 0 1
		A: COMMIT -> COMMIT
		B: INSERT INTO post VALUES (2, 1), (4, 2) -> INSERT 0 2
		B: SELECT posts FROM topic ORDER BY id -> 3, 1, 0
		A: CREATE FUNCTION edition() RETURNS int RETURN 1
		B: SELECT edition() -> 1
		A: DROP FUNCTION edition; CREATE FUNCTION edition() RETURNS text RETURN 'two'
		B: SELECT edition() -> two`)
}

func TestDumpOfFunctionsAndTriggers(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	p, ours := &programs{T: t, server: postgres.Start(t)}, newFixtureIn(t, "postgresql").addressOf("shop")
	const script = `CREATE TYPE mood AS ENUM ('sad', 'glad');
		CREATE TABLE t (n int, feeling mood);
		CREATE FUNCTION big(n int, bound int DEFAULT 5) RETURNS boolean IMMUTABLE STRICT AS 'SELECT n > bound' LANGUAGE sql;
		CREATE FUNCTION having_mood(m mood) RETURNS SETOF t STABLE AS 'SELECT * FROM t WHERE feeling = m' LANGUAGE sql;
		CREATE FUNCTION pairs(VARIADIC a int[]) RETURNS TABLE (n int, m text) AS 'SELECT a[1], ''x''' LANGUAGE sql;
		CREATE PROCEDURE put(INOUT n int) SECURITY DEFINER SET search_path = public AS 'BEGIN INSERT INTO t VALUES (n); END' LANGUAGE plpgsql;
		CREATE FUNCTION cheer() RETURNS trigger AS $$ BEGIN NEW.feeling := TG_ARGV[0]; RETURN NEW; END $$ LANGUAGE plpgsql;
		CREATE TRIGGER cheer BEFORE INSERT OR UPDATE OF n ON t FOR EACH ROW WHEN (big(NEW.n)) EXECUTE FUNCTION cheer('glad');
		CREATE TRIGGER idle AFTER DELETE ON t EXECUTE FUNCTION cheer();
		ALTER TABLE t DISABLE TRIGGER idle;
		COMMENT ON FUNCTION big IS 'a test'; COMMENT ON TRIGGER cheer ON t IS 'a trigger';`
	const inline = "CREATE FUNCTION inline() RETURNS bigint RETURN (SELECT count(*) FROM t);"
	p.psql(ours, script)
	theirs := p.restored(script)
	p.same("psql", p.psql(ours, `\df`), p.psql(theirs, `\df`))
	p.same("the dump", p.contents(p.restored(p.contents(ours))), p.contents(theirs))
	p.psql(ours, inline)
	p.same("the functions", p.psql(p.restored(p.contents(ours)), "CALL put(7); SELECT *, inline() FROM having_mood('glad')"),
		"7\n7|glad|1\n")
}
