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

// trickyTexts look like other types, formulas, or parts of a file's syntax.
var trickyTexts = []string{"", " ", "007", "1.234", "1,5", "1e5", "true", "NA", "NULL", "=1+1", "@a", "-", "'", `"`,
	"a,b;c", "two\nlines", " padded ", `\x00`, `\.`, "2026-01-02", "01/02/2026", "Total", "_x0041_", "<&>", "日本 🙂"}

// typeSamples has, by dialect and type, values that SQL converts to that type.
var typeSamples = map[string][]struct {
	name   string
	values []string
}{
	"sqlite": {
		{"INTEGER", []string{"0", "-1", "46095", "9223372036854775807"}},
		{"REAL", []string{"1", "1.234", "-0.1", "1e300", "2.5e-7", "0.30000000000000004", "1234567890123456"}},
		{"TEXT", trickyTexts},
		{"BLOB", []string{"", "a", "é"}},
	},
	"postgresql": {
		{"smallint", []string{"0", "-32768"}},
		{"bigint", []string{"46095", "-9223372036854775807"}},
		{"numeric(30,3)", []string{"1.234", "0", "123456789012345678901.5"}},
		{"double precision", []string{"1", "1.234", "1e300", "Infinity"}},
		{"real", []string{"0.1", "-3"}},
		{"boolean", []string{"t", "f"}},
		{"text", trickyTexts},
		{"bytea", []string{"", `\x00ff`}},
		{"date", []string{"2026-01-02", "1899-12-31", "infinity"}},
		{"time", []string{"00:00:00", "23:59:59.5"}},
		{"timestamp", []string{"2026-01-02 00:00:00", "2026-03-29 02:30:01.000001"}},
		{"timestamptz", []string{"2026-01-02 03:04:05+02", "1850-01-01 00:00:00.25+00"}},
		{"interval", []string{"1 year 2 days", "-01:00:00"}},
		{"uuid", []string{"00000000-0000-4000-8000-000000000001"}},
		{"jsonb", []string{`{"a": [1.50]}`, `"x"`, "1", "null", "true"}},
		{"integer[]", []string{"{}", "{1,NULL}"}},
		{"inet", []string{"10.100.200.250"}},
	},
}

// tableOfAllTypes returns the definition of a table with a column of each type, and its rows as a VALUES list.
func tableOfAllTypes(random *rand.Rand, dialect string, count int) (columns, values string) {
	columns = "id integer PRIMARY KEY"
	for i, kind := range typeSamples[dialect] {
		columns += fmt.Sprintf(", c%d %s", i, kind.name)
	}

	var rows []string
	for id := range count {
		row := fmt.Sprint(id)
		for _, kind := range typeSamples[dialect] {
			value := "'" + strings.ReplaceAll(kind.values[random.IntN(len(kind.values))], "'", "''") + "'"
			if random.IntN(5) == 0 {
				value = "NULL"
			}
			row += ", CAST(" + value + " AS " + kind.name + ")"
		}
		rows = append(rows, "("+row+")")
	}
	return columns, strings.Join(rows, ", ")
}

// roundTrip exports a table to a file, and imports that into a table of the same types.
func roundTrip(n *harness.Node, database, columns, name string) {
	file := filepath.Join(n.T.TempDir(), name)
	n.Command("", "database", "export", database, file, "--table", "before")
	n.Command("DROP TABLE IF EXISTS later; CREATE TABLE later ("+columns+")", "sql", "-d", database)
	n.Command("", "database", "import", database, file, "--table", "later")

	want := n.Command("SELECT * FROM before EXCEPT SELECT * FROM later ORDER BY 1", "sql", "-d", database)
	got := n.Command("SELECT * FROM later EXCEPT SELECT * FROM before ORDER BY 1", "sql", "-d", database)
	if string(got) != string(want) {
		n.T.Errorf("%s through %s has the rows\n%s\nwant\n%s", database, name, got, want)
	}
}

// fillAtRandom creates the table "before" anew in the database that is named after its dialect.
func fillAtRandom(n *harness.Node, random *rand.Rand, dialect string, rows int) (columns string) {
	columns, values := tableOfAllTypes(random, dialect, rows)
	n.Command("DROP TABLE IF EXISTS before; CREATE TABLE before ("+columns+"); INSERT INTO before VALUES "+values,
		"sql", "-d", dialect)
	return columns
}

func TestFilesKeepValuesAtRandom(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	random := seeds.Rand(0)

	for _, dialect := range []string{"sqlite", "postgresql"} {
		n.Command("", "database", "add", dialect, "--dialect", dialect)

		for _, rows := range []int{1, 2, 5, 100} { // few rows leave the most doubt
			columns := fillAtRandom(n, random, dialect, rows)
			roundTrip(n, dialect, columns, "t.lossless.csv")
		}
	}
}

func TestSequenceContinuesAfterImportedKeys(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	n.Command("", "database", "add", "shop", "--dialect", "postgresql")
	n.Command("CREATE TABLE before AS SELECT 41 AS id, pi() AS x", "sql", "-d", "shop")
	roundTrip(n, "shop", "id serial PRIMARY KEY, x float8", "t.xlsx")

	got := n.Command("INSERT INTO later DEFAULT VALUES RETURNING id", "sql", "-d", "shop")
	if !strings.Contains(string(got), `{"id":42}`) {
		t.Errorf("the next row has %q, want the id 42", got)
	}
}
