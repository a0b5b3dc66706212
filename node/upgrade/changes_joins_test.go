package upgrade

import (
	"strings"
	"testing"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/storage/storagetest"
)

func TestTrialNamesJoinsWithoutCondition(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	defer translateSQL(ctx, f.Store)()
	ann := f.AddAccount("ann@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(ctx, "postgresql", "shop", ann.Address, 0)))

	const open = "SELECT count(*) FROM a JOIN b"
	earlier := []routine.Routine{
		{Name: "bad_function", Returns: "bigint", Language: "sql", Body: open},
		{Name: "counting", Returns: "bigint", Language: "sql", Body: "SELECT count() FROM a JOIN b ON true"},
		{Name: "define", Procedure: true, Returns: routine.Void, Language: "plpgsql", Body: `BEGIN
			CREATE TABLE a (n int); CREATE TABLE b (n int);
			CREATE VIEW bad_view AS ` + open + `;
			CREATE VIEW bad_repaired AS ` + open + ` ON true;
			CREATE MATERIALIZED VIEW bad_summary AS ` + open + `;
			CREATE MATERIALIZED VIEW counted AS SELECT count() FROM a CROSS JOIN b LEFT JOIN LATERAL (SELECT a.n) c ON true; END`},
	}
	f.MustSQL(ann, "shop", "SET trivet.untranslated = on; "+storing(earlier))
	f.MustSQL(ann, "shop", "CALL define(); DROP PROCEDURE define")
	f.Must(f.SaveQuery(ctx, ann.ID, "shop", "bad_query", open))
	f.Must(f.SaveQuery(ctx, ann.ID, "shop", "joined", open+" USING (n)"))

	lines := pgsql.Must(tryStored(ctx, f.Store))
	got := strings.Join(lines, "\n")
	want := []string{"bad_function", "bad_view", "bad_repaired", "bad_summary", "bad_query"}
	for _, name := range want {
		if !strings.Contains(got, name) || strings.Count(got, "the join of b has") != len(want) || len(lines) != len(want) {
			t.Fatalf("got\n%s\nwant one line about the join for each of %q", got, want)
		}
	}
}

func storing(routines []routine.Routine) string {
	var statements []string
	for _, r := range routines {
		r.Volatility = "VOLATILE"
		statements = append(statements, r.Store()...)
	}
	return strings.Join(statements, "; ")
}
