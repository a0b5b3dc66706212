package sqlfile

import "testing"

func TestDefinitionIsReadByTokens(t *testing.T) {
	ignores := func(d definition) bool { return d.has("ON", "CONFLICT", "IGNORE") }
	isVocabulary := func(d definition) bool { return d.uses("fts5vocab") }

	for _, test := range []struct {
		create string
		ask    func(definition) bool
		want   bool
	}{
		{"CREATE TABLE t (a UNIQUE on conflict /* twins */ ignore)", ignores, true},
		{"CREATE TABLE t (a CONSTRAINT[it's] UNIQUE ON CONFLICT IGNORE)", ignores, true},
		{"CREATE TABLE t (a DEFAULT 'ON CONFLICT IGNORE') -- ON CONFLICT IGNORE", ignores, false},
		{`CREATE VIRTUAL TABLE v USING /* terms */ "FTS5vocab" (t, row)`, isVocabulary, true},
		{"CREATE VIRTUAL TABLE v USING fts5(a) -- USING fts5vocab(t, row)", isVocabulary, false},
		{"CREATE TABLE fts5vocab (a)", isVocabulary, false},
		{"CREATE VIRTUAL TABLE t USING fts5(a, content = /* none */ '')", definition.isContentless, true},
		{"CREATE VIRTUAL TABLE t USING fts5(content=, a)", definition.isContentless, true},
		{"CREATE VIRTUAL TABLE t USING fts5(a /* content='', */)", definition.isContentless, false},
		{"CREATE VIRTUAL TABLE t USING fts5(a, content = 'post')", definition.isContentless, false},
	} {
		if got := test.ask(definitionOf(test.create)); got != test.want {
			t.Errorf("%s: got %t, want %t", test.create, got, test.want)
		}
	}
}
