package highlight

import (
	"html"
	"html/template"
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	for _, test := range []struct {
		terms      Terms
		text, want string
	}{
		{Terms{"tax"}, "Tax <b> taxi", "<mark>Tax</mark> &lt;b&gt; <mark>tax</mark>i"},
		{Terms{"muller"}, "Für MÜLLER!", "Für <mark>MÜLLER</mark>!"},
		{Terms{"mü"}, "Mu\u0308ller", "<mark>Mu\u0308</mark>ller"},
		{Terms{"stras"}, "Straße", "<mark>Straß</mark>e"},
		{Terms{"abc", "bcd", ""}, "abcde", "<mark>abcd</mark>e"},
		{Terms{"amp", "<"}, "a & <", "a &amp; <mark>&lt;</mark>"},
		{nil, "a<", "a&lt;"},
	} {
		if got := test.terms.Text(test.text); string(got) != test.want {
			t.Errorf("%q in %q: %s", test.terms, test.text, got)
		}
	}
}

func TestHTML(t *testing.T) {
	const source = `<style>.red{color:red}</style><A class="red" href="/red">R&eacute;d &lt;i&gt;</A> &amp;`
	const want = `<style>.red{color:red}</style><A class="red" href="/red"><mark>Réd</mark> &lt;i&gt;</A> &amp;`
	if got := (Terms{"red"}).HTML([]byte(source)); string(got) != want {
		t.Errorf("got %s", got)
	}
}

func TestExcerpt(t *testing.T) {
	text := strings.Repeat("filler ", 100) + "the\nlease ends"
	for term, want := range map[string]string{
		"lease": "… filler filler the lease ends", "rent": "",
	} {
		if got := (Terms{term}).Excerpt(text); got != want {
			t.Errorf("%s: %q", term, got)
		}
	}
}

// Marking adds only marks, however the text and the term are made.
func FuzzText(f *testing.F) {
	f.Add("ﬁ Straße <b> \xff한글", "s")
	f.Fuzz(func(t *testing.T, text, term string) {
		terms := Terms{term}
		terms.Excerpt(text)
		unmark := strings.NewReplacer("<mark>", "", "</mark>", "").Replace
		escaped := template.HTMLEscapeString(text)
		if got := unmark(string(terms.Text(text))); got != escaped {
			t.Errorf("%q became %q", text, got)
		}
		got := unmark(string(terms.HTML([]byte(escaped))))
		if !strings.Contains(text, "\r") && html.UnescapeString(got) != html.UnescapeString(escaped) {
			t.Errorf("the HTML %q became %q", escaped, got)
		}
	})
}
