package compat

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// viewCase generates three tables, views of them and migrations. The names come from so few that they clash.
// PostgreSQL decides which statements are valid.
type viewCase struct {
	random *rand.Rand
	prefix string // of its objects
	tables [3]caseTable
	views  []string

	readsAllColumns bool
	renames         int
}

type caseTable struct {
	name    string
	columns []string // the integers that a view may name
}

// columnPool includes the aliases of the tables, x, y and z, and that of a result, r.
var columnPool = strings.Fields("a b c d e f g h r x y z")

var caseZones = []string{"UTC", "Europe/Berlin", "America/New_York", "Asia/Kathmandu", "Pacific/Auckland"}

func pick[T any](random *rand.Rand, list []T) T { return list[random.IntN(len(list))] }

// newViewCase returns a case and the statements that create its tables. No view names their spare columns.
func newViewCase(random *rand.Rand, number int) (c *viewCase, statements []string) {
	c = &viewCase{random: random, prefix: fmt.Sprintf("c%d_", number)}
	for i := range c.tables {
		t := &c.tables[i]
		t.name, t.columns = fmt.Sprint(c.prefix, "t", i), []string{"k"}
		for _, at := range random.Perm(8)[:2] {
			t.columns = append(t.columns, columnPool[at])
		}

		var rows []string
		for k := range 4 {
			at := fmt.Sprintf("('2025-12-31 00:30+00'::timestamptz + interval '%d hours')", 10+random.IntN(28))
			rows = append(rows, fmt.Sprintf("(%d, %d, %d, %d, %s, %[5]s AT TIME ZONE 'UTC')",
				k+i, random.IntN(3), random.IntN(3), 10+k, at))
		}

		statements = append(statements, fmt.Sprintf(`CREATE TABLE %s (k %s, %s int, %s int, spare%d int, at%[5]d timestamptz, day%[5]d timestamp);
			INSERT INTO %[1]s VALUES %[6]s`, t.name, pick(random, []string{"int PRIMARY KEY", "bigint"}), t.columns[1], t.columns[2], i,
			strings.Join(rows, ", ")))
	}

	return c, append(statements, c.function("numeric", "$1 + 100"))
}

func (c *viewCase) function(parameter, result string) string {
	return fmt.Sprintf("CREATE OR REPLACE FUNCTION %sf(%s) RETURNS numeric LANGUAGE sql STABLE AS 'SELECT (%s)::numeric'", c.prefix, parameter, result)
}

// viewForms are queries over the tables {0}, {1} and {2}. {c01} is a column of the first or the second,
// {time} a time without a zone, {join} a kind of join, and {f} the case's function.
var viewForms = []string{
	"SELECT k, (SELECT sum({c01} * 10 + {c0}) FROM {1} WHERE {1}.k <= {0}.k) AS n FROM {0}",
	"SELECT {c0} AS n FROM {0} x WHERE NOT EXISTS (SELECT 1 FROM {1} y WHERE {c1} = {c0} + 1)",
	"SELECT (SELECT max({c012}) FROM {1} y WHERE {c01} IN (SELECT {c012} FROM {2} z)) AS n FROM {0} x",
	"SELECT (SELECT sum({c01}) FROM {1} y WHERE y.k > 0) AS n, (SELECT sum({c02}) FROM {2} y WHERE y.k > 0) AS m FROM {0} x",
	"SELECT {c01} AS n, {c01} FROM {0} x {join} JOIN {1} y ON {c0} <= {c1} WHERE {c01} IS NOT NULL",
	"SELECT k, {c01} AS n FROM {0} NATURAL {join} JOIN {1}",
	"SELECT * FROM (SELECT k, {c0} FROM {0}) x NATURAL {join} JOIN {1} y",
	"SELECT k::text, {c012} AS n FROM {0} x {join} JOIN {1} y USING (k) {join} JOIN {2} z USING (k)",
	"SELECT k, sum({c01}) AS n FROM {0} x {join} JOIN {1} y USING (k) CROSS JOIN (SELECT {c2} AS w FROM {2}) z GROUP BY k",
	"SELECT {c0} % 2 AS r, count(*) AS n FROM {0} GROUP BY r",
	"SELECT {c0} % 2 AS r, sum({c1}) AS n FROM {0} x, {1} y GROUP BY ROLLUP (r)",
	"SELECT {same0} + 1 AS n, count(*) FROM {0} x, {1} y GROUP BY {same0} + 1 ORDER BY {same0} + 1 LIMIT 2",
	"SELECT {c0} AS r FROM {0} ORDER BY {c0} DESC, k LIMIT 2",
	"SELECT DISTINCT ON ({same0}) {c1} AS n FROM {0} x, {1} y ORDER BY {same0}, y.k, x.k",
	"SELECT rank() OVER (PARTITION BY {c0} ORDER BY {c1}) AS n, sum({c01}) OVER w FROM {0} x, {1} y WINDOW w AS (ORDER BY {c01})",
	"SELECT z.n FROM {0} x, LATERAL (SELECT {c01} + {c0} AS n FROM {1} y WHERE y.k > x.k) z",
	"WITH w AS (SELECT {c0} AS n FROM {0}) SELECT n + {c1} AS n FROM w, {1} UNION ALL SELECT {c12} FROM {1} y, {2} z",
	"SELECT y + {c0} AS n FROM {0} x, generate_series(1, {c0}) y",
	"SELECT y::text AS n FROM {0} x, jsonb_array_elements(jsonb_build_array({c0})) y",
	"SELECT unnest(ARRAY[{c0}, 7]) AS r, count(*) FROM {0} GROUP BY r",
	"SELECT {f}({c0}) AS n, {f}('2') AS m FROM {0}",
	"SELECT count(*) AS n FROM {0} WHERE at0 >= {time} OR day0 >= {time}",
	"SELECT k FROM {0} WHERE at0 BETWEEN {time} AND {time} OR at0 > '2026-01-01 06:00+02'",
	"SELECT k, at0 < TIMESTAMPTZ {time} AS n, at0 > ALL ('{2025-12-31 22:00}') AS m FROM {0}",
	// These read all columns of a table.
	"SELECT * FROM {0} x WHERE EXISTS (SELECT * FROM {1} y WHERE {c1} = {c0})",
	"SELECT to_jsonb(x) - 'at0' AS n FROM {0} x, {1} z WHERE z.k = 1",
	"SELECT length(ROW(x.*)::text) AS n FROM {0} x",
	"SELECT {c01} AS n, j.k FROM ({0} x JOIN {1} y USING (k)) j",
	"SELECT r + x AS n, {c1} FROM {0} w (r, x), {1} y",
}

// laterForms have a meaning that earlier releases did not store.
var laterForms = []string{
	"SELECT (SELECT sum({c0} + {c1}) FROM {1} x) AS n FROM {0} x",
	"SELECT {c0} + w AS n FROM {0} x, (SELECT 5 AS w) x_1 WHERE EXISTS (SELECT 1 FROM {2} x WHERE {c2} < {c0})",
}

var placeholder = regexp.MustCompile(`\{(\d|c\d+|same0|time|join|f)\}`)

// view returns a statement that defines a view of one of the forms, in some time zone, and reads it.
func (c *viewCase) view(kind, name string, forms []string) string {
	form := pick(c.random, forms)
	c.readsAllColumns = c.readsAllColumns || slices.Index(viewForms, form) >= len(viewForms)-5 || strings.Contains(form, "SELECT *")

	same := pick(c.random, c.tables[0].columns)
	query := placeholder.ReplaceAllStringFunc(form, func(p string) string {
		switch p = strings.Trim(p, "{}"); {
		case p == "time":
			return pick(c.random, []string{"'2026-01-01'", "'2026-01-01 01:00'", "'2025-12-31 18:00'", "'2026-01-01 08:00'"})
		case p == "join":
			return pick(c.random, []string{"", "LEFT", "RIGHT", "FULL"})
		case p == "f":
			return c.prefix + "f"
		case p == "same0":
			return same
		case p[0] == 'c':
			return pick(c.random, c.tables[pick(c.random, []byte(p[1:]))-'0'].columns)
		}
		return c.tables[p[0]-'0'].name
	})

	return fmt.Sprintf("SET TimeZone = '%s'; CREATE %s %s AS %s; TABLE %[3]s", pick(c.random, caseZones), kind, name, query)
}

// migration returns a statement, and a function that records its success. An earlier release gets none that makes
// it translate a view again, because that loses the view's meaning.
func (c *viewCase) migration(isEarlier bool) (sql string, done func()) {
	i := c.random.IntN(len(c.tables))
	t := &c.tables[i]
	name := pick(c.random, append(c.tables[c.random.IntN(2)].columns[1:3:3], pick(c.random, columnPool)))
	alter := "SET TimeZone = '" + pick(c.random, caseZones) + "'; ALTER TABLE " + t.name
	added := func() { t.columns = append(t.columns, name) }

	kinds := 12
	if isEarlier {
		kinds = 7
	}

	switch kind := c.random.IntN(kinds); {
	case kind == 0:
		return c.function(pick(c.random, []string{"int", "bigint", "text"}), "-1"), func() {}
	case kind == 1 && !(isEarlier && c.readsAllColumns):
		return fmt.Sprintf("%s RENAME spare%d TO %s", alter, i, name), added
	case kind < 7:
		return fmt.Sprintf("%s ADD %s int DEFAULT %d", alter, name, 20+i), added
	case kind == 7:
		return fmt.Sprintf("%s DROP spare%d", alter, i), func() {}
	case kind == 8:
		c.renames++
		to := fmt.Sprint(c.prefix, "renamed", c.renames)
		return alter + " RENAME TO " + to, func() { t.name = to }
	case kind == 9:
		return c.function("numeric", "$1 + 200"), func() {}
	}

	old := c.random.IntN(len(t.columns))
	return fmt.Sprintf("%s RENAME %s TO %s", alter, t.columns[old], name), func() { t.columns[old] = name }
}
