package pgwire

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"trivet/internal/testkit/need"
)

// These tests are of statements that must not lose rows or objects and report success.

const club = `CREATE TABLE member (id INTEGER PRIMARY KEY, name TEXT);
CREATE TABLE team (id serial PRIMARY KEY, name text);
CREATE TABLE payment (member INTEGER REFERENCES member (id) ON DELETE CASCADE, cents INTEGER);
CREATE TABLE game (team integer REFERENCES team (id) ON DELETE CASCADE);
INSERT INTO member VALUES (1, 'Ann'), (2, 'Bob'); INSERT INTO team VALUES (1, 'A');
INSERT INTO payment VALUES (1, 500), (2, 700); INSERT INTO game VALUES (1);
`

const clubRows = `SELECT 'rows', (SELECT count(*) FROM member), (SELECT count(*) FROM payment),
	(SELECT count(*) FROM game);`

// rebuild is what drizzle-kit writes for a table.
func rebuild(table, condition string) string {
	return strings.NewReplacer("'", "`", "|", ";--> statement-breakpoint\n").Replace(fmt.Sprintf(
		"CREATE TABLE '__new_%s' ('id' integer PRIMARY KEY NOT NULL, 'name' text NOT NULL)|"+
			`INSERT INTO '__new_%[1]s'("id", "name") SELECT "id", "name" FROM '%[1]s' WHERE %s|`+
			"DROP TABLE '%[1]s'|ALTER TABLE '__new_%[1]s' RENAME TO '%[1]s'|", table, condition))
}

// scriptCase is a script for psql, with texts that its output must have.
type scriptCase struct {
	script string
	want   []string
}

// runScripts runs each after club. An error must be among the texts that are wanted.
func runScripts(t *testing.T, cases map[string]scriptCase) {
	need.FullRun(t)
	f := newFixture(t)
	for name, c := range cases {
		out, _ := f.psql("DROP SCHEMA public CASCADE;"+club+c.script, "-At")
		for _, want := range c.want {
			if !strings.Contains(out, want) {
				t.Errorf("%s: %q is not in\n%s", name, want, out)
			}
		}

		if strings.Count(out, "ERROR") != strings.Count(fmt.Sprint(c.want), "ERROR") {
			t.Errorf("%s: other errors than %q in\n%s", name, c.want, out)
		}
	}
}

func TestRebuildKeepsRowsOfOtherTables(t *testing.T) {
	const off, on = "PRAGMA foreign_keys=OFF;", "PRAGMA foreign_keys=ON;"
	const reconnect, kept = "\n\\c\n", "rows|2|2|1"
	runScripts(t, map[string]scriptCase{
		"statement by statement": {off + rebuild("member", "1") + on + rebuild("team", "true") +
			reconnect + clubRows + "SELECT sql FROM sqlite_schema WHERE name = 'team'",
			[]string{kept, "`name` text NOT NULL"}},
		"SQLite's twelve steps": {off + "BEGIN;" + rebuild("member", "1") +
			"PRAGMA foreign_key_check; COMMIT;" + on + clubRows, []string{kept}},
		"within a transaction": {"BEGIN;" + off + rebuild("member", "1") + on + "COMMIT;" + clubRows,
			[]string{kept}},
		"by way of a copy": {off + `CREATE TABLE old AS SELECT * FROM member; DROP TABLE member;
			CREATE TABLE member (id INTEGER PRIMARY KEY, n); INSERT INTO member SELECT * FROM old;` +
			reconnect + clubRows + "SELECT n FROM member", []string{kept, "Bob"}},
		"a member is lost": {off + rebuild("member", "id = 1") + on + clubRows,
			[]string{`ERROR:  FOREIGN KEY constraint failed: rows of table "payment"`, kept}},
		"no replacement": {off + "DROP TABLE member;" + on + clubRows,
			[]string{"is not committed until", "ERROR:  FOREIGN KEY", "are rolled back", kept}},
		"an orphan": {off + "INSERT INTO payment VALUES (9, 1);" + clubRows,
			[]string{"ERROR:  FOREIGN KEY", kept}},
		"on again": {off + "SELECT 'a'; PRAGMA foreign_keys;" + on +
			"DELETE FROM member WHERE id = 1;" + clubRows, []string{"a\n0\n", "rows|1|1|1"}},
	})
}

func TestTruncateOfAReferencedTable(t *testing.T) {
	const refused = "ERROR:  cannot truncate a table referenced in a foreign key constraint"
	runScripts(t, map[string]scriptCase{
		"SQLite's table":     {"TRUNCATE member;" + clubRows, []string{refused, "rows|2|2|1"}},
		"PostgreSQL's table": {"TRUNCATE team;" + clubRows, []string{refused, "rows|2|2|1"}},
		"a name with a quote": {`CREATE TABLE "it's" (id bigint PRIMARY KEY);
			CREATE TABLE c (a REFERENCES 'it''s' ON DELETE CASCADE); TRUNCATE "it's";`,
			[]string{refused}},
		"a grandchild": {`CREATE TABLE a (id PRIMARY KEY REFERENCES member);
			CREATE TABLE b (a REFERENCES a ON DELETE SET NULL); TRUNCATE member, payment, a;`,
			[]string{refused + `: table "b"`}},
		"both": {"TRUNCATE member, payment;" + clubRows, []string{"rows|0|0|1"}},
		"CASCADE": {"TRUNCATE member CASCADE;" + clubRows,
			[]string{`truncate cascades to table "payment"`, "rows|0|0|1"}},
		"a view": {"CREATE VIEW v AS SELECT 1; TRUNCATE v;", []string{`ERROR:  "v" is not a table`}},
	})
}

func TestDropSparesOtherObjects(t *testing.T) {
	const trigger = "CREATE TRIGGER t AFTER INSERT ON member BEGIN SELECT 1; END;"
	const objects = "SELECT 'left', name, tbl_name FROM sqlite_schema WHERE name IN ('t', 'v');"
	runScripts(t, map[string]scriptCase{
		"a trigger of another table": {trigger + `DROP TRIGGER t ON team;
			DROP TRIGGER IF EXISTS t ON team;` + objects,
			[]string{`ERROR:  trigger "t" for table "team"`, "left|t|member"}},
		"replacing one of another table": {trigger +
			"CREATE OR REPLACE TRIGGER t AFTER INSERT ON team BEGIN SELECT 1; END;" + objects,
			[]string{`ERROR:  trigger "t" already exists`, "left|t|member"}},
		"the triggers of a replaced view": {`CREATE VIEW v AS SELECT 1 AS a;
			CREATE TRIGGER t INSTEAD OF INSERT ON v BEGIN SELECT 1; END;
			CREATE OR REPLACE VIEW v AS SELECT 2 AS a;` + objects, []string{"left|t|v"}},
		"an index with a table's name": {`CREATE VIEW v AS SELECT * FROM team;
			COMMENT ON TABLE team IS 'kept'; DROP INDEX IF EXISTS team CASCADE;
			SELECT value FROM trivet_schema;` + objects, []string{"left|v|v", "kept"}},
	})
}

func TestIgnoredClausesAndSettings(t *testing.T) {
	const names = "SELECT 'names', group_concat(name, '/') FROM member;"
	runScripts(t, map[string]scriptCase{
		"a savepoint of a lost transaction": {`BEGIN; INSERT INTO member VALUES (3, 'Cy'); SAVEPOINT a;
			INSERT OR ROLLBACK INTO member VALUES (1, 'x'); ROLLBACK TO a;
			INSERT INTO member VALUES (4, 'Di'); COMMIT;` + names,
			[]string{"ERROR:  UNIQUE", "ERROR:  the transaction was rolled back",
				"ERROR:  the transaction was rolled back", "names|Ann/Bob\n"}},
		"TO on the next line": {`BEGIN; INSERT INTO member VALUES (3, 'Cy'); SAVEPOINT a;
			INSERT INTO member VALUES (1, 'x'); ROLLBACK
TO a; COMMIT;` + names, []string{"ERROR:  UNIQUE", "names|Ann/Bob/Cy\n"}},
		"a cursor before a DELETE": {`BEGIN; DECLARE c CURSOR FOR SELECT name FROM member;
			DELETE FROM member; FETCH ALL c; COMMIT;`, []string{"Ann\nBob"}},
		"DISCARD PLANS": {"SET default_transaction_read_only = on; DISCARD PLANS; DELETE FROM member;",
			[]string{"ERROR:  cannot write in a read-only"}},
		"a replica": {"SET session_replication_role = replica;", []string{"ERROR:  session_repl"}},
		"a trigger without its end": {`CREATE TRIGGER t AFTER INSERT ON member BEGIN SELECT 1;
			CREATE TABLE u (a);`, []string{"ERROR:  an earlier CREATE TRIGGER is not complete"}},
		"COPY into another schema": {"COPY other.member FROM STDIN;",
			[]string{"ERROR:  no such table: other.member"}},
		"HEADER MATCH": {"COPY payment FROM STDIN (FORMAT csv, HEADER MATCH);\ncents,member\n1,2\n\\.\n" +
			"COPY payment FROM STDIN (FORMAT csv, HEADER MATCH);\nmember,cents\n1,2\n\\.\n",
			[]string{"ERROR:  the header", "COPY 1"}},
		"an escaped delimiter": {"COPY public.member FROM STDIN (DELIMITER ',');\n3,C\\,y\n\\.\n" + names,
			[]string{"names|Ann/Bob/C,y"}},
	})
}

func TestBinaryCopyThatBreaksOff(t *testing.T) {
	f := newFixture(t)
	c := f.open("")
	f.must(c.Exec(t.Context(), "CREATE TABLE t (a text)"))

	const row = "\x00\x01\x00\x00\x00\x01a"
	start := string(binaryHeader) + row
	for name, data := range map[string]io.Reader{
		"the client gives up":    io.MultiReader(strings.NewReader(start), iotest.ErrReader(os.ErrClosed)),
		"half a count":           strings.NewReader(start + "\x00"),
		"rows after the trailer": strings.NewReader(start + string(binaryTrailer) + row),
	} {
		_, err := c.PgConn().CopyFrom(t.Context(), data, "COPY t FROM STDIN (FORMAT binary)")
		var count int
		if scan := c.QueryRow(t.Context(), "SELECT count(*) FROM t").Scan(&count); err == nil ||
			scan != nil || count != 0 {
			t.Errorf("%s: %v, and %d rows are stored (%v)", name, err, count, scan)
		}
	}
}
