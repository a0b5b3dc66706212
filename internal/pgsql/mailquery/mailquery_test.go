package mailquery

import (
	"testing"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// FuzzRewrite checks that a statement which reads no mail is refused or left as it is.
func FuzzRewrite(f *testing.F) {
	for _, sql := range []string{
		"SELECT due - 1, max(due, 1), count(*) FILTER (WHERE due > ?) OVER (PARTITION BY n) FROM t WHERE due IS NOT NULL AND n IN () ORDER BY 1",
		"WITH RECURSIVE w(a) AS (VALUES (1) UNION SELECT a + 1 FROM w) SELECT * FROM w, (t JOIN u USING (due)) j, json_each(due) GROUP BY 2",
		"INSERT INTO t SELECT * FROM u WHERE true ON CONFLICT (n) DO UPDATE SET n = excluded.n + 1 WHERE due IS TRUE RETURNING *, -n",
		"UPDATE t SET (n, due) = (SELECT 1, 2) FROM u WHERE (t.n, t.due) = (1, 2) AND due NOT IN u AND due NOTNULL COLLATE NOCASE",
		"DELETE FROM main.t AS x WHERE CASE x.due WHEN 1 THEN CAST(due AS text) END NOT BETWEEN 1 AND 2 || '' OR due LIKE '' ESCAPE '!'",
		"CREATE VIEW v AS SELECT DISTINCT * FROM t EXCEPT SELECT 1", "EXPLAIN SELECT due IS DISTINCT FROM 1, due ->> 1 FROM t",
	} {
		f.Add(sql)
	}

	views := Views{
		Columns:  func(string) []Column { return nil },
		Tables:   func(string) []Column { return []Column{{Name: "n"}, {Name: "due", IsTime: true}} },
		Argument: func(string, int) any { return "2026" },
	}
	f.Fuzz(func(t *testing.T, sql string) {
		statement := syntax.Read(pgsql.SQLite, sql)
		tree, err := statement.Parse("public")
		if err != nil {
			return
		}
		if got, err := views.Rewrite(tree); err == nil && got != tree.Source {
			t.Errorf("got %q, want %q", got, tree.Source)
		}
	})
}
