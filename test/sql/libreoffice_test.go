package sql

import (
	"encoding/csv"
	"fmt"
	"html"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/xuri/excelize/v2"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/workbooks"
)

// calc is held while LibreOffice runs: of two that start at once, one may crash.
var calc sync.Mutex

// seenInCalc has LibreOffice save workbooks as it shows them. It returns the CSV file of each.
func seenInCalc(t *testing.T, paths ...string) (saved []string) {
	calc.Lock()
	defer calc.Unlock()

	dir := t.TempDir()
	out, err := need.Command(t, "soffice", append([]string{"-env:UserInstallation=file://" + dir, "--headless",
		"--convert-to", "csv:Text - txt - csv (StarCalc):44,34,76", "--outdir", dir}, paths...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("soffice: %v: %s", err, out)
	}

	for _, path := range paths {
		saved = append(saved, filepath.Join(dir, strings.TrimSuffix(filepath.Base(path), "xlsx")+"csv"))
	}
	return saved
}

func (u uploader) parse(text string) [][]string {
	rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	u.Must(err)
	return rows
}

func (u uploader) rowsIn(path string) [][]string {
	text, err := os.ReadFile(path)
	u.Must(err)
	return u.parse(string(text))
}

var sheetSamples = []struct {
	name         string
	rows         workbooks.Sheet
	sum          string // SQL that must work on the table
	stored, note string // a line of what --as-shown=false gives in SQLite, if it asks nothing, and a part of what it says
}{
	{"codes", workbooks.Sheet{{"zip", "phone", "sku"},
		{shown(21341234, `00000\-0000`), shown(199001234, `0#" "##" "##" "##" "##`), shown(42, `"INV-"0000`)},
		{shown(2134, "00000"), shown(2125551234, `[<=9999999]###\-####;\(###\)\ ###\-####`), shown(123456, `"INV-"0000`)}},
		"max(sku)", "21341234,199001234,42", "INV-0042"},
	{"rates", workbooks.Sheet{{"item", "vat"}, {"Stool", shown(0.19, "0%")}, {"Book", shown(0.07, "0%")}},
		"sum(vat)", "Stool,0.19", "19%"},
	{"regions", workbooks.Sheet{{"region", "sales"}, {workbooks.Merged{Value: "North", To: "A3"}, 100}, {nil, 200}, {"South", 50}},
		"sum(sales)", ",200", "A2:A3"},
	{"years", workbooks.Sheet{{"Revenue"}, {"Country", 2024, 2025}, {"DE", 1, 2}, {"FR", 4, 5}},
		`sum("2025")`, "DE,1,2", ""},
	{"hours", workbooks.Sheet{{"day", "start", "worked"},
		{shown(46083, "yyyy-mm-dd"), shown(0.375, "hh:mm:ss"), shown(0.25, "[hh]:mm:ss")},
		{shown(46084, "yyyy-mm-dd"), shown(0.5625, "hh:mm:ss"), shown(1.125, "[hh]:mm:ss")}},
		"sum(worked), max(day + start)", "", ""},
	{"margins", workbooks.Sheet{{"item", "margin"}, {"a", 0.5}, {"b", "#DIV/0!"}, {"c", 10}},
		"sum(margin)", "b,\n", ""},
}

// tableOf returns what a table should have of the text that LibreOffice shows. Its CSV has a title as a row,
// and the value of merged cells only once. Numbers lose their unit, and errors are NULL.
func tableOf(seen [][]string) [][]string {
	if seen[0][1] == "" {
		seen = seen[1:]
	}

	for n, row := range seen {
		if row[0] == "" {
			row[0] = seen[n-1][0]
		}
		for i, cell := range row {
			row[i] = strings.NewReplacer("%", "", "#DIV/0!", "").Replace(cell)
		}
	}
	return seen
}

func TestLibreOfficeShowsWhatIsImported(t *testing.T) {
	t.Parallel()
	u := newUploader(t)

	var files []string
	for _, sample := range sheetSamples {
		files = append(files, u.save(sample.name, sample.rows))
	}
	people := u.save("people", workbooks.Sheet{{"Name", "Email", "Phone", "Birthday", "Quota"},
		{"Ann Roy", "ann@a.example", shown(199001234, `0#" "##" "##" "##" "##`), shown(29282, "yyyy-mm-dd"), shown(5, `0" GB"`)}})
	seen := seenInCalc(t, append(files, people)...)

	for i := range sheetSamples {
		u.importsAsSeen(i, files[i], seen[i])
		if sheetSamples[i].stored != "" {
			u.importsAsStored(i, files[i])
		}
	}
	u.importsPerson(people, u.rowsIn(seen[len(files)])[1])
}

func (u uploader) contains(what, got string, wanted ...string) {
	u.T.Helper()
	for _, want := range wanted {
		if !strings.Contains(got, want) {
			u.T.Errorf("%s: got %.300q, want %q in it", what, got, want)
		}
	}
}

func (u uploader) importsAsSeen(i int, file, seen string) {
	sample, want := sheetSamples[i], tableOf(u.rowsIn(seen))
	check := func(table string) {
		if out, err := u.Try("", "sql", "-d", "postgresql", "-c", "SELECT "+sample.sum+" FROM "+table); err != nil {
			u.T.Errorf("%s: %v %s", table, err, out)
		} else if got := u.parse(u.csv("postgresql", "SELECT * FROM "+table)); !slices.EqualFunc(got, want, slices.Equal) {
			u.T.Errorf("%s has %q, want %q", table, got, want)
		}
	}

	u.importInConsole("postgresql", file)
	check(sample.name)
	u.Outcome("database", "import", "postgresql", file, "--as-shown", "--table", sample.name+"_by_command")
	check(sample.name + "_by_command")

	if sample.name != "regions" { // CSV cannot merge cells
		u.importInConsole("postgresql", seen, "table", sample.name+"_from_csv")
		check(sample.name + "_from_csv")
	}
}

func (u uploader) importsAsStored(i int, file string) {
	sample := sheetSamples[i]
	u.contains(sample.name, string(u.Plain("database", "import", "sqlite", file, "--as-shown=false", "--table", sample.name+"_by_command")), sample.note)
	u.upload("/sql/sqlite/files", file, "as-shown", "false")

	for _, table := range []string{sample.name, sample.name + "_by_command"} {
		u.contains(table, u.csv("sqlite", "SELECT * FROM "+table), "\n"+sample.stored)
	}
}

// importsPerson takes a file through every way to accounts and contacts.
func (u uploader) importsPerson(file string, seen []string) {
	quota := "quota_bytes=" + strings.Replace(seen[4], " GB", "000000000", 1)
	u.contains("the command", u.Run("account import --dry-run --as-shown "+file), seen[0], quota)
	for _, page := range []string{"/admin/accounts/import", "/admin/provisioning", "/setup/move"} {
		u.contains(page, html.UnescapeString(u.upload(page, file, "do", "import-try")), seen[0], quota)
	}

	for _, way := range []string{"command", "settings", "webmail"} {
		address := way + "@a.example"
		u.Run("account add --password-stdin " + address)
		own := uploader{u.Office.Visitor(address)}
		book := regexp.MustCompile(`/contacts/settings/\d+`).FindString(own.Get("/contacts/settings"))

		switch way {
		case "command":
			u.Outcome("addressbook", "import", address, file, "--partial")
		case "settings":
			own.upload(book+"/import", file, "partial", "1")
		default:
			own.upload("/mail/contacts", file, "partial", "1")
		}
		u.contains(way, own.Get(book+"/export"), seen[:4]...)
	}
}

func TestLibreOfficeCalculatesWithExports(t *testing.T) {
	t.Parallel()
	u := newUploader(t)
	u.csv("postgresql", `CREATE TABLE t AS SELECT n * 100.0 / 3 AS share, date '2026-02-26' + n AS day,
		timestamptz '2026-03-01 00:00+00' + n * interval '12:00:00.5' AS placed, time '08:00' + n * interval '1 hour' AS start,
		n * interval '1 day 00:30' - interval '2 days' AS worked, CASE n WHEN 1 THEN 9007199254740993 ELSE n END AS key
		FROM generate_series(1, 4) n`)

	formulas := []string{"ROUND(SUM(A2:A5),2)", "MAX(B2:B5)-DATE(2026,1,1)", "ROUND((MAX(C2:C5)-MIN(C2:C5))*86400,1)",
		"ROUND(SUM(D2:D5)*24,2)", "ROUND(SUM(E2:E5)*24,2)", `COUNT(F2:F5)&" "&F2`}
	want := []string{"333.33", "60", "129601.5", "42", "53", "0 9007199254740993"}

	dir := t.TempDir()
	files := []string{filepath.Join(dir, "command.xlsx")}
	u.Run("database export postgresql --table t " + files[0])
	for name, page := range map[string]string{"table": "/export?format=xlsx&table=t", "result": "?_format=xlsx&sql=" + url.QueryEscape("SELECT * FROM t")} {
		_, content, _ := strings.Cut(u.Get("/sql/postgresql"+page), "\n")
		files = append(files, filepath.Join(dir, name+".xlsx"))
		u.Must(os.WriteFile(files[len(files)-1], []byte(content), 0o600))
	}

	for _, file := range files {
		book, err := excelize.OpenFile(file)
		u.Must(err)
		for i, formula := range formulas {
			u.Must(book.SetCellFormula("Sheet1", fmt.Sprintf("%c6", 'A'+i), formula+`&""`)) // as text, without the column's format
		}
		u.Must(book.Save())
	}

	for _, seen := range seenInCalc(t, files...) {
		if got := u.rowsIn(seen)[5]; !slices.Equal(got, want) {
			t.Errorf("%s: %q give %q, want %q", filepath.Base(seen), formulas, got, want)
		}
	}
}
