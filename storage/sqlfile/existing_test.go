package sqlfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/format/sheet"
	"trivet/internal/storage/importtrial"
)

func TestKeyThatIgnoresCase(t *testing.T) {
	db := newDatabase(t)
	for _, key := range []string{"mail TEXT PRIMARY KEY COLLATE NOCASE, n INTEGER", "mail TEXT, n INTEGER, UNIQUE (mail COLLATE NOCASE)"} {
		for text, want := range map[string]string{"ANN,2\n": "ann2", "ANN,2\nAnn,3\n": "lines 2 and 3 have the same key"} {
			run(t, db, "DROP TABLE IF EXISTS t", "CREATE TABLE t ("+key+")", "INSERT INTO t VALUES ('ann', 1)")
			file := File{Path: filepath.Join(t.TempDir(), "t.csv"), Format: "csv", Table: "t", Existing: importtrial.Replace}
			must(t, os.WriteFile(file.Path, []byte("mail,n\n"+text), 0o600))

			var err error
			file.Layout, err = Inspect(t.Context(), db, file, sheet.Options{})
			must(t, err)
			in, err := Open(t.Context(), file)
			must(t, err)

			var got string
			if err := in.Run(t.Context(), db, false, noProgress{}); err != nil {
				got = err.Error()
			}
			must(t, db.ask(t.Context(), "SELECT mail || n FROM t", func(row []string) { got += row[0] }))
			if !strings.Contains(got, want) {
				t.Errorf("%s, %q: got %s, want %s", key, text, got, want)
			}
		}
	}
}
