package pgwire

import "testing"

// Indexes hold these results of earlier releases. Since Unicode 16, U+A7CB is the capital of U+0264, U+1CCD6
// decomposes to A, U+2EBF0 is a letter, U+0897 is a mark, and U+0363 is alphabetic.
func TestTextFunctionsKeepUnicode15(t *testing.T) {
	t.Parallel()
	f := newFixture(t)

	interleave(t, f.sessions("postgresql", 1), `
		A: SELECT upper('é' || chr(612)) = 'É' || chr(612), lower('É' || chr(42955)) = 'é' || chr(42955) -> t t
		A: SELECT initcap(chr(612)) = chr(612), initcap(chr(191472) || 'a') = chr(191472) || 'A' -> t t
		A: SELECT chr(42955) ILIKE chr(612), 'É' ILIKE 'é' -> f t
		A: SELECT normalize(chr(117974) || 'ﬁ', 'NFKC') = chr(117974) || 'fi' -> t
		A: SELECT to_tsvector('simple', 'a' || chr(191472) || 'b' || chr(2199) || 'c ' || chr(867)) -> 'a':1 'b':2 'c':3
		A: SELECT regexp_replace('王' || chr(191472) || '明', '\W', '', 'g'), chr(42955) ~* chr(612) -> 王明 f
		A: SELECT to_jsonb(chr(191472)) @? '$ ? (@ like_regex "[[:alpha:]]")' -> f
		A: SELECT ('a cat ' || chr(129769)) ~ '\mcat\M', 'a cat ΐ' ~ '\mcat', 'scat ΐ' ~ '\mcat' -> t t f
		A: CREATE EXTENSION pg_trgm
		A: SELECT similarity('a' || chr(191472) || 'b', 'a b') -> 1
		A: CREATE EXTENSION citext
		A: CREATE TABLE word (spelling citext UNIQUE)
		A: INSERT INTO word VALUES (chr(42955)), (chr(612)), ('É') -> INSERT 0 3
		A: INSERT INTO word VALUES ('é') -> 23505`)
}

func TestPatternsOfAutoDialectKeepUnicode15(t *testing.T) {
	t.Parallel()
	f := newFixture(t)

	interleave(t, f.sessions("auto", 1), `
		A: SELECT regexp_replace('王' || chr(191472) || '明', '\W', '', 'g'), chr(42955) ~* chr(612) -> 王明 f`)
}
