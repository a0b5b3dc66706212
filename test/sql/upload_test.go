package sql

import (
	"bytes"
	"html"
	"mime/multipart"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/workbooks"
	"trivet/test/internal/harness"
)

// uploader sends files to the pages of a node that has a database named after each dialect.
type uploader struct{ harness.Visitor }

func newUploader(t *testing.T) uploader {
	n := harness.NewOffice(t)
	for _, dialect := range []string{"postgresql", "sqlite"} {
		n.Run("database add " + dialect + " --dialect " + dialect + " --owner admin@" + harness.Domain)
	}
	return uploader{n.Visitor("admin@" + harness.Domain)}
}

// save writes a workbook, and returns its path.
func (u uploader) save(name string, rows workbooks.Sheet) string {
	path := filepath.Join(u.T.TempDir(), name+".xlsx")
	u.Must(os.WriteFile(path, []byte(workbooks.New(u.T, rows)), 0o600))
	return path
}

// upload posts a file with pairs of fields and values.
func (u uploader) upload(page, path string, pairs ...string) string {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for pair := range slices.Chunk(pairs, 2) {
		u.Must(form.WriteField(pair[0], pair[1]))
	}

	content, err := os.ReadFile(path)
	u.Must(err)
	part, err := form.CreateFormFile("file", filepath.Base(path))
	u.Must(err)
	part.Write(content)
	u.Must(form.Close())
	return u.Read(u.Client.Post(u.URL(page), form.FormDataContentType(), &body))
}

var proposed = regexp.MustCompile(`name="(confirmed|into|shape)" value="([^"]*)"|` +
	`name="((?:column|values)-\d+)"[^>]*>\s*(?:<option[^<]*</option>\s*)*?<option[^>]* value="([^"]*)" selected`)

// importInConsole accepts what the preview proposes, and adds some answers.
func (u uploader) importInConsole(database, path string, answers ...string) string {
	page, fields := "/sql/"+database+"/files", []string{"review", ""}
	preview := u.upload(page, path, slices.Concat(fields, answers)...)
	if !strings.Contains(preview, `name="confirmed"`) {
		u.T.Errorf("%s got no preview", filepath.Base(path))
		return preview
	}

	for _, m := range proposed.FindAllStringSubmatch(preview, -1) {
		fields = append(fields, m[1]+m[3], html.UnescapeString(m[2]+m[4]))
	}
	return u.upload(page, path, append(fields, answers...)...)
}

// csv runs statements, and returns their rows with the header.
func (u uploader) csv(database, sql string) string {
	return string(u.Plain("sql", "-d", database, "--csv", "-c", sql))
}

func TestImportAddsOrReplaces(t *testing.T) {
	t.Parallel()
	u := newUploader(t)
	file := u.save("maker", workbooks.Sheet{{"id", "name"}, {1, "new"}})

	for _, db := range []string{"postgresql", "sqlite"} {
		const names = "SELECT concat('<', string_agg(name, ' ' ORDER BY id), '>') FROM maker"
		replace := func(file, says, leaves string) {
			t.Helper()
			u.Has(u.importInConsole(db, file, "existing", "replace"), says)
			u.Has(u.csv(db, names), leaves)
		}

		u.csv(db, "CREATE TABLE maker (id integer PRIMARY KEY, name text); INSERT INTO maker VALUES (2, 'old')")
		u.Has(u.importInConsole(db, file), "The table maker has 1 row already")
		u.Has(u.importInConsole(db, file, "existing", "add"), "Rows imported: 1", ">old<", ">new<")
		replace(u.save("maker", workbooks.Sheet{{"id"}, {3}, {3}}), "violates a constraint", "<new old>")

		u.csv(db, "CREATE TABLE item (maker integer REFERENCES maker ON DELETE CASCADE); INSERT INTO item VALUES (1)")
		replace(file, "delete rows of table item", "<new old>")

		u.csv(db, "DROP TABLE item; CREATE TABLE item (maker integer REFERENCES maker); INSERT INTO item VALUES (1)")
		replace(u.save("maker", workbooks.Sheet{{"name"}, {"other"}}), "which the file lacks", "<new old>")
		replace(file, "Rows imported: 1", "<new>")
		replace(u.save("Maker", workbooks.Sheet{{"id", "name"}, {1, "newer"}}), "Rows imported: 1", "<newer>")
	}

	u.Run("database outbox sqlite --send-from admin@" + harness.Domain)
	u.csv("sqlite", `CREATE TRIGGER greet AFTER INSERT ON maker BEGIN
		INSERT INTO mail_outbox (recipient, subject, text) VALUES ('x@a.example', 's', 't'); END`)
	u.Has(u.importInConsole("sqlite", file, "existing", "replace"), "would send mail")
	u.Has(u.csv("sqlite", "SELECT recipient FROM mail_outbox"), "!x@a.example")
}

func TestImportAsksWhatASheetLeavesOpen(t *testing.T) {
	t.Parallel()
	u := newUploader(t)

	file := u.save("job", workbooks.Sheet{{"fee", "worked"},
		{workbooks.Merged{Value: 5, To: "A3"}, shown(0.0625, "[h]:mm")}, {nil, shown(1, "[h]:mm")}})
	u.Has(u.importInConsole("sqlite", file, "column-1", "hours"), "Nothing is imported yet", "A2:A3")
	u.Has(u.importInConsole("sqlite", file, "values-0", "shown"), "Hours and minutes, or text?")
	u.importInConsole("sqlite", file, "values-0", "stored:fee", "column-1", "hours")
	u.Has(u.csv("sqlite", "SELECT sum(fee), sum(worked) FROM job"), "\n5,25.5")

	team := u.save("team", workbooks.Sheet{{"email", "name"}, {"a@a.example", workbooks.Merged{Value: "Sales", To: "B3"}}, {"b@a.example"}})
	u.Refuses("account import --dry-run "+team, "line 3: name: the sheet shows something else")
	u.Run("account import --dry-run --as-shown "+team, `"b@a.example","action":"create","fields":["name=Sales"]`)
	u.Has(u.upload("/admin/accounts/import", team, "do", "import-try"), "b@a.example · name=Sales")

	staff := u.save("staff", workbooks.Sheet{{"email", "quota"}, {"ida@a.example", 2048}, {workbooks.Hidden{Value: "eva@a.example"}}})
	u.Has(u.Outcome("account", "import", staff), "2048MB", "line 3: the sheet hides")
	u.Has(u.upload("/admin/accounts/import", staff, "do", "import-try"), "2048MB", "line 3: the sheet hides", "!would be imported")
}

func shown(value any, format string) any { return workbooks.Formatted{Value: value, Code: format} }
