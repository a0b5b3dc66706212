package sqlfile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/format/sheet"
	"trivet/internal/testkit/workbooks"
)

// importText imports a file into the table t. It returns the result of a query, or the refusal.
func importText(t *testing.T, to Peer, format, text string, o sheet.Options, query string) string {
	t.Helper()
	file := File{Path: filepath.Join(t.TempDir(), "t"), Format: format, Table: "t"}
	must(t, os.WriteFile(file.Path, []byte(text), 0o600))

	layout, err := Inspect(t.Context(), to, file, o)
	if err != nil {
		return "refused: " + err.Error()
	}
	file.Layout = layout

	in, err := Open(t.Context(), file)
	if err != nil {
		return "refused: " + err.Error()
	}
	defer in.Close()
	if err := in.Run(t.Context(), to, true, noProgress{}); err != nil {
		must(t, to.ask(t.Context(), "SELECT name FROM sqlite_schema WHERE name = '"+importMarks+"'", func([]string) {
			t.Errorf("%q: a part was committed before: %v", text, err)
		}))
		return "refused: " + err.Error()
	}

	var rows []string
	if err := to.ask(t.Context(), query, func(row []string) { rows = append(rows, strings.Join(row, "|")) }); err != nil {
		return err.Error()
	}
	return strings.Join(rows, " ")
}

// inFormats returns a table, whose rows end with _ and whose cells with |, in each format. Its cells are strings.
// JSON is left out unless the first row has the names, and the other rows are as wide.
func inFormats(t *testing.T, table string) map[string]string {
	var rows [][]string
	var cells workbooks.Sheet
	for line := range strings.SplitSeq(table, "_") {
		rows = append(rows, strings.Split(line, "|"))
		cells = append(cells, nil)
		for _, cell := range rows[len(rows)-1] {
			cells[len(cells)-1] = append(cells[len(cells)-1], map[bool]any{true: cell}[cell != ""])
		}
	}

	files := map[string]string{"xlsx": workbooks.New(t, cells)}
	for separator, end := range map[string]string{",": "\n", ";": "\r\n", "\t": "\r"} {
		for _, row := range rows {
			for i, cell := range row {
				if strings.Contains(cell, separator) {
					cell = `"` + cell + `"`
				}
				files["csv "+separator] += cell + map[bool]string{true: end, false: separator}[i == len(row)-1]
			}
		}
	}

	for _, row := range rows[1:] {
		if len(row) != len(rows[0]) || !strings.EqualFold(rows[0][0], "item") {
			return files
		}

		var members []string
		for i, cell := range row {
			text, err := json.Marshal(cell)
			must(t, err)
			members = append(members, fmt.Sprintf("%q: %s", rows[0][i], text))
		}
		files["json"] += "{" + strings.Join(members, ", ") + "}\n"
	}
	return files
}

// Each variant of a price list gives the clean file's rows, or a refusal that names the cause and the option.
func TestVariantsOfAPriceList(t *testing.T) {
	const (
		header = "item|price|due_"
		rows   = "pen|99.00|2026-02-15_lamp|1250.50|2026-01-23_ink|5.25|2025-11-28"
		clean  = "ink|5.25|2025-11-28 pen|99.00|2026-02-15 lamp|1250.50|2026-01-23"
		query  = "SELECT item, iif(typeof(price) = 'text', 'text', format('%.2f', price)), due || '' FROM t ORDER BY price"
	)
	with := func(pairs ...string) string { return header + strings.NewReplacer(pairs...).Replace(rows) }
	prices := func(a, b, c string) string { return with("99.00", a, "1250.50", b, "5.25", c) }
	dates := func(a, b, c string) string { return with("2026-02-15", a, "2026-01-23", b, "2025-11-28", c) }

	db := newDatabase(t)
	for _, c := range []struct {
		name, table string
		refusal     []string
		answer      sheet.Options // with which a refused file gives the clean rows
	}{
		{name: "clean", table: header + rows},
		{name: "capitals", table: "ITEM|PRICE|DUE_" + rows},
		{name: "decimal commas", table: prices("99,00", "1250,50", "5,25")},
		{name: "thousands", table: prices("99.00", "1,250.50", "5.25")},
		{name: "euros", table: prices("99,00 €", "1.250,50 €", "5,25 €")},
		{name: "dollars", table: prices("$99", "$1250.5", "$5.25")},
		{name: "computed", table: prices("99.0", "1250.5", "5.2500000000000001234")},
		{name: "German dates", table: dates("15.02.2026", "23.01.2026", "28.11.2025")},
		{name: "short years", table: dates("15.02.26", "23.01.26", "28.11.25")},
		{name: "US dates", table: dates("2/15/2026", "1/23/2026", "11/28/2025")},
		{name: "written dates", table: dates("Feb 15 2026", "Jan 23 2026", "Nov 28 2025")},
		{name: "title", table: "Prices__" + header + rows},
		{name: "empty rows", table: header + "_" + strings.ReplaceAll(rows, "_", "__") + "_"},
		{name: "two headers", table: "Goods||Terms_" + header + rows},
		{name: "total below", table: header + rows + "_Total|1354.75|"},
		{name: "total above", table: header + "Total|1354.75|_" + rows},
		{name: "total above and below", table: header + "TOTAL|1354.75|_" + rows + "_TOTAL|1354.75|"},

		{"rounded total below", header + rows + "_Total|1354.76|", []string{"1354.76", "--skip-totals", "--keep-all-rows"}, sheet.Options{SkipTotals: true}},
		{"rounded total above", header + "Total|1354.76|_" + rows, []string{"1354.76", "--skip-totals"}, sheet.Options{SkipTotals: true}},
		{"bare total above", header + "|1354.75|_" + rows, []string{"1354.75", "--skip-totals"}, sheet.Options{SkipTotals: true}},
		{"word among prices", header + rows + "_cap|pending|2026-01-01", []string{`"pending"`, `--column "price=text"`, "--skip-invalid"}, sheet.Options{SkipInvalid: true}},
		{"word among dates", header + rows + "_cap|1.00|soon", []string{`"soon"`, `--column "due=text"`}, sheet.Options{SkipInvalid: true}},
		{"two currencies", prices("$99", "$1250.5", "$5.25") + "_cap|€1.00|2026-01-01", []string{`"€1.00"`}, sheet.Options{SkipInvalid: true}},
		{"hyphenated dates", dates("15-02-26", "23-01-26", "28-11-25"), []string{`"15-02-26"`, `--column "due=date-dmy"`},
			sheet.Options{Columns: map[string]sheet.Reading{"due": sheet.DayFirst}}},
	} {
		for format, file := range inFormats(t, c.table) {
			read := func(o sheet.Options) string {
				run(t, db, "DROP TABLE IF EXISTS t")
				return importText(t, db, strings.Fields(format)[0], file, o, query)
			}

			got := read(sheet.Options{})
			for _, want := range c.refusal {
				if !strings.HasPrefix(got, "refused") || !strings.Contains(got, want) {
					t.Errorf("%s as %q: got %s, want a refusal with %s", c.name, format, got, want)
				}
			}
			if c.refusal != nil {
				got = read(c.answer)
			}
			if got != clean {
				t.Errorf("%s as %q: got %s, want %s", c.name, format, got, clean)
			}
		}
	}
}

func TestImportIsRightOrRefused(t *testing.T) {
	const refused = "refused"
	percent := workbooks.New(t, workbooks.Sheet{{"item", "rate"}, {"pen", workbooks.Formatted{Value: 0.19, Code: "0%"}}})

	db := newDatabase(t)
	for _, c := range []struct {
		format, columns, file string // the columns are those of an existing table
		result, want          string // the result of a SELECT, or refused with a part of the refusal
	}{
		{"", "", "item,price\npen,99.0\nlamp,850.0\nink,35.43766346992153", "max(price)", "850.0"},
		{"", "", "item,amount\npen,900.00\nlamp,1250.00\nink,N/A", "max(amount)", "1250.0"},
		{"", "", "item,paid\npen,true\nink,false", "sum(paid)", "1"},
		{"", "", "item,due\npen,01/02/2026\nlamp,03/01/2026\nink,12/11/2025", refused, `--column "due=date-dmy"`},
		{"", "", "item,amount\npen,900.00\nink,pending", refused, `line 3 ("pending")`},
		{"", "", "item,quantity,amount\nTotal,6,35.75\npen,1,10.50\nlamp,2,20.25\nink,3,5.00", "sum(amount)", "35.75"},
		{"", "", "item,price,amount\npen,1.50,10.50\nlamp,2.50,20.25\nink,3.50,5.00\nTotal,2.50,35.75", refused, "--skip-totals"},
		{"", "", "2026-01-05,rent,900.00\n2026-01-06,ink,20.50\n2026-01-09,pen,5.00", refused, "--no-header"},
		{"", "", "Order,,Money\nid,customer,amount\n1,Ann,10.50\n2,Bob,20.25", "sum(id) || max(customer) || sum(amount)", "3Bob30.75"},
		{"", "", "n,Sales,\n,Q1,Q2\nA,1,2\nB,3,4", refused, "--header-line 2"},
		{"", "", "n,a,b\nAnn,sick,away\nBob,1,2\nCho,3,4", refused, "--keep-all-rows"},
		{"", "", "item,Due date\npen,46095", refused, `--column "Due date=date-serial"`},
		{"", "", "r,a,All\nN,10.5,30.5\nS,30.0,75.0\nAll,40.5,105.5", "sum(a)", "40.5"},
		{"", "", "Statement;May\n\nIBAN;DE12\nBank;ING\nOwner;Ann\n\nday;payee;text;amount\n30.12.2026;Bob;rent;-3,50", "sum(amount)", "-3.5"},
		{"json", "", `[{"id": 1, "total": "900.00"}, {"id": 2, "total": "1250.00"}]`, "max(total)", "1250.0"},
		{"json", "", `{"orders": [{"id": 1, "total": 5}, {"id": 2, "total": 7}]}`, "sum(total)", "12"},
		{"json", "", `{"orders": [{"id": 1}], "refunds": [{"id": 2}]}`, refused, `--list "refunds"`},
		{"json", "", `{"id": 7, "items": [{"n": 1}]}`, refused, `--list "."`},
		{"json", "", `{"columns":["a"],"types":["text"],"rows":[["1.50"],["N/A"]]}`, "group_concat(a)", "1.50,N/A"},
		{"xlsx", "", percent, refused, `line 2 ("19%")`},

		{"", "town text, postcode integer", "town,postcode\nHolyoke,01040\nAlbany,12207", refused, `--widen "postcode=text"`},
		{"", "item text, amount real", "item,amount\npen,900.00\nlamp,1250.00\nink,pending", refused, `line 4 ("pending")`},
		{"", "item text, amount real", "item,amount\nink,pending", refused, `line 2 ("pending")`},
		{"", "item text, due date", "item,due\nink,soon", refused, `line 2 ("soon")`},
		{"", "item text", "item,town\nink,Ulm", refused, `--omit "town"`},
		{"", "item text, weight real", "item,weight\nink,1.250", "sum(weight)", "1.25"},
		{"json", "item text, code text", `{"item": "ink", "code": "1.50"}`, "code", "1.50"},

		// Ordinary files need no option.
		{"", "", "name,house\nAnn,7a\nBob,12\nCho,9", "count(*)", "3"},
		{"", "", "name,contact\nAnn,555 123 456\nBob,555 123 457", "min(contact)", "555 123 456"},
		{"", "", "name,contact\nAnn,+4930123456\nBob,+4930123457", "min(contact)", "+4930123456"},
		{"", "", "host,at\na,192.168.100.200\nb,192.168.100.201", "min(at)", "192.168.100.200"},
		{"", "", "tool,v\na,1.3.11\nb,1.4.12", "min(v)", "1.3.11"},
		{"", "", "bank,sort code\na,20-11-05\nb,20-11-06", "count(*)", "2"},
		{"", "", "shop,opens\na,09:00\nb,10:30", "min(opens)", "09:00"},
		{"", "", "group,n\nStaff,12\nAll hands,40\nAll,3", "count(*)", "3"},
		{"", "", "title\n1984\nEmma\nUlysses", "count(*)", "3"},
		{"", "", "item,n\na,1\nb,2\nc,3", "sum(n)", "6"},
		{"", "", "item,n\nc,3\nb,2\na,1", "sum(n)", "6"},
		{"", "", "day,note,n\n2026-01-05,,900\n2026-01-06,ink,20", "sum(n)", "920"},
		{"", "", "name,by\nAnn,email\nBob,phone\nCho,email", "count(*)", "3"},
	} {
		run(t, db, "DROP TABLE IF EXISTS t")
		if c.columns != "" {
			run(t, db, "CREATE TABLE t ("+c.columns+")")
		}

		got := importText(t, db, cmp.Or(c.format, "csv"), c.file, sheet.Options{}, "SELECT CAST("+c.result+" AS TEXT) FROM t")
		if isRefused := strings.HasPrefix(got, refused); got != c.want && !(c.result == refused && isRefused && strings.Contains(got, c.want)) {
			t.Errorf("%.80q into (%s): got %s, want %s: %s", c.file, c.columns, got, c.result, c.want)
		}
	}
}

// Trivet's workbook says which cells are text, so that none is read as a number, a date or a total. A column with
// long integers is exported as text.
func TestExportedWorkbookKeepsItsText(t *testing.T) {
	const query = "SELECT quote(a), quote(b), quote(n) FROM t"
	db := newDatabase(t)
	run(t, db, "CREATE TABLE source (a TEXT, b TEXT, n INTEGER)",
		"INSERT INTO source VALUES ('1,5', '12', 1), ('N/A', '7', 1234567890123456789), ('Total', '19', 1234567890123456790)")

	file := File{Path: filepath.Join(t.TempDir(), "t.xlsx"), Format: "xlsx", Table: "source"}
	_, err := Export(t.Context(), db, file, noProgress{})
	must(t, err)
	exported, err := os.ReadFile(file.Path)
	must(t, err)

	const want = "'1,5'|'12'|'1' 'N/A'|'7'|'1234567890123456789' 'Total'|'19'|'1234567890123456790'"
	if got := importText(t, newDatabase(t), "xlsx", string(exported), sheet.Options{}, query); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
