package sql

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

// textExpressions compute a text from the column a with functions that SQLite lacks.
var textExpressions = []string{
	"md5(a)", "split_part(a, '@', 2)", "initcap(a)", "reverse(a)", "left(a, 0)", "btrim(a, 'x')",
	"regexp_replace(a, '[aeiou]', '', 'g')", "lpad(a, 12, '.')", "translate(a, 'ab', 'ba')",
	"strpos(a, '@')::text", "(a ~ '^b')::text", "(a ILIKE 'É%')::text", "md5(initcap(a))",
}

// placesOfExpressions put an expression (%[2]s) into the schema of a table (%[1]s), which has an
// id, the columns a and b, and no rows yet.
var placesOfExpressions = []string{
	"CREATE INDEX %[1]s_i ON %[1]s ((%[2]s))",
	"CREATE UNIQUE INDEX %[1]s_u ON %[1]s (id, (%[2]s))",
	"CREATE INDEX %[1]s_p ON %[1]s (id) WHERE %[2]s <> 'x'",
	"ALTER TABLE %[1]s ADD CONSTRAINT %[1]s_c CHECK (%[2]s IS NOT NULL)",
	"ALTER TABLE %[1]s ADD COLUMN stored text GENERATED ALWAYS AS (%[2]s) STORED",
	"CREATE VIEW %[1]s_v AS SELECT %[2]s AS x FROM %[1]s",
	"ALTER TABLE %[1]s ADD COLUMN preset text DEFAULT md5('x')",
	"CREATE TRIGGER %[1]s_t AFTER INSERT ON %[1]s " +
		"BEGIN UPDATE %[1]s SET b = pg_md5(NEW.a) WHERE id = NEW.id; END",
}

// awkwardSchemas each make a table or view with the name %[1]s.
var awkwardSchemas = []string{
	`CREATE TABLE %[1]s (a); INSERT INTO %[1]s VALUES ('a' || char(0) || 'b'), (''), (x''),
		(CAST(x'ff41' AS TEXT)), (9e999), (4.9e-324), ('a' || char(13, 10) || 'b')`,
	"CREATE VIEW %[1]s AS SELECT 1 AS a -- a comment at the end\n",
	`CREATE TABLE %[1]s (a COLLATE NOCASE UNIQUE, b COLLATE RTRIM);
		INSERT INTO %[1]s VALUES ('A', 'b ')`,
	`CREATE VIRTUAL TABLE %[1]s_f USING fts5(a); INSERT INTO %[1]s_f VALUES ('x y');
		CREATE VIRTUAL TABLE %[1]s USING fts5vocab(%[1]s_f, 'row')`,
	`CREATE VIRTUAL TABLE %[1]s_f USING fts5(a); INSERT INTO %[1]s_f VALUES ('x'), ('y'), ('z');
		INSERT INTO %[1]s_f (%[1]s_f, rank) VALUES ('rank', 'bm25(10.0)');
		CREATE VIEW %[1]s AS SELECT k, v FROM %[1]s_f_config`,
	"CREATE VIRTUAL TABLE %[1]s USING rtree(id, a, b); INSERT INTO %[1]s VALUES (4, 1.1, 2.2)",
	`CREATE TABLE %[1]s_gone (id INTEGER PRIMARY KEY AUTOINCREMENT); DROP TABLE %[1]s_gone;
		CREATE TABLE %[1]s (a)`,
	`CREATE TABLE %[1]s_p (a); CREATE UNIQUE INDEX %[1]s_u ON %[1]s_p (a);
		CREATE TABLE %[1]s (a REFERENCES %[1]s_p (a));
		INSERT INTO %[1]s_p VALUES (1); INSERT INTO %[1]s VALUES (1)`,
	`CREATE TABLE %[1]s (id INTEGER PRIMARY KEY, boss REFERENCES %[1]s_o);
		CREATE TABLE %[1]s_o (id INTEGER PRIMARY KEY, team REFERENCES %[1]s);
		INSERT INTO %[1]s VALUES (1, NULL); INSERT INTO %[1]s_o VALUES (2, 1);
		UPDATE %[1]s SET boss = 2`,
	`CREATE TYPE %[1]s_e AS ENUM ('b', 'a'); CREATE SEQUENCE %[1]s_s; SELECT nextval('%[1]s_s');
		CREATE TABLE %[1]s (id serial PRIMARY KEY, e %[1]s_e, j jsonb, l text[], n numeric(6, 2));
		CREATE INDEX %[1]s_i ON %[1]s ((j ->> 'a'));
		INSERT INTO %[1]s (e, j, l, n) VALUES ('a', '{"a": 1}', '{x,y}', 1.5)`,
}

// randomTable returns the statements for a table with expressions in its schema.
func randomTable(random *rand.Rand, name string) string {
	script := []string{"CREATE TABLE " + name + " (id serial PRIMARY KEY, a text NOT NULL, b text)"}
	for _, i := range random.Perm(len(placesOfExpressions))[:1+random.IntN(4)] {
		expression := textExpressions[random.IntN(len(textExpressions))]
		script = append(script, fmt.Sprintf(placesOfExpressions[i], name, expression))
	}
	script = append(script, "INSERT INTO "+name+
		` (a) VALUES ('ann@example.org'), ('émile x'), (''), ('b,"c"'), ('007')`)
	return strings.Join(script, ";\n")
}

// TestDatabasesAreReadBack takes random databases through a backup and each format of export.
// Schema and rows come back the same.
func TestDatabasesAreReadBack(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	const runs = 5
	for run, seed := range seeds.List(runs) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			n := &harness.Node{T: t, Data: n.Data}
			random := rand.New(rand.NewPCG(seed, 0))
			tables := map[string]string{}
			for i := range 4 {
				name := fmt.Sprint("t", i)
				tables[name] = randomTable(random, name)
			}
			for i := run; i < len(awkwardSchemas); i += runs {
				name := fmt.Sprint("w", i)
				tables[name] = fmt.Sprintf(awkwardSchemas[i], name)
			}
			readsBack(n, fmt.Sprint("db", seed), tables)
		})
	}
	t.Run("empty", func(t *testing.T) { readsBack((&harness.Node{T: t, Data: n.Data}), "empty", nil) })
}

// readsBack makes a database by the scripts of its tables, and compares it with its copies.
func readsBack(n *harness.Node, name string, tables map[string]string) {
	t, files := n.T, n.T.TempDir()
	sql := func(database, script string) string {
		t.Helper()
		out, err := n.Try(script, "sql", "-d", database)
		if err != nil {
			t.Fatalf("%s: %s: %v", database, script, err)
		}
		return string(out)
	}
	query := `SELECT name, rtrim(sql, char(10)) FROM sqlite_schema
		WHERE sql IS NOT NULL AND name <> 'sqlite_sequence' ORDER BY name;`
	n.Command("", "database", "add", name, "--dialect", "auto")
	for table, script := range tables {
		sql(name, script+";")
		query += "SELECT * FROM " + table + ";"
	}
	want := sql(name, query)
	compare := func(copy string) {
		t.Helper()
		if got := sql(copy, query); got != want {
			t.Errorf("%s has\n%s\nwant\n%s", copy, got, want)
		}
	}
	n.BackUp(files)
	n.Command("", "restore", files, "--database", name, "--as", name+"_restored")
	compare(name + "_restored")
	for _, format := range []string{"sqlite", "sql"} {
		copy, file := name+"_"+format, filepath.Join(files, "export."+format)
		n.Command("", "database", "export", name, file)
		n.Command("", "database", "add", copy, "--dialect", "auto")
		n.Command("", "database", "import", copy, file)
		compare(copy)
	}
	if tables["t0"] == "" {
		return
	}
	file := filepath.Join(files, "export.csv")
	n.Command("", "database", "export", name, file, "--table", "t0")
	sql(name+"_sql", "DELETE FROM t0;")
	n.Command("", "database", "import", name+"_sql", file, "--table", "t0")
	compare(name + "_sql")
}
