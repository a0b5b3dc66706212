package textdate

import (
	"strings"
	"testing"

	"trivet/pgsql/syntax"
)

var wrongExpressions = []string{
	"due < CURRENT_DATE - 30", "current_date - due", "date('now') - 30", "7 + datetime(due)", "(current_timestamp) - 1",
	"current_time + 1", "max(date(a)) - min(date(a))", "'2026-05-01' + 1", "strftime('%Y-%m-%d', 'now') - 1",
	"date (due) / 100", "CAST(current_timestamp AS date)", "(a + b) - date('now')",
}

var rightExpressions = []string{
	"due < date('now', '-30 days')", "julianday(due) - julianday(current_date)", "julianday(date('now')) - 1",
	"strftime('%Y', due) - 1", "strftime('%s', 'now') - 60", "'current_date - 30'", "date - 1", "t.time + 1", "current_date, *",
	"length(current_date) + 1", "date('now', '-' || 3 || ' days')", "CAST(date(due) AS text)", ") - (", "date(",
}

func isRefused(sql string) bool {
	return MayOccur(strings.ToLower(sql)) && Check(syntax.Tokens("SELECT "+sql)) != nil
}

func TestCheck(t *testing.T) {
	for _, sql := range wrongExpressions {
		if !isRefused(sql) {
			t.Errorf("%s: got no error, want one", sql)
		}
	}
	for _, sql := range rightExpressions {
		if isRefused(sql) {
			t.Errorf("%s: got an error, want none", sql)
		}
	}
}

func FuzzCheck(f *testing.F) {
	for _, sql := range wrongExpressions {
		f.Add(sql)
	}
	f.Fuzz(func(_ *testing.T, sql string) { isRefused(sql) })
}
