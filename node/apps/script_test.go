package apps

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"trivet/hosting"
	"trivet/pgsql"
	"trivet/storage"
)

const script = `-- it's; a comment
SELECT ';', "a;", [;];; /* ;
*/ CREATE TRIGGER t INSERT ON a BEGIN SELECT 1; END;

SELECT 2`

func TestStatementsOf(t *testing.T) {
	var got []string
	for line, statement := range statementsOf(t.Context(), script) {
		got = append(got, fmt.Sprint(line, statement))
	}
	if !slices.Equal(got, []string{`2SELECT ';', "a;", [;];`,
		"3CREATE TRIGGER t INSERT ON a BEGIN SELECT 1; END;", "5SELECT 2"}) {
		t.Errorf("%q", got)
	}
}

func FuzzStatementsOf(f *testing.F) {
	for _, seed := range []string{script, "'", "a /*", ";;"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, script string) {
		for line, statement := range statementsOf(t.Context(), script) {
			rest := strings.SplitN(script, "\n", line)[line-1]
			if statement == "" || !strings.Contains(rest, statement) {
				t.Fatalf("%q is not at line %d", statement, line)
			}
		}
	})
}

func TestParseSchedule(t *testing.T) {
	for text, valid := range map[string]bool{
		"CRON_TZ=Europe/Berlin 0 7 * * MON": true, "@daily": true,
		"TZ=UTC": false, "0 0 30 2 *": false, "* * *": false, "": false,
	} {
		if _, err := parseSchedule(text); (err == nil) != valid {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestUpSection(t *testing.T) {
	for _, c := range [][2]string{
		{"-- migrate:up\nA;\n", "-- migrate:down transaction:false\nB;"},
		{"-- +goose Up\nA;\n", "-- +goose Down\nB;"},
		{"-- +migrate Up\nA;\n", "-- +migrate Down\nB;"},
		{"A;\n", "---- create above / drop below ----\nB;"},
		{"-- Up\nA;\n", "-- Down\nB;"},
		{"-- migrate:up\nSELECT $q$it's$q$;\n", "-- migrate:down\nB;"},
		{"-- down\nA;", ""},
		{"-- Up\r\nA;\r\n", "-- Down\r\nB;"},
		{"/* /* */\n-- migrate:down\n*/ A;", ""},
		{"INSERT INTO t VALUES ('\n-- migrate:down\n'); /*\n-- +goose Down\n*/ A;", ""},
	} {
		if got := upSection(pgsql.PostgreSQL, c[0]+c[1]); got != c[0] {
			t.Errorf("got %q, want %q", got, c[0])
		}
	}
}

func TestUndoFilesAreNoMigrations(t *testing.T) {
	want := strings.Fields("1-a-up.sql 2.do.sql 3-scale-down.sql 4.up.sql 5/up.sql")
	d := &hosting.Deployment{Stored: map[string]storage.SiteFile{}}
	for _, name := range append(strings.Fields("1-a-down.sql 2.undo.sql 4.DOWN.SQL 5/down.sql"), want...) {
		d.Stored[MigrationFolder+name] = storage.SiteFile{}
	}
	if got, _ := migrationsOf(d); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}
