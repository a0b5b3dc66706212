package pgfunc

import (
	"encoding/json"
	"strings"
	"testing"

	"trivet/pgsql"
)

// The results are compared with PostgreSQL's in pgsql/testdata/postgresql/json-paths.txt.

func queryPath(doc, path string) (items string, err error) {
	defer pgsql.Recover(&err)
	return Bodies["jsonb_path_query_array_jsonb_text_jsonb_bool"].Call(Args{doc, path, `{"x": 1}`, int64(1)}).(string), nil
}

func FuzzJSONPath(f *testing.F) {
	for _, path := range []string{"", `$"`, `strict $.**.a[0 to last] ? (@ > $x || !exists(@.b)).abs()`,
		`-$.a[*] / 0`, `($.a like_regex "^b" flag "i") is unknown`} {
		f.Add(`{"a": [1, 2.5, "b", null, {}]}`, path)
	}
	f.Fuzz(func(t *testing.T, doc, path string) {
		if items, err := queryPath(doc, path); err == nil && !json.Valid([]byte(items)) {
			t.Errorf("%q of %q is %q", path, doc, items)
		}
	})
}

func TestJSONPathLimitsWorkAndMemory(t *testing.T) {
	doubling := "$" + strings.Repeat("[0,0]", 60)
	for _, path := range []string{doubling, doubling + ".missing"} {
		_, err := queryPath(`"`+strings.Repeat("a", 10_000)+`"`, path)
		if e, ok := err.(*pgsql.Error); !ok || e.State != "54000" {
			t.Errorf("%s: %v", path, err)
		}
	}
}
