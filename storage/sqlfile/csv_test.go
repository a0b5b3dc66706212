package sqlfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/format/sheet"
	"trivet/storage"
)

// tableOf says what a new table has of a file: its columns with their types, and its rows.
func tableOf(t testing.TB, text string) (string, error) {
	t.Helper()
	c, err := sqlite.OpenConn(":memory:", sqlite.OpenReadWrite)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	file := File{Path: filepath.Join(t.TempDir(), "t.csv"), Format: "csv", Table: "t"}
	in, err := openText(t, file, text)
	if err != nil {
		return "", err
	}

	table := in.schema.tables[0]
	err = sqlitex.ExecuteTransient(c, table.create, nil)
	if err == nil {
		err = in.eachRow(table, func(values []storage.SQLValue, _ int) error {
			return sqlitex.Execute(c, in.insertOf(table, 1), &sqlitex.ExecOptions{Args: values})
		})
	}
	if err != nil {
		return "", err
	}

	var lines []string
	for _, query := range []string{"SELECT group_concat(name || ' ' || type, '|') FROM pragma_table_info('t')", "SELECT * FROM t"} {
		if err := localAsker(c)(query, func(row []string) { lines = append(lines, strings.Join(row, "|")) }); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
	}
	return strings.Join(lines, "\n"), nil
}

// openText saves a text as a file, and opens that for a new table.
func openText(t testing.TB, file File, text string) (_ *Import, err error) {
	if err := os.WriteFile(file.Path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if file.Layout, err = sheet.Inspect(strings.NewReader(text), sheet.Options{}); err != nil {
		return nil, err
	}
	return Open(t.Context(), file)
}

// utf16le is text as Windows saves it as Unicode.
func utf16le(text string) string {
	out := []byte{0xff, 0xfe}
	for _, c := range text {
		out = append(out, byte(c), byte(c>>8))
	}
	return string(out)
}

func TestCSVOfSpreadsheets(t *testing.T) {
	const want = "id INTEGER|name TEXT|price REAL\n1|Jörg|12.5\n2|a, b|0.75"
	for name, text := range map[string]string{
		"RFC 4180":                 "id,name,price\r\n1,Jörg,12.50\r\n2,\"a, b\",0.75\r\n",
		"byte-order mark":          "\ufeffid,name,price\n1,Jörg,12.50\n2,\"a, b\",0.75\n",
		"UTF-16":                   utf16le("id,name,price\n1,Jörg,12.50\n2,\"a, b\",0.75\n"),
		"semicolons":               "id;name;price\n1;Jörg;12,50\n2;a, b;0,75\n",
		"tabs":                     "id\tname\tprice\n1\tJörg\t12.50\n2\ta, b\t0.75\n",
		"sep=":                     "sep=|\nid|name|price\n1|Jörg|12.50\n2|a, b|0.75\n",
		"carriage returns":         "id,name,price\r1,Jörg,12.50\r2,\"a, b\",0.75\r",
		"spaces behind commas":     "id, name, price\n1, Jörg, 12.50\n2, \"a, b\", 0.75\n",
		"a column that is nothing": "id,name,,price,\n1,Jörg,,12.50,\n2,\"a, b\",,0.75,\n",
		"lines of spaces":          "id,name,price\n   \n1,Jörg,12.50\n\n2,\"a, b\",0.75\n  ",
	} {
		if got, err := tableOf(t, text); err != nil || got != want {
			t.Errorf("%s: %v\n%s", name, err, got)
		}
	}
}

func TestTypesOfCSV(t *testing.T) {
	for _, c := range []struct{ fields, want string }{
		{"1 -2 0", "INTEGER 1 -2 0"},
		{"1 2.5 3.0", "REAL 1.0 2.5 3.0"},
		{"12.50 1000.00", "REAL 12.5 1000.0"},
		{"007 8", "TEXT 007 8"},
		{"1e5 2", "TEXT 1e5 2"},
		{"1.2.3 1", "TEXT 1.2.3 1"},
		{"12345678901234567890 1", "TEXT 12345678901234567890 1"},
		{"0.12345678901234567 1", "REAL 0.12345678901234566 1.0"},
		{"1,5 2", "REAL 1.5 2.0"},
		{"-0 1", "TEXT -0 1"},
	} {
		got, err := tableOf(t, "a|b\nx|"+strings.ReplaceAll(c.fields, " ", "\nx|")+"\n")
		if got = strings.ReplaceAll(strings.TrimPrefix(got, "a TEXT|b "), "\nx|", " "); err != nil || got != c.want {
			t.Errorf("%s: %s, want %s (%v)", c.fields, got, c.want, err)
		}
	}
	// With semicolons the comma may be a decimal one.
	for fields, want := range map[string]string{
		"1,5 2": "REAL 1.5 2.0", "1.234,50 2": "REAL 1234.5 2.0",
	} {
		got, err := tableOf(t, "a;b\nx;"+strings.ReplaceAll(fields, " ", "\nx;")+"\n")
		if got = strings.ReplaceAll(strings.TrimPrefix(got, "a TEXT|b "), "\nx|", " "); err != nil || got != want {
			t.Errorf("semicolons, %s: %s, want %s (%v)", fields, got, want, err)
		}
	}
}

func TestCSVRefused(t *testing.T) {
	for text, want := range map[string]string{
		"":                              "the file is empty",
		"PK\x03\x04\x00":                "not a text file",
		",\n,\n":                        "no header row",
		"a,b\n1,2\n\n1,2,3\n":           "line 4 has 3, the header in line 1 has 2",
		"a,b\n1,\"2\n":                  "quote",
		"a;b\nx;1.9\ny;1.10":            "several ways",
		"a;b\nx;1,234\ny;2,500":         "several ways",
		"a;b\nx;1,5\ny;2.5":             "not written like the others",
		"sep=\"\na\"b\n":                "delimiter",
		"\ufeff":                        "the file is empty",
		utf16le("a,b\n")[:5] + "\x00\n": "",
	} {
		if _, err := tableOf(t, text); want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// FuzzCSV: whatever is called CSV makes a table or an error.
func FuzzCSV(f *testing.F) {
	for _, text := range []string{"a,b\n1,2\n", "sep=;\na;b\n1,5;2\n", "a\t b\n\"x\"\t y\n", utf16le("a,b\n1,2"), "a\rb\r"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) { _, _ = tableOf(t, text) })
}

// These rows take 31,000 bytes in the pages of a database.
func TestSizeIsCheckedFirst(t *testing.T) {
	file := File{Path: filepath.Join(t.TempDir(), "t.csv"), Format: "csv", Table: "t"}
	text := "a,b,c\n" + strings.Repeat("1000000000,0.5,ten bytes.\n", 1000)
	in, err := openText(t, file, text)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if fits, not := in.CheckSize(31_000), in.CheckSize(28_000); fits != nil ||
		SQLState(not) != "54000" {
		t.Errorf("within the limit: %v; above it: %v", fits, not)
	}
	in.schema.tables[0].rows = storage.DefaultSQLLimits().RowsChanged + 1
	if SQLState(in.CheckSize(0)) != "54000" {
		t.Error("too many rows pass")
	}
}
