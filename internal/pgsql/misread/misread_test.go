package misread

import (
	"testing"

	"trivet/pgsql/syntax"
)

var misreadExpressions = []string{
	"due < current_date - 30", "date('now') - 30", "7 + i.due", `"due" - written`, "max(due) - min(due)",
	"'2026-05-01' + 1", "due >= '2026'", "2026 <= due", "due BETWEEN '2025' AND '2026'", "due > :year", "due > ?1",
	"written > 2026-01-01", "written > 1767225600", "written < '31.12.2026'", "due = '2026-1-5'", "date(due) > 2026",
	"CAST(written AS date)", "max(written) > 2026",
}

var rightExpressions = []string{
	"due < date('now', '-30 days')", "julianday(due) - julianday(current_date)", "due >= '2026-01-01'", "due >= '2026-03'",
	"written >= '2026'", "written >= 2026", "date(due) >= '2026'", "total - 30 > 2026", "strftime('%Y', due) = '2026'",
	"due >= :year || '-01-01'", "1 WHERE +due > written ORDER BY +due", "(SELECT 1 AS date)", "'current_date - 30'",
	"max(due) >= '2026'", "due <> ''", ") - (",
}

func warningOf(sql string) string {
	return Statement{
		Tokens:    syntax.Tokens("SELECT " + sql),
		Column:    func(name string) Kind { return map[string]Kind{"due": Numeric, "written": Text}[name] },
		Parameter: func(string) any { return int64(2026) },
	}.Warning()
}

func TestWarning(t *testing.T) {
	for _, sql := range misreadExpressions {
		if warningOf(sql) == "" {
			t.Errorf("%s: got no warning, want one", sql)
		}
	}
	for _, sql := range rightExpressions {
		if got := warningOf(sql); got != "" {
			t.Errorf("%s: got %q, want no warning", sql, got)
		}
	}
}

func FuzzWarning(f *testing.F) {
	for _, sql := range misreadExpressions {
		f.Add(sql)
	}
	f.Fuzz(func(_ *testing.T, sql string) { warningOf(sql) })
}
