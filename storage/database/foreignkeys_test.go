package database

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/pgsql/dialect"
)

const club = `CREATE TABLE member (id INTEGER PRIMARY KEY, name TEXT,
		sponsor REFERENCES member ON DELETE CASCADE);
	CREATE TABLE payment (member REFERENCES Member ON DELETE CASCADE, cents);
	CREATE TABLE locker (n PRIMARY KEY, member REFERENCES member ON DELETE SET NULL) WITHOUT ROWID;
	INSERT INTO member VALUES (1, 'Ann', NULL), (2, 'Bob', 1);
	INSERT INTO payment VALUES (1, 500), (2, 700);
	INSERT INTO locker VALUES (7, 1)`

// rebuildMember copies the members for which a condition holds.
func rebuildMember(condition string) string {
	return `CREATE TABLE next (id INTEGER PRIMARY KEY, name TEXT NOT NULL,
			sponsor REFERENCES next ON DELETE CASCADE);
		INSERT INTO next SELECT * FROM member WHERE ` + condition + `;
		DROP TABLE member; ALTER TABLE next RENAME TO member;`
}

func statementsOf(script string) (statements []Statement) {
	for sql := range strings.SplitSeq(strings.TrimSuffix(script, ";"), ";") {
		statements = append(statements, Statement{SQL: sql})
	}
	return statements
}

// checkClub fails the test unless all rows are there and foreign keys are enforced.
func (f *fixture) checkClub(s *Session) {
	f.t.Helper()
	const sums = `SELECT (SELECT count(*) FROM member), (SELECT sum(cents) FROM payment),
		(SELECT member FROM locker)`
	if got := fmt.Sprint(f.must(s, sums)); got != "[[2 1200 1]]" {
		f.t.Errorf("members, cents and the owner of the locker are %s, want [[2 1200 1]]", got)
	}
	if got := fmt.Sprint(f.must(s, "DELETE FROM member WHERE id = 1;"+sums)); got != "[[0 <nil> <nil>]]" {
		f.t.Errorf("after a DELETE that should cascade they are %s, want [[0 <nil> <nil>]]", got)
	}
}

func TestRebuildWithForeignKeysOff(t *testing.T) {
	const off, on = "PRAGMA foreign_keys=OFF;", "PRAGMA foreign_keys=ON;"
	for name, c := range map[string]struct {
		script string
		want   State
	}{
		"SQLite": {script: off + rebuildMember("1") + "PRAGMA foreign_key_check;" + on},
		"Prisma": {script: "PRAGMA defer_foreign_keys=ON;" + off + rebuildMember("1") + on +
			"PRAGMA defer_foreign_keys=OFF"},
		"drizzle-kit's second table": {script: off + on + rebuildMember("1")},
		"left off":                   {script: "pragma main.FOREIGN_KEYS('no');" + rebuildMember("1")},
		"below a view": {script: "CREATE VIEW v AS SELECT name FROM member;" + off +
			rebuildMember("1") + on + "SELECT * FROM v"},
		"a member is lost": {off + rebuildMember("id = 1") + on, StateForeignKey},
		"no replacement":   {off + "DROP TABLE member;" + on, StateForeignKey},
		"a deleted parent": {off + "DELETE FROM member WHERE id = 2;" + on, StateForeignKey},
		"an orphan":        {off + "INSERT INTO payment VALUES (9, 1);" + on, StateForeignKey},
		"an orphan in a renamed table": {off + `CREATE TABLE a (m REFERENCES member);
			INSERT INTO a VALUES (9);` + on + "ALTER TABLE a RENAME TO b", StateForeignKey},
		"a violation that SQLite forgets": {`PRAGMA defer_foreign_keys=ON;
			INSERT INTO payment VALUES (9, 1); PRAGMA defer_foreign_keys=OFF`, StateForeignKey},
		"restricted": {RestrictDrops + ";" + rebuildMember("1"), StateDependent},
		"restricted again": {off + RestrictDrops + "; PRAGMA defer_foreign_keys=ON;" +
			rebuildMember("1"), StateDependent},
	} {
		for way, do := range map[string]func(*Session) error{
			"job": func(s *Session) error {
				_, err := s.Transaction(t.Context(), statementsOf(c.script))
				return err
			},
			"transaction": func(s *Session) error {
				_, err := run(s, "BEGIN;"+c.script+";COMMIT")
				return err
			},
		} {
			t.Run(name+"/"+way, func(t *testing.T) {
				f := newFixture(t, Limits{})
				f.must(f.session(), club)
				s := f.session()
				if err := do(s); (err != nil || c.want != "") && StateOf(err) != c.want {
					t.Fatalf("got %v, want %q", err, c.want)
				}
				s.Close()
				f.checkClub(s)
			})
		}
	}
}

func TestRebuildIsRunAgainAfterAnotherWrite(t *testing.T) {
	f := newFixture(t, Limits{})
	s, other := f.session(), f.session()
	f.must(s, club)
	f.must(s, "BEGIN; PRAGMA foreign_keys=OFF;"+rebuildMember("1"))
	f.must(other, "UPDATE member SET name = 'Anne' WHERE id = 1")
	f.must(s, "COMMIT")
	f.checkClub(s)
}

func TestForeignKeysOffEndsWithItsJob(t *testing.T) {
	f := newFixture(t, Limits{})
	s := f.session()
	f.must(s, club)

	var jobs []Job
	for _, script := range []string{
		"PRAGMA foreign_keys=OFF; PRAGMA defer_foreign_keys=ON", "PRAGMA foreign_keys",
		"PRAGMA defer_foreign_keys", "PRAGMA foreign_keys=OFF",
	} {
		jobs = append(jobs, Job{Statements: statementsOf(script), Privilege: PrivilegeOwn})
	}

	jobs = append(jobs, Job{Statements: jobs[0].Statements, Privilege: PrivilegeWrite})
	results, errs := f.Each(t.Context(), jobs)
	if got := fmt.Sprint(results[1].Rows[0].Data, results[2].Rows[0].Data); got != "[[1]] [[0]]" {
		t.Errorf("the next jobs see %s, want [[1]] [[0]]", got)
	}
	if errs[3] != errPragmaAlone || StateOf(errs[4]) != StateDenied {
		t.Errorf("alone: %v; without owning the database: %v", errs[3], errs[4])
	}
}

func TestDropTableWarnsOfOtherTablesRows(t *testing.T) {
	f := newFixture(t, Limits{})
	f.log.feed = true
	s := f.session()
	if _, _, err := s.Run(t.Context(), Statement{SQL: dialect.Declaration(dialect.SQLite), Rebuild: true}, &Rows{}); err != nil {
		t.Fatal(err)
	}
	f.must(s, club+`; CREATE TABLE tree (id INTEGER PRIMARY KEY, up REFERENCES tree ON DELETE CASCADE);
		INSERT INTO tree VALUES (1, NULL), (2, 1); ANALYZE`)

	for table, want := range map[string]string{
		"tree": "",
		"MEMBER": `DROP TABLE "member" cascaded: 1 row changed in table "locker", ` +
			`2 rows deleted in table "payment"`,
	} {
		out, _, err := s.Run(t.Context(), Statement{SQL: "DROP TABLE " + table}, &Rows{})
		if err != nil || out.Warning != want {
			t.Errorf("%s: %q, %v, want %v", table, out.Warning, err, want)
		}
	}
}
