package sql

import (
	"fmt"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// The comparison must see the file's values as the table stores them.
func TestRepeatedRowsOfEveryType(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	file := u.write("all.csv", "n,rounded,exact,small,at,day,ok,doc,padded,note,filled\n"+
		"1,1.256,1.50,0.1,2026-03-01T09:30:00+01:00,24.12.2026,yes,\"{\"\"b\"\": 1,  \"\"a\"\":2}\",a,tab\there \\N,\n"+
		"2,7,100,2.5,2026-03-02 10:00,31.12.2026,no,[],bc,,x\n")

	for _, db := range allDialects {
		for table, key := range map[string]string{"keyed": "PRIMARY KEY", "keyless": ""} {
			u.csv(db, "CREATE TABLE "+table+" (n integer "+key+", rounded numeric(6,2), exact numeric, small real, at timestamptz, day date, "+
				"ok boolean, doc jsonb, padded char(3), note text, filled text NOT NULL)")
			flags := []string{"--zone", "Europe/Berlin", "--column", "rounded=decimal-point", "--existing", "skip"}
			u.Has(u.command(db, file, table, flags...), "2 imported, 0 already here")
			u.Has(u.command(db, file, table, flags...), "0 imported, 2 already here")
		}
		u.Has(u.command(db, file, "keyed", "--zone", "Europe/Berlin", "--column", "rounded=decimal-point"), "0 imported, 2 already here")
		u.Has(u.csv(db, "SELECT note FROM keyed WHERE n = 1"), "tab\there \\N")
	}
}

func TestRowsThatTheTableHas(t *testing.T) {
	t.Parallel()
	u := newUploader(t)
	const header, before = "id,item\n", "1 pen, 2 ink, 2 ink"

	for _, db := range []string{"postgresql", "sqlite"} {
		serial := map[bool]string{true: "int GENERATED ALWAYS AS IDENTITY", false: "INTEGER"}[db == "postgresql"]
		for i, c := range []struct{ columns, has, file, flags, says, want string }{
			{"id int, item text", before, "1,pen\n3,cup\n", "", "1 of the file's rows already (line 2)", before},
			{"id int, item text", before, "1,pen\n3,cup\n", "--parts", "--existing skip", before},
			{"id int, item text", before, "1,pen\n3,cup\n", "--dry-run", "--existing skip", before},
			{"id int, item text", before, "1,pen\n3,cup\n", "--existing add", `"imported":2`, "1 pen, " + before + ", 3 cup"},
			{"id int, item text", before, "1,pen\n1,pen\n2,ink\n2,ink\n", "--existing skip", `"imported":1,"already":3`, "1 pen, " + before},
			{"id int, item text", before, "1,cup\n", "--existing replace", "no key", before},
			{"id int, item text", before, "1,ink\n2,pen\n", "", `"imported":2`, "1 ink, " + before + ", 2 pen"},

			{"id int PRIMARY KEY, item text", "1 pen", "1,pen\n3,cup\n", "", `"imported":1,"already":1`, "1 pen, 3 cup"},
			{"id int PRIMARY KEY, item text", "1 pen", "3,cup\n1,ink\n", "", "same id (line 3)", "1 pen"},
			{"id int PRIMARY KEY, item text", "1 pen", "3,cup\n1,ink\n", "--skip-invalid", "--existing replace", "1 pen"},
			{"id int PRIMARY KEY, item text", "1 pen", "3,cup\n1,ink\n", "--existing skip --parts", `"imported":1,"already":1`, "1 pen, 3 cup"},
			{"id int PRIMARY KEY, item text", "1 pen", "3,cup\n1,ink\n", "--existing replace", `"replaced":1`, "1 ink, 3 cup"},
			{"id int PRIMARY KEY, item text", "1 pen", "1,cup\n1,ink\n", "--existing replace", "lines 2 and 3 have the same key", "1 pen"},
			{"id int PRIMARY KEY, item text", "1 pen", "3,cup\n1,ink\n", "--existing add", "line 3", "1 pen"},
			{"id int, item text UNIQUE", "1 pen", "2,pen\n", "--existing replace", `"replaced":1`, "2 pen"},
			{"id int, item text, UNIQUE (item, id)", "1 pen", "1,pen\n2,pen\n", "", `"imported":1,"already":1`, "1 pen, 2 pen"},
			{"id int UNIQUE, item text", "1 pen", "2,cup\n,pen\n", "", "rows already (line 3)", "1 pen"},
			{"n " + serial + " PRIMARY KEY, id int, item text", "1 pen", "1,pen\n", "", "rows already (line 2)", "1 pen"},
			{"id " + serial + " PRIMARY KEY, item text", "", "5,pen\n", "", `"imported":1`, "5 pen"},
		} {
			table := fmt.Sprint("t", i)
			create := "CREATE TABLE " + table + " (" + c.columns + ")"
			if c.has != "" {
				create += "; INSERT INTO " + table + " (id, item) VALUES (" + strings.NewReplacer(", ", "'), (", " ", ", '").Replace(c.has) + "')"
			}
			u.csv(db, create)

			args := []string{"database", "import", db, u.write("t.csv", header+c.file), "--table", table}
			said := u.Outcome(append(args, strings.Fields(c.flags)...)...)
			got := strings.Fields(u.csv(db, "SELECT id, item FROM "+table+" ORDER BY id, item"))[1:]
			stored := strings.NewReplacer(",", " ", ";", ", ").Replace(strings.Join(got, ";"))

			failed := strings.Contains(said, "exit status")
			if !strings.Contains(said, c.says) || stored != c.want || failed != (c.want == c.has) && c.flags != "--dry-run" {
				t.Errorf("%s, %+v: the table has %s after:\n%s", db, c, stored, said)
			}
		}
	}
}

// A widened column has other values than the narrow one would make of them.
func TestRowsAreComparedAfterWidening(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	file := u.write("wide.csv", "id,day,zip\n1,2026-01-01 10:00,1040\n2,2026-01-01,01040\n3,2026-01-01,1040\n")
	flags := []string{"--widen", "day=timestamp", "--widen", "zip=text", "--existing", "replace"}

	for _, db := range []string{"postgresql", "sqlite"} {
		u.csv(db, "CREATE TABLE wide (id int PRIMARY KEY, day date, zip int); "+
			"INSERT INTO wide VALUES (1, '2026-01-01', 1040), (2, '2026-01-01', 1040), (3, '2026-01-01', 1040)")
		u.Has(u.command(db, file, "wide", append(flags, "--dry-run")...), "all rows were tried")
		u.Has(u.command(db, file, "wide", flags...), "2 imported, 1 already here")
		u.Has(u.csv(db, "SELECT day, zip FROM wide"), "10:00", "01040")
	}
}

func TestRepeatedRowsOfPartitionsAndReals(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	file := u.write("long.csv", "id,amount\n1,100000000000000001\n2,1.5\n")
	u.csv("postgresql", "CREATE TABLE whole (id int, amount numeric) PARTITION BY RANGE (id); "+
		"CREATE TABLE low PARTITION OF whole FOR VALUES FROM (0) TO (10) PARTITION BY RANGE (id); CREATE TABLE t PARTITION OF low DEFAULT")
	u.csv("sqlite", "CREATE TABLE t (id int, amount REAL)")

	for _, db := range []string{"postgresql", "sqlite"} {
		u.Has(u.command(db, file, "t"), "2 imported")
		u.Has(u.command(db, file, "t", "--existing", "skip"), "0 imported, 2 already here")
	}
}

func TestConsoleAsksAboutRowsThatTheTableHas(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	first, second := u.write("paid.csv", firstPayments), u.write("paid.csv", overlapping)
	const asks, count = `name="existing-rows" value="skip"`, "SELECT 'rows: ' || count(*) FROM paid"

	for _, db := range allDialects {
		u.importInConsole(db, first)
		u.Has(u.preview(db, second), asks, "lines: 2", `name="existing-rows" value="add"`)
		u.Has(u.preview(db, second, "into", "paid", "existing", "replace"), "!"+asks)
		u.Has(u.importInConsole(db, second, "existing", "add"), asks)
		u.Has(u.upload("/sql/"+db+"/files", second), "rows already")
		u.Has(u.csv(db, count), "rows: 2")

		u.Has(u.importInConsole(db, second, "existing", "add", "existing-rows", "skip"), "1 imported, 1 already here")
		u.importInConsole(db, second, "existing", "add", "existing-rows", "add")
		u.Has(u.csv(db, count), "rows: 5")
	}
}

// A file of many parts and lookups meets a table that has its first half.
func TestLargeFileMeetsItsRows(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	half := harness.RepeatedFile(t, "half.csv", "id,item\n", "%[1]d,item %[1]d\n", 12_000)
	whole := harness.RepeatedFile(t, "whole.csv", "id,item\n", "%[1]d,item %[1]d\n", 24_000)

	for table, key := range map[string]string{"keyed": "PRIMARY KEY", "keyless": ""} {
		u.csv("postgresql", "CREATE TABLE "+table+" (id int "+key+", item text)")
		u.command("postgresql", half, table)
		u.Has(u.command("postgresql", whole, table, "--existing", "skip", "--parts"), "12000 imported, 12000 already here")
		u.Has(u.csv("postgresql", "SELECT count(*), count(DISTINCT id) FROM "+table), "24000,24000")
	}
}
