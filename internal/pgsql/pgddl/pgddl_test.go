package pgddl

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// What the statements do is tested by the scripts in pgsql/testdata/postgresql.

func read(sql string) (err error) {
	defer pgsql.Recover(&err)
	parse(&reader{Cursor: syntax.Cursor{Source: sql, Tokens: syntax.Tokens(sql)}, schema: &schema.Schema{}})
	return nil
}

func FuzzParse(f *testing.F) {
	for _, name := range []string{"tables", "sequences", "views", "domains"} {
		script := pgsql.Must(os.ReadFile(filepath.Join("../../../pgsql/testdata/postgresql", name+".txt")))
		for line := range strings.Lines(string(script)) {
			if strings.HasPrefix(line, "CREATE") || strings.HasPrefix(line, "ALTER") {
				f.Add(line)
			}
		}
	}
	f.Add("GRANT PUBLIC")
	f.Fuzz(func(t *testing.T, sql string) {
		tokens := syntax.Tokens(sql)
		for _, token := range tokens[:min(len(tokens), 100)] { // also each beginning of the statement
			if err := read(sql[:token.End()]); err != nil {
				if _, ok := errors.AsType[*pgsql.Error](err); !ok {
					t.Fatalf("%v has no SQLSTATE", err)
				}
			}
		}
	})
}

func TestChosenNamesFitAndDiffer(t *testing.T) {
	long := strings.Repeat("t", 60)
	taken := func(name string) bool { return name == "item_id_seq" }
	for want, got := range map[string]string{
		"item_id_seq1":           chooseName("item", "id", "seq", taken),
		"item_pkey":              chooseName("item", "", "pkey", taken),
		long[:53] + "_code_fkey": chooseName(long, "code", "fkey", taken),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
