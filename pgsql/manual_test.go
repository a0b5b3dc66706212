package pgsql_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
)

var codeSpan = regexp.MustCompile("`([^`]*)`")

// TestListedDifferences runs the examples in the reference's table of differences, in both systems.
func TestListedDifferences(t *testing.T) {
	need.FullRun(t)
	t.Parallel()

	page := pgsql.Must(os.ReadFile("../docs/reference/postgresql.md"))
	parts := regexp.MustCompile(`(?s)## Differences without an error.*?\n    (.*?)\n.*?---\|\n(.*?)\n\n`).FindSubmatch(page)
	if parts == nil {
		t.Fatal("the reference has no table of differences")
	}

	setup := "DROP SCHEMA public CASCADE; CREATE SCHEMA IF NOT EXISTS public; " + string(parts[1])
	servers := []string{startTrivetIn(t, "postgresql"), postgres.Start(t).Address}
	for row := range strings.Lines(string(parts[2])) {
		cells := strings.Split(strings.Trim(row, "| \n"), " | ")
		if len(cells) != 4 || cells[2] == cells[3] {
			t.Fatalf("got the row %q, want an example and two different results", cells)
		}

		for i, address := range servers {
			t.Run(cells[0], func(t *testing.T) {
				ask(t, connect(t, address), setup)

				got := ""
				for _, script := range codeSpan.FindAllStringSubmatch(cells[1], -1) {
					got = firstValue(t, connect(t, address), strings.ReplaceAll(script[1], `\|`, "|"))
				}
				if want := strings.Trim(cells[2+i], "`"); got != want {
					t.Errorf("%s: got %s, want %s", []string{"Trivet", "PostgreSQL"}[i], got, want)
				}
			})
		}
	}
}

// firstValue returns the first value of a script's last result, or its SQLSTATE.
func firstValue(t *testing.T, conn *pgconn.PgConn, script string) string {
	results, err := conn.Exec(t.Context(), script).ReadAll()
	if err != nil {
		t.Log(err)
		return sqlscript.Failure(err).State()
	}

	if rows := results[len(results)-1].Rows; rows != nil {
		return sqlscript.FormatValue(rows[0][0])
	}
	return "no rows"
}
