package sql

import (
	"encoding/csv"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"trivet/internal/base/csvfile"
	"trivet/internal/storage/importtrial"
	"trivet/internal/testkit/seeds"
)

// cellFamilies has what people write into one column. Later cells of a family are its odd ones.
var cellFamilies = [][]string{
	{"1", "2", "37", "-4", "1.0", "01004", "0.35", "3000000000"},
	{"$5.00", "$1,200.50", "$0.125", "$89.90", "n/a"},
	{"884.5224489795918366", "1050.4201680672268", "900", "1.5E10"},
	{"2026-01-31", "2025-12-24", "2026-02-28", "2026-03-14 09:30", "46095"},
	{"25.01.26", "13.12.25", "31.03.24", "soon"},
	{"2026-01-31 23:30", "2026-07-01 09:00", "2026-03-01T09:30:00Z"},
	{"true", "false", "yes", "maybe"},
	{"Ann", "<b>Bob</b>", "a, \"b\"", "Zoë", "a longer text"},
}

// typesByFamily has the column types that people choose for each of cellFamilies.
var typesByFamily = [][]string{
	{"integer", "bigint", "numeric", "text"}, {"numeric(10,2)", "numeric", "integer", "text"},
	{"numeric", "double precision", "text"}, {"date", "timestamp", "text"}, {"date", "text"},
	{"timestamptz", "timestamp", "date"}, {"boolean", "text"}, {"text", "varchar(5)"},
}

// importCase is a file with its table.
type importCase struct {
	table, create, file string
	fields              []string // of the form
}

func newImportCase(r *rand.Rand, dialect, table string) importCase {
	c := importCase{table: table}
	rows := make([][]string, 2+r.IntN(8))
	definitions := []string{map[string]string{"postgresql": "id serial PRIMARY KEY", "auto": "id serial PRIMARY KEY",
		"sqlite": "id INTEGER PRIMARY KEY"}[dialect]}
	if dialect == "auto" && r.IntN(2) == 0 { // a table of SQLite
		definitions[0] = "id INTEGER PRIMARY KEY AUTOINCREMENT"
	}

	for i := range 2 + r.IntN(3) {
		family, name := r.IntN(len(cellFamilies)), fmt.Sprint("c", i)
		constraint := oneOf(r, []string{"", "", "", "", "", " NOT NULL", " UNIQUE"})
		definitions = append(definitions, name+" "+oneOf(r, typesByFamily[family])+constraint)

		cells := cellFamilies[family]
		cells = append(slices.Clone(cells[:3+r.IntN(len(cells)-2)]), "")
		rows[0] = append(rows[0], name)
		for n := 1; n < len(rows); n++ {
			rows[n] = append(rows[n], oneOf(r, cells))
		}
	}

	if r.IntN(4) > 0 {
		c.create = fmt.Sprintf("CREATE TABLE %s (%s, kind text DEFAULT 'new');", table, strings.Join(definitions, ", "))
	}
	if c.create != "" && dialect == "sqlite" && r.IntN(3) == 0 {
		c.create += fmt.Sprintf("CREATE TRIGGER %s_seen AFTER INSERT ON %[1]s BEGIN UPDATE %[1]s SET kind = 'seen' WHERE id = NEW.id; END", table)
	}

	c.fields = []string{"keep-all-rows", "1"} // a row may happen to have the sum of the others
	if r.IntN(3) == 0 {
		c.fields = append(c.fields, "skip-invalid", "1")
	}

	var file strings.Builder
	w := csv.NewWriter(&file)
	w.Comma = oneOf(r, []rune{',', ';', '\t'})
	_ = w.WriteAll(rows) // a builder cannot fail
	c.file = file.String()
	return c
}

// storedRows returns the first rows of a table, spelt as in a preview.
func (u uploader) storedRows(dialect, table string) (rows [][]string) {
	_, text, _ := strings.Cut(u.Get("/sql/"+dialect+"/export?format=csv&table="+table), "\n")
	for in := csvfile.NewReader(strings.NewReader(text)); len(rows) <= importtrial.ShownRows; {
		fields, _, err := in.Next()
		if err == io.EOF {
			break
		}
		u.Must(err)

		var cells []string
		for _, f := range fields {
			cells = append(cells, asOnPages(f))
		}
		rows = append(rows, cells)
	}
	return rows[1:]
}

// asOnPages spells NULL and large numbers as pages do.
func asOnPages(f csvfile.Field) string {
	if f.Text == "" && !f.Quoted {
		return "NULL"
	}
	if number, err := strconv.ParseFloat(f.Text, 64); err == nil && strings.Contains(f.Text, "e+") {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	return f.Text
}

// answerAll returns the fields that confirm a review, with the first choice for each open question.
func (u uploader) answerAll(dialect, path string, fields []string) (answered []string, page string) {
	answered = slices.Concat([]string{"review", ""}, fields)
	page = u.upload("/sql/"+dialect+"/files", path, answered...)
	for _, m := range proposed.FindAllStringSubmatch(page, -1) {
		answered = append(answered, m[1]+m[3], m[2]+m[4])
	}
	for _, m := range openQuestion.FindAllStringSubmatch(page, -1) {
		answered = append(answered, m[1], m[2])
	}
	return answered, u.upload("/sql/"+dialect+"/files", path, append(slices.Clone(answered), "preview", "1")...)
}

// The rows of a preview are those that the table then has, and a file is imported exactly if its preview accepts it.
func TestPreviewIsTheImport(t *testing.T) {
	t.Parallel()
	const cases = 25
	u := newPreviewer(t)

	for stream, dialect := range allDialects {
		r, accepted := seeds.Rand(uint64(stream)), 0
		for n := range cases {
			c := newImportCase(r, dialect, fmt.Sprint("t", n))
			if c.create != "" {
				u.csv(dialect, c.create)
			}

			path := u.write(c.table+".csv", c.file)
			answers, preview := u.answerAll(dialect, path, c.fields)
			result := u.upload("/sql/"+dialect+"/files", path, answers...)
			accepts := !strings.Contains(preview, "would fail")
			isImported := strings.Contains(result, "Rows imported") || strings.Contains(result, " imported, ")

			if accepts != isImported {
				t.Errorf("%s, %+v: the preview accepts it: %t; it is imported: %t", dialect, c, accepts, isImported)
			}
			if !accepts || !isImported {
				continue
			}

			accepted++
			shown, stored := rowsOfPreview(preview), u.storedRows(dialect, c.table)
			if strings.Contains(preview, "as they are read") { // the table takes no row
				shown = nil
			}

			// PostgreSQL's sequences leave gaps where a statement with an invalid row is repeated.
			hasGaps := dialect == "postgresql" && strings.Contains(preview, "will be skipped")
			same := func(a, b []string) bool { return slices.Equal(a[1:], b[1:]) && (a[0] == b[0] || hasGaps) }
			if !slices.EqualFunc(shown, stored, same) {
				t.Errorf("%s, %+v: the preview has\n%q\nthe table has\n%q", dialect, c, shown, stored)
			}
		}

		if accepted < cases/3 || accepted == cases {
			t.Errorf("%s: %d of %d files were accepted, want many and not all", dialect, accepted, cases)
		}
	}
}
func oneOf[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }
