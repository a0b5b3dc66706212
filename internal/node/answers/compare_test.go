package answers

import (
	"cmp"
	"strings"
	"testing"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// answerOf reads a header and rows, separated by spaces, whose fields are separated by commas.
func answerOf(table string) (a answer) {
	if state, fails := strings.CutPrefix(table, "error "); fails {
		return answer{state: state}
	}
	if table == "slow" {
		return answer{obstacle: tooSlow}
	}

	lines := strings.Split(table, " ")
	a.names = strings.Split(lines[0], ",")
	a.columns = make([]uint64, len(a.names))
	for _, line := range lines[1:] {
		row := make([][]byte, len(a.names))
		for i, field := range strings.Split(line, ",") {
			if field != "NULL" {
				row[i] = []byte(field)
			}
		}
		a.addRow(row)
	}
	return a
}

func TestVerdicts(t *testing.T) {
	for _, c := range []struct{ sql, before, after, again, want string }{
		{"", "a 1 2", "a 2 1", "", ""},
		{"rank() OVER (ORDER BY a)", "a 1 2", "a 2 1", "", ""},
		{"ORDER BY a", "a 1 2", "a 2 1", "", "q gives the same rows in another order"},
		{"", "a 1 1 2", "a 2", "", "q gives other rows; the values differ in: a"},
		{"", "a,b 1,2 3,4", "a,b 1,4 3,2", "", "q gives other rows"},
		{"", "a,b 1,NULL", "a,b 1,", "", "q gives other rows; the values differ in: b"},
		{"", "a,b", "b,a", "", "q gives its columns in another order"},
		{"", "a,b", "a,a,'secret'", "", "q gains columns (a, number 3) and loses columns (b)"},
		{"", "text NULL", "readable,text 1,x", "", "q gains columns (readable); the values differ in: text"},
		{"random()", "a 1", "a,text 2,x", "a,text 3,x", "q gains columns (text)"},
		{"random()", "a 1", "a 1", "", "q: it is volatile, because of random(); its columns stay"},
		{"", "now,a 2,5", "now,a 1,5", "now,a 3,5", "q: it is volatile: its rows change from run to run; its columns stay"},
		{"", "now,a 2,4", "now,a 1,5", "now,a 3,5", "q gives other rows; the values differ in: a"},
		{"", "a 1", "a 2", "slow", "q gives other rows"},
		{"", "a 1", "slow", "", "q: in the new release, it does not end in time"},
		{"", "a", "error 22012", "", "q fails only in the new release, with SQLSTATE 22012"},
		{"", "error 42702", "a", "", "q fails only in the old release, with SQLSTATE 42702"},
		{"", "error 42702", "error 42702", "", "q: it fails in both releases, with SQLSTATE 42702"},
	} {
		var r Report
		q := &Query{subject: "q", sorted: sorts(c.sql), onlyColumns: definitions{}.volatility(c.sql)}
		r.judge(q, answerOf(c.before), answerOf(c.after), answerOf(cmp.Or(c.again, c.after)))

		got := strings.Join(append(r.Differences, r.NotCompared...), "\n")
		if got != c.want || r.Compared+len(r.NotCompared) != 1 {
			t.Errorf("%q: got %+v", c, r)
		}
	}
}

func TestParametersBecomeLiterals(t *testing.T) {
	values := map[string]string{"n": "-5", "s": "it's", "code": "007"}
	for _, c := range []struct {
		dialect   pgsql.Dialect
		sql, want string
	}{
		{pgsql.SQLite, "SELECT 1-:n, @s, $code, ':n'", "SELECT 1- (-5) , 'it''s' , '007' , ':n'"},
		{pgsql.Mixed, "SELECT :n::int, :s", "SELECT (-5) ::int, 'it''s'"},
		{pgsql.PostgreSQL, "SELECT a[1:n], doc ? :s, :n", "SELECT a[1:n], doc ? 'it''s' , '-5'"},
	} {
		got := replaceParameters(syntax.Read(c.dialect, c.sql), func(name string) string { return literal(c.dialect, values[name]) })
		if got = strings.Join(strings.Fields(got), " "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.sql, got, c.want)
		}
	}
}
