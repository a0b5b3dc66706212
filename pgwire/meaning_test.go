package pgwire

import (
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/internal/testkit/need"
	"trivet/storage/database"
)

// psql runs a script and returns all that is printed.
func (f *fixture) psql(script string, options ...string) (string, error) {
	need.Program(f.t, "psql")
	host, port, _ := net.SplitHostPort(f.address)
	cmd := need.Command(f.t, "psql", append(options, "-X", "host="+host+" port="+port+
		" user=ann@example.org dbname=shop sslmode=require channel_binding=require")...)
	cmd.Env, cmd.Stdin = append(os.Environ(), "PGPASSWORD="+password), strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// TestReleasedStatements: what worked in SQLite's words, on rows in any spelling, answers the same.
func TestReleasedStatements(t *testing.T) {
	out, _ := newFixture(t).psql(string(must(os.ReadFile("testdata/released.sql"))), "-Aqe")
	division := regexp.MustCompile("WARNING:  EXTRACT and date_part divide as integers.*\n")
	if !division.MatchString(out) {
		t.Errorf("got no warning, want %q", division)
	}

	got := strings.Split(division.ReplaceAllString(out, ""), ";\n")
	for i, want := range strings.Split(string(must(os.ReadFile("testdata/released.out"))), ";\n") {
		if i >= len(got) {
			t.Fatalf("the output ends early:\n%s", out)
		} else if got[i] != want {
			t.Errorf("%s\n=== got\n%s\n=== want\n%s", got[max(i-1, 0)], got[i], want)
		}
	}
}

// TestReleasedParameters: pgx may give any value for a place without a type, and 64 bits for an
// INT.
func TestReleasedParameters(t *testing.T) {
	f := newFixture(t)
	c := f.open("")
	large := int64(1) << 40
	f.must(c.Exec(t.Context(), "CREATE TABLE t (n INT, loose, at TEXT)"))
	f.must(c.Exec(t.Context(), "INSERT INTO t VALUES (?, ?, datetime(?, 'unixepoch'))", large, 5,
		0))
	f.must(c.Exec(t.Context(), "CREATE TABLE u AS SELECT * FROM t WHERE n = $1", large))

	var n int64
	err := c.QueryRow(t.Context(), "SELECT n FROM u WHERE loose = $1 AND strftime('%Y', at) = $2",
		5, 1970).Scan(&n)
	if err != nil || n != large {
		t.Errorf("got %v, %v, want %v", n, err, large)
	}

	// What text in such a place would do to these programs.
	_, err = f.open("trivet.dialect=postgresql").Exec(t.Context(), "UPDATE t SET loose = $1", 5)
	if err == nil || !strings.Contains(err.Error(), "OID 25") {
		t.Errorf("pgx sends a number as text, so types.Any is not needed: %v", err)
	}
}

// TestPreparedBeforeMigration: a statement follows what another session changes, or fails with
// 0A000 and does nothing.
func TestPreparedBeforeMigration(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	c, other := f.open(""), f.open("")
	f.must(c.Exec(ctx,
		"CREATE TABLE t (id serial PRIMARY KEY, a text, b varchar(1), n numeric(9,1))"))
	f.must(c.Exec(ctx, "INSERT INTO t VALUES (1, 'a', 'b', 1)"))

	for _, step := range []struct{ sql, migration, arg, want string }{
		{"SELECT * FROM t WHERE id = $1", "DROP a, ADD a text", "1", "0A000"},
		{"DELETE FROM t WHERE id = $1 RETURNING *", "DROP a", "1", "0A000"},
		{"SELECT b FROM t WHERE id = $1", "ADD c text", "1", "[[b]]"},
		{"UPDATE t SET b = $1 RETURNING b", "ALTER b TYPE varchar(9)", "longer", "[[longer]]"},
		{"UPDATE t SET n = $1 RETURNING n::text", "ALTER n TYPE numeric(9,2)", "0.125", "[[0.13]]"},
		{"UPDATE t SET c = $1 RETURNING NOT c", "ALTER c TYPE bool", "yes", "[[f]]"},
	} {
		must(c.PgConn().Prepare(ctx, step.sql, step.sql, nil))
		f.must(other.Exec(ctx, "ALTER TABLE t "+step.migration))
		f.must(c.Exec(ctx, "BEGIN"))
		r := c.PgConn().ExecPrepared(ctx, step.sql, [][]byte{[]byte(step.arg)}, nil, nil).Read()
		if fmt.Sprintf("%s", r.Rows) != step.want && state(r.Err) != step.want {
			t.Errorf("%s after %s: %s %v, want %v", step.sql, step.migration, r.Rows, r.Err, step.want)
		}
		f.must(c.Exec(ctx, "COMMIT"))
	}

	// Two schemas with one version number, of which the first was rolled back.
	f.must(c.Exec(ctx, "BEGIN; CREATE TABLE u (a text); SELECT a FROM u; ROLLBACK"))
	f.must(other.Exec(ctx, "CREATE TABLE u (a bool)"))

	r := must(c.PgConn().Exec(ctx, "INSERT INTO u VALUES ('yes') RETURNING a").ReadAll())
	if got := string(r[0].Rows[0][0]); got != "t" {
		t.Errorf("a boolean is %s, want t", got)
	}
}

// TestLongPrepared: a statement whose tree is not kept runs like any other, more than once.
func TestLongPrepared(t *testing.T) {
	c := newFixture(t).open("").PgConn()
	for _, step := range [][2]string{
		{"CREATE TABLE IF NOT EXISTS t (id serial PRIMARY KEY, ok bool)", "CREATE TABLE"},
		{"WITH w AS (SELECT 1) INSERT INTO t (ok) VALUES ('yes')", "INSERT 0 1"},
		{"SELECT id FROM t WHERE ok FOR UPDATE", "SELECT 2"},
	} {
		must(c.Prepare(t.Context(), "", strings.Repeat(" ", maxTreeText)+step[0], nil))
		for range 2 {
			r := c.ExecPrepared(t.Context(), "", nil, nil, nil).Read()
			if r.CommandTag.String() != step[1] {
				t.Errorf("%s: %v %v, want %v", step[0], r.CommandTag, r.Err, step[1])
			}
		}
	}
}

// TestRebuild: a table that is made anew keeps its row numbers and its triggers, which do not fire
// for that. Only the owner may do it, and foreign keys hold again afterwards.
func TestRebuild(t *testing.T) {
	f := newFixture(t)
	out, _ := f.psql(`CREATE TABLE t (a TEXT UNIQUE);
		CREATE TABLE seen (a REFERENCES t (a) ON DELETE CASCADE);
		CREATE TRIGGER pg AFTER INSERT ON t FOR EACH ROW EXECUTE PROCEDURE note();
		CREATE TRIGGER note AFTER INSERT ON t BEGIN INSERT INTO seen VALUES (new.a); END;
		INSERT INTO t (rowid, a) VALUES (7, 'x');
		ALTER TABLE t ALTER a SET DEFAULT 'y'; INSERT INTO t DEFAULT VALUES;
		SELECT t.rowid, a AS "Price (EUR)" FROM seen JOIN t USING (a);
		INSERT INTO seen VALUES ('z');`, "-Aq")
	for _, want := range []string{`trigger "pg"`, "rowid|Price (EUR)\n7|x\n8|y\n(2",
		"FOREIGN KEY"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}

	must(f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "write"))
	bob := f.connectWhenAdmitted("bob")
	defer bob.Close(t.Context())

	for _, sql := range []string{"ALTER TABLE t ALTER a DROP DEFAULT", "DROP TABLE t CASCADE"} {
		if _, err := bob.Exec(t.Context(), sql); state(err) != "42501" {
			t.Errorf("%s: %v, want 42501", sql, err)
		}
	}
}

// TestMigrationsLoseNothing: no value is cut, and only what is named is emptied or dropped.
func TestMigrationsLoseNothing(t *testing.T) {
	f := newFixture(t)
	c := f.open("")
	f.must(c.Exec(t.Context(), `CREATE TABLE t (id serial PRIMARY KEY, n int, a text[]);
		INSERT INTO t VALUES (1, 12345, '{abcde}');
		CREATE VIEW circle AS WITH unused AS (SELECT * FROM circle) SELECT * FROM t;
		CREATE TABLE Ä (Ö, ö); CREATE TABLE ä (x); INSERT INTO Ä VALUES (1, 2)`))

	for _, step := range [][2]string{
		{"ALTER TABLE t ALTER n TYPE varchar(3)", "22001"},
		{"ALTER TABLE t ALTER a TYPE varchar(3)[]", "22001"},
		{"DROP TABLE t CASCADE", "DROP TABLE"},
		{"SELECT * FROM circle", "42P01"},
		{"ALTER TABLE Ä DROP ö", "ALTER TABLE"},
		{"SELECT * FROM Ä", "[[1]]"},
		{"TRUNCATE ä", "TRUNCATE TABLE"},
		{"SELECT * FROM Ä", "[[1]]"},
	} {
		o := ask(c.PgConn(), step[0], nil, formatText)
		if o.state != step[1] && fmt.Sprint(o.rows) != step[1] {
			t.Errorf("%s: %v, want %v", step[0], o, step[1])
		}
	}
}

func TestDetailOfDuplicate(t *testing.T) {
	f := newFixture(t)
	c := f.open("")
	f.must(c.Exec(t.Context(), `CREATE TABLE t (a int, "B" text, CONSTRAINT once UNIQUE (a, "B"));
		INSERT INTO t VALUES (1, 'x'), (2, 'x')`))

	for sql, want := range map[string]string{
		"INSERT INTO t VALUES ($1, 'x')":                                 "1, x",
		"INSERT INTO t VALUES (5, 'x'), ($1 + 1, lower('X')), (1, 'x')":  "2, x",
		"INSERT INTO t VALUES ($1, NULL), (1, NULL), (7, 'y'), (7, 'y')": "7, y",
		"INSERT INTO t SELECT * FROM t WHERE a > 1 RETURNING a + $1":     "2, x",
		"UPDATE t SET a = a + 1 WHERE a = ?":                             "2, x",
	} {
		for _, begin := range []string{"", "BEGIN"} {
			f.must(c.Exec(t.Context(), "ROLLBACK;"+begin))
			_, err := c.Exec(t.Context(), sql, 1)
			e, ok := errors.AsType[*pgconn.PgError](err)
			if !ok || e.ConstraintName != "once" ||
				e.Detail != `Key (a, "B")=(`+want+`) already exists.` {
				t.Errorf("%s %s: %#v, want %v", begin, sql, err, want)
			}
		}
	}
}

func TestAdvisoryLocks(t *testing.T) {
	f := newFixture(t)
	a := f.open("").PgConn()
	b := f.open("lock_timeout=20").PgConn()
	for i, step := range []struct {
		who       *pgconn.PgConn
		sql, want string
	}{
		{a, "SELECT pg_try_advisory_lock(1), pg_try_advisory_lock(1), pg_advisory_unlock(1)",
			"[[t t t]]"},
		{b, "SELECT pg_try_advisory_lock(1), pg_advisory_unlock(1), pg_try_advisory_lock(0, 1)",
			"[[f f t]]"},
		{b, "SELECT pg_advisory_lock(1)", "55P03"},
		{a, "BEGIN", "BEGIN"},
		{a, "SELECT pg_try_advisory_xact_lock(2), pg_advisory_unlock(1)", "[[t t]]"},
		{b, "SELECT pg_try_advisory_lock(2), pg_try_advisory_lock(1)", "[[f t]]"},
		{a, "ROLLBACK", "ROLLBACK"},
		{b, "SELECT pg_try_advisory_lock(2)", "[[t]]"},
		{a, "SELECT pg_advisory_xact_lock(i) FROM generate_series(10, 999) i", "54000"},
	} {
		if o := ask(step.who, step.sql, nil, formatText); o.state != step.want &&
			fmt.Sprint(o.rows) != step.want {
			t.Errorf("%d %s: %v, want %v", i, step.sql, o, step.want)
		}
	}

	b.Close(t.Context())
	must(a.Exec(t.Context(), "SET lock_timeout = '20s'; SELECT pg_advisory_lock(2)").ReadAll())
}

func TestLaterProtocols(t *testing.T) {
	f := newFixture(t)
	for _, test := range []struct {
		version      uint32
		option, want string
	}{
		{3<<16 | 9999, "_pq_.test", "NegotiateProtocolVersion &{196610 [_pq_.test]}"},
		{3 << 16, "_pq_.test", "NegotiateProtocolVersion &{196608 [_pq_.test]}"},
		{3<<16 | 2, "other", "AuthenticationSASL"},
		{4 << 16, "other", "0A000"},
	} {
		conn := must(net.Dial("tcp", f.address))
		conn.SetDeadline(time.Now().Add(time.Minute))
		client := pgproto3.NewFrontend(conn, conn)
		client.Send(&pgproto3.StartupMessage{ProtocolVersion: test.version,
			Parameters: map[string]string{"user": "ann@example.org", test.option: "1"}})
		must(0, client.Flush())

		got := fmt.Sprintf("%T %[1]v", must(client.Receive()))
		if !strings.Contains(got, test.want) {
			t.Errorf("%x: %s, want it to contain %v", test.version, got, test.want)
		}
		conn.Close()
	}
}

// step is a statement with its rows, or else its tag or SQLSTATE.
type step struct {
	who       *pgconn.PgConn
	sql, want string
}

// play sends steps in the simple protocol.
func play(t *testing.T, steps []step) {
	t.Helper()
	for i, s := range steps {
		results, err := s.who.Exec(t.Context(), s.sql).ReadAll()
		var got string
		if err != nil {
			got = state(err)
		} else if last := results[len(results)-1]; last.Rows != nil {
			got = fmt.Sprintf("%s", last.Rows)
		} else {
			got = last.CommandTag.String()
		}

		if got != s.want {
			t.Errorf("%d %s: %s (%v), not %s", i, s.sql, got, err, s.want)
		}
	}
}

// TestTimeZone: the client is told its zone, and of what stays in UTC.
func TestTimeZone(t *testing.T) {
	f := newFixture(t)
	c := f.open("timezone=GMT-05:30").PgConn() // as JDBC writes India's offset
	play(t, []step{
		{c, "SELECT to_timestamp(0)", "[[1970-01-01 05:30:00+05:30]]"},
		{c, `CREATE TABLE l (id INTEGER PRIMARY KEY, at TIMESTAMP DEFAULT CURRENT_TIMESTAMP);
			INSERT INTO l DEFAULT VALUES; INSERT INTO l VALUES (2, now());
			SELECT count(*) FROM l WHERE at BETWEEN now() - interval '1 hour' AND datetime('now')`,
			"[[2]]"},
		{c, "BEGIN; SET LOCAL TIME ZONE 'Asia/Tokyo'", "SET"},
	})

	within := c.ParameterStatus("TimeZone")
	play(t, []step{{c, "COMMIT", "COMMIT"}})
	if got := within + " " + c.ParameterStatus("TimeZone"); got != "Asia/Tokyo GMT-05:30" {
		t.Errorf("the client is told %s, want Asia/Tokyo GMT-05:30", got)
	}

	out, _ := f.psql(`SET TIME ZONE 'Asia/Tokyo'; CREATE TABLE t (at timestamptz);
		CREATE VIEW v AS SELECT at::date FROM t; CREATE VIEW w AS SELECT * FROM v;
		COPY t FROM STDIN;` +
		"\n2026-03-01 01:00\n\\.\nCOPY t TO STDOUT; SELECT * FROM w;")
	for _, want := range []string{"2026-03-01 01:00:00+09", `"v" computes in UTC`, "2026-02-28"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

// TestPlainInt: an INT of a table of SQLite's is an int4 until it holds more, and loses no digit.
func TestPlainInt(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	c := f.open("")
	large := int64(1) << 40

	described := func(c *pgx.Conn, want string) {
		t.Helper()
		const sql = "SELECT * FROM t"
		simple := must(c.PgConn().Exec(ctx, sql).ReadAll())[0].FieldDescriptions
		o := ask(c.PgConn(), sql, nil, formatBinary)
		if fmt.Sprint(o.columns) != want || simple[0].DataTypeOID != uint32(o.columns[0].OID) {
			t.Errorf("%v and %v, not %s", o, simple, want)
		}
	}

	f.must(c.Exec(ctx, "CREATE TABLE t (n INT, m INT, b BIGINT); INSERT INTO t VALUES (1, 1, 1)"))
	described(c, "[integer integer bigint]")
	var n int64
	last := func() error { return c.QueryRow(ctx, "SELECT n FROM t ORDER BY n DESC").Scan(&n) }
	must(0, last())
	must(0, f.open("").QueryRow(ctx, "INSERT INTO t (n) VALUES ($1) RETURNING n", large).Scan(&n))
	described(f.open(""), "[bigint integer bigint]")

	if first, second := last(), last(); state(first) != "22003" || second != nil || n != large {
		t.Errorf("prepared before: %v, then %v %d", first, second, n)
	}

	described(c, "[bigint integer bigint]")
	play(t, []step{{c.PgConn(), "UPDATE t SET m = n; SELECT m FROM t", "[[1] [1099511627776]]"}})
}

// TestTemplates: queries that share a translation have each their own answer.
func TestTemplates(t *testing.T) {
	f := newFixture(t)
	c, other := f.open("").PgConn(), f.open("").PgConn()
	play(t, []step{
		{c, `CREATE TABLE t (id serial PRIMARY KEY, s text, u uuid, o text);
			CREATE INDEX part ON t (s) WHERE id = 2; INSERT INTO t VALUES
			(1, 'it''s', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 'yes'), (2, '7', NULL, 'no')`,
			"INSERT 0 2"},
		{c, "SELECT s FROM t WHERE id = 1", "[[it's]]"},
		{c, "SELECT s FROM t WHERE id = 2", "[[7]]"},
		{c, "SELECT s FROM t WHERE id = '2'", "[[7]]"},
		{c, "SELECT s FROM t WHERE id = 'x'", "22P02"},
		{c, "SELECT s FROM t INDEXED BY part WHERE id = 2", "[[7]]"},
		{c, "SELECT id = 2 FROM t WHERE s='it''s'AND id = 2 - 1 ORDER BY 1;", "[[f]]"},
		{c, "SELECT id FROM t WHERE u = 'A0EEBC999C0B4EF8BB6D6BB9BD380A11'", "[[1]]"},
		{c, "SELECT id FROM t WHERE u = 'x'", "22P02"},
		{c, "SELECT id FROM t WHERE o = 'no'", "[[2]]"},
		{other, "ALTER TABLE t ALTER o TYPE bool", "ALTER TABLE"},
		{c, "SELECT id FROM t WHERE o = 'true'", "[[1]]"},
	})
}

func TestAlterCollation(t *testing.T) {
	c := newFixture(t).open("").PgConn()
	const count = "; SELECT count(*) FROM t WHERE s = 'A'"
	play(t, []step{
		{c, "CREATE TABLE t (s text); INSERT INTO t VALUES ('a')" + count, "[[0]]"},
		{c, "ALTER TABLE t ALTER s TYPE text COLLATE NOCASE" + count, "[[1]]"},
		{c, `ALTER TABLE t ALTER s TYPE text COLLATE "de_DE"`, "42704"},
		{c, `ALTER TABLE t ALTER s TYPE text COLLATE "C" USING s` + count, "[[0]]"},
	})
}

// TestNoWait: NOWAIT takes the turn, and neither it nor lock_timeout waits until that is over.
func TestNoWait(t *testing.T) {
	f := newFixture(t)
	a, b := f.open("").PgConn(), f.open("").PgConn()
	for _, sql := range []string{
		"SELECT 1 FOR UPDATE NOWAIT", "SET LOCAL lock_timeout = 10; SELECT 1 FOR UPDATE",
	} {
		began := time.Now()
		play(t, []step{{a, "BEGIN; SELECT 1 FOR UPDATE NOWAIT", "[[1]]"}})
		_, err := b.Exec(t.Context(), "BEGIN; SAVEPOINT s; "+sql).ReadAll()
		if state(err) != "55P03" && time.Since(began) < database.MaxHold {
			t.Errorf("%s: %v, want 55P03", sql, err)
		}
		play(t, []step{{a, "COMMIT", "COMMIT"}, {b, "ROLLBACK TO s; LOCK t; COMMIT", "COMMIT"}})
	}
}
