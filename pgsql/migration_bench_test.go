package pgsql_test

import (
	"fmt"
	"testing"
)

// BenchmarkMigrationStep measures a step of a migration and its reverse among few objects and among many.
func BenchmarkMigrationStep(b *testing.B) {
	const (
		table     = "(id serial PRIMARY KEY, a text UNIQUE, b int, c date, d numeric, e jsonb, f text)"
		inspect   = "SELECT * FROM information_schema.columns WHERE table_name = 'added'"
		partition = "PARTITION OF r FOR VALUES FROM "
	)

	for _, c := range []struct {
		name, object string
		steps        []string
	}{
		{"column", "CREATE TABLE t%d " + table,
			[]string{"CREATE TABLE added " + table, "ALTER TABLE added ADD x int", inspect, "ALTER TABLE added ADD y text", inspect,
				"ALTER TABLE added ADD z date", inspect, "DROP TABLE added"}},
		{"partition", "CREATE TABLE r%[1]d " + partition + "(%[1]d) TO (%[1]d + 1)",
			[]string{"CREATE TABLE added " + partition + "(-1) TO (0)", "DROP TABLE added"}},
		{"schema", "CREATE SCHEMA s%[1]d; CREATE TABLE s%[1]d.t " + table,
			[]string{"CREATE SCHEMA added", "CREATE TABLE added.t " + table, "DROP SCHEMA added CASCADE"}},
	} {
		for _, objects := range []int{5, 142} {
			b.Run(fmt.Sprint(c.name, "/", objects), func(b *testing.B) {
				conn := connect(b, startTrivetIn(b, "postgresql"))
				ask(b, conn, "CREATE TABLE r (n int) PARTITION BY RANGE (n); CREATE INDEX ON r (n)")
				for i := range objects {
					ask(b, conn, fmt.Sprintf(c.object, i))
				}

				for b.Loop() {
					for _, step := range c.steps {
						ask(b, conn, step)
					}
				}
			})
		}
	}
}
