package namespace

import (
	"strings"
	"testing"
)

func intoApp(_ Kind, written string) string {
	if Bare(written) != "x" {
		return written
	}
	return Join("app", "x")
}

// rewritten has sources as they are after the object x has moved to the schema app.
var rewritten = []string{
	"app.x(x) + extract(year FROM x) /* x */",
	"(x)::app.x[] || CAST('x' AS app.x)",
	"nextval('app.x'::regclass) + length('x')",
	"SELECT x.x AS x FROM ONLY app.x JOIN app.x(1) y ON x IS DISTINCT FROM x GROUP BY app.x(x)",
	"WITH x AS (TABLE app.x) SELECT * FROM x",
	"WITH RECURSIVE x AS (SELECT 1 UNION SELECT * FROM x) SELECT * FROM x",
	"SELECT (WITH x AS (SELECT 1) SELECT * FROM x) FROM app.x",
	"BEGIN ATOMIC DELETE FROM app.x; RETURN app.x(); END",
	"SELECT FROM x WHERE (",
}

func TestRewriteFindsOnlyObjects(t *testing.T) {
	for _, want := range rewritten {
		for _, old := range []string{"", `"Old".`} {
			if got := Rewrite(strings.ReplaceAll(want, "app.", old), intoApp); got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		}
	}
}

func FuzzRewrite(f *testing.F) {
	for _, source := range rewritten {
		f.Add(source)
	}
	f.Fuzz(func(t *testing.T, source string) {
		if got := Rewrite(source, func(_ Kind, written string) string { return written }); got != source {
			t.Errorf("it became %q", got)
		}
		Rewrite(source, func(_ Kind, written string) string { return Join("app", Bare(written)) })
		List(source)
		Parse(source)
		if space, name := Split(Join(source, source)); space != source || name != source {
			t.Errorf("it is split into %q and %q", space, name)
		}
	})
}
