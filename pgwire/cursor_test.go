package pgwire

import (
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
)

func TestCursorTakesParameters(t *testing.T) {
	for _, dialect := range []string{"postgresql", "auto", "sqlite"} {
		f := newFixtureIn(t, dialect)
		c := f.open("")
		f.must(c.Exec(t.Context(), `CREATE TABLE t (id bigint, name text); INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd')`))

		for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeExec} {
			for least, want := range [][]int64{{1, 2, 4}, {2, 4}} {
				f.must(c.Exec(t.Context(), "BEGIN"))
				f.must(c.Exec(t.Context(), `DECLARE "x" CURSOR FOR SELECT id FROM t WHERE id > $1 AND name <> $2 ORDER BY id`, mode, least, "c"))

				rows, _ := c.Query(t.Context(), "FETCH FORWARD 100 FROM x", pgx.QueryExecModeSimpleProtocol)
				if got, err := pgx.CollectRows(rows, pgx.RowTo[int64]); err != nil || !slices.Equal(got, want) {
					t.Errorf("%s, %v: got %v, %v, want %v", dialect, mode, got, err, want)
				}
				f.must(c.Exec(t.Context(), "COMMIT"))
			}
		}
	}
}
