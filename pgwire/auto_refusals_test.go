package pgwire

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// These tests are of what a database of the dialect auto refuses, because it would lose rows or read the wrong ones.

func TestDropOfAReferencedTable(t *testing.T) {
	const refused, kept = `ERROR:  a foreign key of table "payment" depends on table "member"`, "rows|2|2|1"
	runScripts(t, map[string]scriptCase{
		"SQLite's table":  {"DROP TABLE member;" + clubRows, []string{refused, "PRAGMA foreign_keys=OFF", kept}},
		"an empty child":  {"DELETE FROM payment; DROP TABLE IF EXISTS MEMBER;" + clubRows, []string{refused, "rows|2|0|1"}},
		"untranslated":    {"SET trivet.dialect = sqlite; DROP TABLE member;" + clubRows, []string{`ERROR:  DROP TABLE "member" would cascade`, kept}},
		"the child first": {"DROP TABLE payment; DROP TABLE member;", []string{"DROP TABLE\nDROP TABLE"}},
		"CASCADE":         {"DROP TABLE member CASCADE; SELECT 'left', count(*) FROM payment;", []string{"left|2"}},
		"its own key": {`CREATE TABLE tree (id INTEGER PRIMARY KEY, up REFERENCES tree ON DELETE CASCADE);
			INSERT INTO tree VALUES (1, NULL), (2, 1); DROP TABLE tree;`, []string{"INSERT 0 2\nDROP TABLE"}},
	})
}

func TestSettingsWithoutEffectAreRefused(t *testing.T) {
	for _, dialect := range []string{"auto", "sqlite"} {
		f := newFixtureIn(t, dialect)
		c := f.open("").PgConn()
		play(t, []step{
			{c, "SET search_path = tenant2", "0A000"},
			{c, "SET LOCAL search_path TO tenant2, public", "0A000"},
			{c, "SET SCHEMA 'tenant2'", "0A000"},
			{c, "SELECT set_config('search_path', 'tenant2', false)", "0A000"},
			{c, "SET ROLE guest", "42501"},
			{c, "SET client_encoding = 'LATIN1'", "0A000"},
			{c, "SET standard_conforming_strings = off", "0A000"},
			{c, "SET IntervalStyle = sql_standard", "0A000"},
			{c, `SET search_path = "$user", PUBLIC, pg_temp; SET search_path = ''; SET search_path TO DEFAULT`, "SET"},
			{c, "SET NAMES 'UTF8'; SET ROLE NONE; SET work_mem = '1GB'", "SET"},
		})

		if _, err := f.connect("ann", "shop", "options=-csearch_path=tenant2"); state(err) != "0A000" {
			t.Errorf("%s: a login with another schema gives %v, want 0A000", dialect, err)
		}
	}
}

func TestCommitAfterALapsedLock(t *testing.T) {
	const (
		claim = "BEGIN; SELECT id FROM job WHERE id = 1 FOR UPDATE SKIP LOCKED"
		done  = "INSERT INTO done VALUES (1); COMMIT"
	)
	for name, rest := range map[string]func(slow, other *pgconn.PgConn) []step{
		"another has the lock": func(slow, other *pgconn.PgConn) []step {
			return []step{{other, claim, "[[1]]"}, {slow, done, "40001"}, {other, done, "COMMIT"}}
		},
		"another has committed": func(slow, other *pgconn.PgConn) []step {
			return []step{{other, claim + "; " + done, "COMMIT"}, {slow, done, "40001"}}
		},
		"another has committed, and this one only reads": func(slow, other *pgconn.PgConn) []step {
			return []step{{other, claim + "; " + done, "COMMIT"}, {slow, "COMMIT", "40001"}}
		},
		"nobody has used it": func(slow, other *pgconn.PgConn) []step {
			return []step{{other, claim + "; ROLLBACK", "ROLLBACK"}, {slow, done, "COMMIT"}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			slow, other := f.open("").PgConn(), f.open("").PgConn()
			play(t, []step{{slow, "CREATE TABLE job (id int); CREATE TABLE done (id int); INSERT INTO job VALUES (1)", "INSERT 0 1"},
				{slow, claim, "[[1]]"}})

			play(t, rest(slow, other)) // the other's claim waits until the lock lapses
			play(t, []step{{other, "SELECT count(*) FROM done", "[[1]]"}})
		})
	}
}
