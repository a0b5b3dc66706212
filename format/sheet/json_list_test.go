package sheet

import (
	"fmt"
	"strings"
	"testing"
)

func withList(key string) Options { return Options{Dialect: Dialect{JSON: true, List: key}} }

var listSamples = []struct{ file, key, want string }{
	{`{"a": [{"id": 1}, {"id": 2, "a": [{"x": 1}]}], "more": false}`, "a", `INTEGER|JSON: 1| 2|[{"x":1}]`},
	{`{"meta": {"a": [{"x": 1}]}, "b": [[]], "a": [{"id": 1}]}`, "a", "INTEGER: 1"},
	{`{"a": {"c": 1, "b": [{"id": 1}], "d": {"e": []}}, "f": [2]}`, "a.b", "INTEGER: 1"},
	{`{"a": {"c": 1}, "a.b": [{"id": 1}]}`, "a.b", "INTEGER: 1"},
	{`{"a": [{"id": 1}]} {"a": []} {"page": 3, "a": [{"id": 2}]}`, "a", "INTEGER: 1 2"},
	{`[{"a": [{"id": 1}]}, {"a": [{"id": 2}]}]`, "a", "INTEGER: 1 2"},
	{`{"a": [{"id": 1}]} {"error": "rate limit"}`, "a", `no list under the key "a" in the part of the file after record 1`},
	{`{"a": [{"id": 1}]}`, "b", `no list under the key "b"; --list "a" imports`},
	{``, "a", `no list under the key "a"`},
	{`{"a": 5}`, "a", `no list under the key "a"`},
	{`{"a": [{"id": 1}, 2]}`, "a", "record 2: it is no object"},
	{`{"a": [{"id": 1}], "more": `, "a", "not valid JSON"},
	{`{"a": [{"id": 1}], "a": [{"id": 2}]}`, "a", "duplicate"},
	{`{"a": []}`, "a", "names no column"},
	{`{"a": [{"id": 1}]}`, "", "INTEGER: 1"},
	{`{"a": [{"id": 1}]}`, WholeObject, `JSON: [{"id":1}]`},
}

func TestListUnderAKey(t *testing.T) {
	for _, c := range listSamples {
		if got := outcome(t, c.file, withList(c.key)); !strings.Contains(got, c.want) {
			t.Errorf("%s under %q: got %s, want %s", c.file, c.key, got, c.want)
		}
	}
}

func TestListsAreFoundAndProposed(t *testing.T) {
	const two = `{"links": [{"rel": "next"}], "data": {"orders": [{"id": 1}, {"id": 2}]}, "tags": ["a"]}`
	for _, c := range []struct{ file, given, column, want string }{
		{two, "", "", `"data.orders" of [{data.orders 2} {links 1}]`},
		{two, "links", "", `"links" of [{data.orders 2} {links 1}]`},
		{two, "", "data", `"" of [{data.orders 2} {links 1}]`},
		{`{"id": 1, "items": [{"n": 1}]} {"id": 2, "items": []}`, "", "", `"" of []`},
		{`[{"id": 1, "items": [{"n": 1}]}]`, "", "", `"" of []`},
		{`{"results":[{"columns":["a"],"rows":[[1]]}]}`, "", "", `"" of []`},
	} {
		o := withList(c.given)
		o.Types = map[string]string{c.column: "json"}

		l, _, err := read(t, c.file, o)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%q of %v", l.List, l.Lists); got != c.want {
			t.Errorf("%s: got %s, want %s", c.file, got, c.want)
		}
	}
}

func FuzzList(f *testing.F) {
	for _, c := range listSamples {
		f.Add(c.file)
	}

	f.Fuzz(func(t *testing.T, file string) {
		lists, _ := findLists(strings.NewReader(file), "")
		for _, list := range lists {
			l, err := Inspect(strings.NewReader(file), withList(list.Key))
			if err == nil && l.Rows+len(l.Skipped) != list.Rows && !strings.Contains(list.Key, ".") { // a.b may be two lists
				t.Errorf("%d rows under %q, want the %d that were found", l.Rows, list.Key, list.Rows)
			}
		}
	})
}
