package textsearch

import (
	"strings"
	"testing"
	"unicode/utf8"

	"trivet/pgsql"
)

// pgsql/testdata/postgresql/text-search.txt compares the results with PostgreSQL's.

func failure(f func()) (err error) {
	defer pgsql.Recover(&err)
	f()
	return nil
}

func FuzzText(f *testing.F) {
	for _, seed := range []string{"The fat-cat2 <a href='x'>a@b.org</a> b.org/x ../y -1.2.3 &amp;",
		`'it''s':1A,2 b\ c`, `a:*B <2> !(b | "c d") or -e`} {
		f.Add(seed, "cat | a:* <-> b")
	}
	f.Fuzz(func(t *testing.T, text, search string) {
		if !utf8.ValidString(text+" "+search) || strings.Contains(text+search, "\x00") {
			return
		}
		var whole strings.Builder
		for token := range tokens(text) {
			if !token.hasParts() {
				whole.WriteString(token.text)
			}
		}
		if whole.String() != text {
			t.Errorf("the tokens add up to %q", whole.String())
		}
		c := Named("english")
		v, q := c.Vector(text), c.WebQuery(search)
		_ = failure(func() { v = ParseVector(text) }) // most texts are neither
		_ = failure(func() { q = ParseQuery(search) })
		if stored := v.String(); ParseVector(stored).String() != stored ||
			DecodeVector(v.Append(nil)).String() != stored {
			t.Errorf("the vector %s changes when it is read", stored)
		}
		if stored := q.String(); ParseQuery(stored).String() != stored ||
			DecodeQuery(q.Append(nil)).String() != stored {
			t.Errorf("the query %s changes when it is read", stored)
		}
		if Relevant(v.String(), q).Matches(q) != v.Matches(q) {
			t.Errorf("%s matches %s differently when only a part is read", q, v)
		}
		v.Rank(q, DefaultWeights, 63)
		v.CoverRank(q, DefaultWeights, 63)
		c.Headline(text, q, "MaxWords=3, MinWords=1")
		c.Headline(text, q, "MaxWords=3, MinWords=1, MaxFragments=2")
	})
}

func FuzzBinary(f *testing.F) {
	f.Add(ParseVector("a:1A b").Append(nil))
	f.Add(ParseQuery("a:*B <2> !b").Append(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		var stored string
		if failure(func() { stored = DecodeVector(data).String() }) == nil {
			ParseVector(stored)
		}
		if failure(func() { stored = DecodeQuery(data).String() }) == nil {
			ParseQuery(stored)
		}
	})
}

func TestLimits(t *testing.T) {
	simple := Named("simple")
	for name, f := range map[string]func(){
		"parentheses": func() { ParseQuery(strings.Repeat("(", 1e5)) },
		"negations":   func() { simple.WebQuery(strings.Repeat("-", 1e5) + "a") },
		"words":       func() { simple.Words(strings.Repeat("a ", 1e5), And) },
		"comments":    func() { simple.Vector(strings.Repeat("<!--", 1e6)) },
		"lexeme":      func() { ParseVector(strings.Repeat("a", 3000)) },
	} {
		if err, _ := failure(f).(*pgsql.Error); err == nil || !strings.HasPrefix(err.State, "54") {
			t.Errorf("too many %s: got %v, want an error of class 54", name, err)
		}
	}
}
