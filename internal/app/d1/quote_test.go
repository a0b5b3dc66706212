package d1

import (
	"cmp"
	"testing"
)

// requotings maps statements to their rewritten form, or to "" if they must not change.
var requotings = map[string]string{
	`INSERT INTO "t" ("a") values ("a", "it's" ), /* b */ ("", """,)")`: `INSERT INTO "t" ("a") values ('a', 'it''s' ), /* b */ ('', '",)')`,

	`INSERT INTO t VALUES (1) ON CONFLICT ("a") DO NOTHING RETURNING ("a")`: "",
	`VALUES ((SELECT 1 FROM t ORDER BY 1, "a"), "abs"(1), ',"a",')`:         "",
	`SELECT (VALUES ("a")), 'VALUES', ("a") FROM t`:                         "",
}

func TestRequoteRows(t *testing.T) {
	for sql, want := range requotings {
		if got := requoteRows(sql); got != cmp.Or(want, sql) {
			t.Errorf("%s becomes %s", sql, got)
		}
	}
}

func FuzzRequoteRows(f *testing.F) {
	for sql := range requotings {
		f.Add(sql)
	}
	f.Fuzz(func(t *testing.T, sql string) {
		if once := requoteRows(sql); requoteRows(once) != once {
			t.Errorf("%q changes again", once)
		}
	})
}
