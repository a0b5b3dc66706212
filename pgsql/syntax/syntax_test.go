package syntax

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"trivet/pgsql"
)

func TestScan(t *testing.T) {
	for sql, want := range map[string][]string{
		"a -- b\n/* c */d":    {"a", "d"},
		"j->>'a'::int<=-1":    {"j", "->>", "'a'", "::", "int", "<=", "-", "1"},
		"1.5e-3+.5-0xe-1":     {"1.5e-3", "+", ".5", "-", "0xe", "-", "1"},
		"a[1], [b c]":         {"a", "[", "1", "]", ",", "[b c]"},
		"$1 ?2 ?|a ?||b":      {"$1", "?2", "?|", "a", "?", "||", "b"},
		`E'\';' '\' $x$$$$x$`: {`E'\';'`, `'\'`, "$x$$$$x$"},
		"größe x'00' 'open;":  {"größe", "x'00'", "'open;"},
	} {
		var got []string
		for token := range Scan(sql) {
			got = append(got, sql[token.Pos:token.End()])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", sql, got, want)
		}
	}
}

func TestTokenValue(t *testing.T) {
	for text, want := range map[string]string{
		`'it''s'`: "it's", `"a""b"`: `a"b`, "`a`": "a", "[a b]": "a b", "$q$'$$$q$": "'$$",
		`E'\n\x41\101\u00e9\\\'\q'`: "\nAAé\\'q",
	} {
		if got := Tokens(text)[0].Value(); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestCut(t *testing.T) {
	const trigger = "CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT CASE WHEN 1 THEN 2 END;"
	for _, want := range []struct {
		first, rest string
		open        bool
	}{
		{"SELECT 1", "", false},
		{";; SELECT 1;", " SELECT 2", false},
		{"SELECT ';', $$;$$ /* ; */;", "END", false},
		{"BEGIN;", " END;", false},
		{trigger, "", true},
		{trigger + " END;", " SELECT 1", false},
	} {
		s, rest := Next(pgsql.Mixed, want.first+want.rest)
		first, open := s.Source, s.Open
		if first != want.first || rest != want.rest || open != want.open {
			t.Errorf("got %q, %q, %t; want %+v", first, rest, open, want)
		}
	}
}

func templateOf(sql string) (string, []any) {
	s := Read(pgsql.Mixed, sql)
	return s.Template()
}

func TestTemplate(t *testing.T) {
	template, values := templateOf("SELECT a = 1 FROM t WHERE b = 2 AND c = 'it''s' ORDER BY d = 3")
	if template != "SELECT a = 1 FROM t WHERE b = ?1 AND c = ?2 ORDER BY d = 3" ||
		!reflect.DeepEqual(values, []any{int64(2), "it's"}) {
		t.Errorf("got %q with %v, want parameters only for b and c, with [2 it's]", template, values)
	}

	for _, condition := range []string{
		"a = 1.5", "a < 1", "a = 1 + b", "a = '1'::date", "a = 1 AND b = $1", `a = E'\n'`,
		"a IN (SELECT a FROM u WHERE b = 1)", "a = 9223372036854775808",
	} {
		if template, values := templateOf("SELECT * FROM t WHERE " + condition); values != nil {
			t.Errorf("%s has the template %s, want none", condition, template)
		}
	}
}

func TestIdentifiersAreQuotedWhereNeeded(t *testing.T) {
	got := Identifiers([]string{"a_1", "Mixed", "1st", "order", "user", `a"b`, ""})
	if want := `a_1, "Mixed", "1st", "order", "user", "a""b", ""`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSyntaxErrorPointsAtTheToken(t *testing.T) {
	for _, marked := range []string{
		"SELECT (1 + ▸) FROM t", "SELECT 1 FROM t WHERE a = 1 ▸b", "UPDATE t SET a ▸1",
		"SELECT CASE WHEN a ▸END",
	} {
		_, err := Parse(strings.Replace(marked, "▸", "", 1))
		e, ok := errors.AsType[*pgsql.Error](err)
		if !ok || e.State != "42601" || e.Offset != strings.Index(marked, "▸")+1 {
			t.Errorf("%s: got %#v, want error 42601 at the mark", marked, err)
		}
	}
}

func TestWriterChangesOnlyItsNodes(t *testing.T) {
	const sql = "select  /* keep */ a+b, c FROM t"
	w := NewWriter(pgsql.Must(Parse(sql)))
	a, sum := Span{From: 1, To: 2}, Span{From: 1, To: 4}
	w.Replace(a, "longer")
	w.Wrap("f(", sum, ")")

	got := w.String()
	if want := "select  /* keep */ f(longer+b), c FROM t"; got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
	if origin := w.Origin(strings.Index(got, "FROM")); origin != strings.Index(sql, "FROM") {
		t.Errorf("origin of FROM = %d, want %d", origin, strings.Index(sql, "FROM"))
	}
}

func TestNextSplitsByDialect(t *testing.T) {
	for _, c := range []struct {
		dialect           pgsql.Dialect
		first, rest, verb string
	}{
		{pgsql.PostgreSQL, "/* a /* b */ DELETE; */", "", ""},
		{pgsql.Mixed, "/* a /* b */ DELETE;", " */", "DELETE"},
		{pgsql.PostgreSQL, "-- a\rselect 1;", " END", "SELECT"},
		{pgsql.SQLite, "-- a\rselect 1; END", "", ""},
		{pgsql.SQLite, "\ufeffSELECT a[;], e'\\', $a$;", " $a$", "SELECT"},
		{pgsql.SQLite, "CREATE TABLE trigger (begin);", " END", "CREATE"},
		{pgsql.PostgreSQL, "SELECT a ['];'];", " END", "SELECT"},
		{pgsql.PostgreSQL, "CREATE RULE r AS ON DELETE TO v DO (DELETE FROM a; DELETE FROM b;);", " END", "CREATE"},
	} {
		s, rest := Next(c.dialect, c.first+c.rest)
		if s.Source != c.first || rest != c.rest || s.Verb != c.verb {
			t.Errorf("got %q, %q and the verb %q; want %+v", s.Source, rest, s.Verb, c)
		}
	}
}

func FuzzScanner(f *testing.F) {
	for _, seed := range []string{"a /* b /* c */ ; */ [1]; -- d\re", `E'\'' $x$;$x$ "`, "1..2 :a ?1 [b] /*/",
		"CREATE TRIGGER t BEGIN a; END; b", "SELECT 'a'\n'b', (c) [ 1 ]"} {
		f.Add(seed)
	}

	f.Fuzz(func(t *testing.T, script string) {
		for _, d := range []pgsql.Dialect{pgsql.PostgreSQL, pgsql.SQLite, pgsql.Mixed} {
			checkCoverage(t, d, script)

			var got []string
			for rest := script; rest != ""; {
				var s Statement
				s, rest = Next(d, rest)
				checkStatement(t, s)
				got = append(got, tokenTexts(s.allTokens())...)
			}
			if want := tokenTexts(slices.Collect(ScanIn(d, script))); !slices.Equal(got, want) {
				t.Fatalf("%s: the statements have the tokens %q, want %q", d, got, want)
			}
		}
	})
}

func tokenTexts(tokens []Token) (all []string) {
	for _, t := range tokens {
		all = append(all, t.Text)
	}
	return all
}

// checkCoverage checks that nothing but white space is skipped.
func checkCoverage(t *testing.T, d pgsql.Dialect, script string) {
	end := 0
	for _, token := range append(slices.Collect(Lex(d, script)), Token{Pos: len(script)}) {
		if skipped := strings.Trim(script[end:token.Pos], " \t\n\v\f\r\ufeff"); skipped != "" {
			t.Fatalf("%s: skipped %q, want only white space", d, skipped)
		}
		token.Value() // it must not panic
		end = token.End()
	}
}

// checkStatement checks that scanning s.Text gives the statement's tokens again, and in the dialect
// postgresql no comments, which SQLite would read differently.
func checkStatement(t *testing.T, s Statement) {
	got := slices.Collect(ScanIn(s.Dialect, s.Text))
	if s.Dialect == pgsql.PostgreSQL {
		got = slices.Collect(Lex(s.Dialect, s.Text))
	}
	if !slices.Equal(got, s.allTokens()) || len(s.Text) != len(s.Source) {
		t.Fatalf("%s: the text %q has the tokens %v, want %v", s.Dialect, s.Text, got, s.allTokens())
	}

	_, _ = s.Parse("public") // it must not panic
}
