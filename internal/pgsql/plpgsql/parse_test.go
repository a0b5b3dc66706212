package plpgsql

import (
	"errors"
	"strings"
	"testing"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
)

func function(body string) *routine.Routine {
	return &routine.Routine{Name: "f", Language: "plpgsql", Returns: "integer", Body: body,
		Params: []routine.Param{{Name: "n", Mode: "IN", Type: "integer"}}}
}

// refusals mark the position of their error with §.
var refusals = map[string]string{
	"BEGIN RETURN 1 + §); END":                         "42601",
	"BEGIN\n  §m := 1;\nEND":                           "42601",
	"BEGIN SELECT 1 INTO n FROM§; END":                 "42601",
	"BEGIN IF n > §FROM THEN NULL; END IF; END":        "42601",
	"BEGIN LOOP NULL; END LOOP §other; END":            "42601",
	"BEGIN NULL; EXCEPTION WHEN §mishap THEN END":      "42704",
	"BEGIN DELETE FROM t §WHERE CURRENT OF c; END":     "0A000",
	"BEGIN FOREACH n §SLICE 1 IN ARRAY a LOOP":         "0A000",
	"BEGIN GET DIAGNOSTICS n = §PG_CONTEXT; END":       "0A000",
	"BEGIN RETURN §NEXT 1; END":                        "42804",
	"DECLARE k CONSTANT int := 1; BEGIN k §:= 2; END":  "22005",
	strings.Repeat("BEGIN ", maxNesting+1) + "§BEGIN ": "54001",
}

func TestRefusalsHavePositions(t *testing.T) {
	for marked, state := range refusals {
		err := Check(function(strings.Replace(marked, "§", "", 1)))
		e, _ := errors.AsType[*pgsql.Error](err)
		if want := strings.Index(marked, "§") + 1; e == nil || e.State != state || e.Offset != want {
			t.Errorf("%.60s: want %s at %d, got %#v", marked, state, want, e)
		}
	}
}

func FuzzCheck(f *testing.F) {
	for body := range refusals {
		f.Add(body)
	}
	f.Add(`<<a>> DECLARE r record; m n%TYPE; o ALIAS FOR $1; BEGIN FOR i IN 1..n LOOP EXIT a; END LOOP;
		CASE n WHEN 1, 2 THEN RAISE '%', n USING HINT = 'h'; END CASE; EXECUTE 'x' INTO r USING 1;
		UPDATE t SET a = 1 RETURNING a INTO STRICT r.a, m; EXCEPTION WHEN OTHERS THEN RAISE; END a`)
	f.Add(`DECLARE c SCROLL CURSOR (k int) FOR SELECT k; BEGIN OPEN c(k := 1); FETCH ABSOLUTE 2 FROM c INTO n; END`)
	f.Fuzz(func(t *testing.T, body string) {
		if e, ok := errors.AsType[*pgsql.Error](Check(function(body))); ok && e.Offset > len(body)+1 {
			t.Errorf("the error %q is at %d, beyond the body", e.Message, e.Offset)
		}
	})
}
