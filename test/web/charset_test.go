package web

import (
	"bytes"
	"html"
	"mime/multipart"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// postAsPole posts fields, of which those named like a file are uploads, from a browser in Polish.
func postAsPole(v harness.Visitor, path string, pairs ...string) string {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(pairs[i], ".") {
			v.Must(form.WriteField(pairs[i], pairs[i+1]))
			continue
		}
		file, err := form.CreateFormFile("file", pairs[i])
		v.Must(err)
		file.Write([]byte(pairs[i+1]))
	}
	v.Must(form.Close())

	r, err := http.NewRequest(http.MethodPost, v.URL(path), &body)
	v.Must(err)
	r.Header.Set("Content-Type", form.FormDataContentType())
	r.Header.Set("Accept-Language", "pl-PL,pl;q=0.9,en;q=0.8")
	return v.Read(v.Client.Do(r))
}

var sentField = regexp.MustCompile(`<input type="(?:hidden|radio)" name="([\w-]+)" value="([^"]*)"( checked)?>`)

// answerOf returns the fields that a page's question sends if nothing is changed.
func answerOf(page string) (pairs []string) {
	_, page, _ = strings.Cut(page, "data-question")
	page, _, _ = strings.Cut(page, "</form>")
	for _, field := range sentField.FindAllStringSubmatch(page, -1) {
		if strings.Contains(field[0], "hidden") || field[3] != "" {
			pairs = append(pairs, field[1], html.UnescapeString(field[2]))
		}
	}
	return pairs
}

func TestPagesAskForCharset(t *testing.T) {
	const lodz = "\xa3\xf3d\x9f"
	n := harness.NewOffice(t)
	v := n.Visitor("admin@" + domain)
	firstOf := func(room string) string {
		return regexp.MustCompile(`/`+room+`/settings/\d+`).FindString(v.Get("/"+room+"/settings")) + "/import"
	}
	stored := func(query string) string { return string(n.Command("", "sql", "-d", "mail", "-c", query)) }

	for _, c := range []struct{ path, do, file, word, query string }{
		{firstOf("calendar"), "", "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:1\nDTSTART:20270101\nSUMMARY:" + lodz + "1\nEND:VEVENT\nEND:VCALENDAR\n",
			"Łódź1", "SELECT * FROM calendar_event"},
		{firstOf("contacts"), "", "BEGIN:VCARD\nFN;ENCODING=QUOTED-PRINTABLE:=A3=F3d=9F2\nEND:VCARD\n", "Łódź2", "SELECT * FROM contact"},
		{"/mail/contacts", "import", "Name,Email\n" + lodz + "3,a@x.example\n", "Łódź3", "SELECT * FROM contact"},
		{"/admin/accounts/import", "import-apply", "email,name,password\nola@a.example," + lodz + "4," + harness.Password + "\n",
			"Łódź4", "SELECT * FROM account"},
	} {
		question := postAsPole(v, c.path, "do", c.do, "a.txt", c.file)
		n.Has(question, "409 Conflict", `value="windows-1250" checked`, c.word, `value="windows-1252">`, "£ódŸ")
		if got := stored(c.query); strings.Contains(got, c.word) || strings.Contains(question, harness.Password) {
			t.Errorf("%s: before the answer, %s is stored, or the page shows a password: %s", c.path, c.word, got)
		}

		n.Has(postAsPole(v, c.path, answerOf(question)...), "200 OK")
		n.Has(stored(c.query), c.word)
	}

	n.Has(postAsPole(v, "/mail/contacts", "charset", "windows-1250", "a.csv", "Name,Email\nMüller,a@x.example\n"+lodz+",b@x.example\n"),
		"Line 2 is UTF-8, but line 3 is not")
	large := "BEGIN:VCARD\nFN:" + lodz + "\nEND:VCARD\n" + strings.Repeat("\n", 5<<20)
	n.Has(postAsPole(v, firstOf("contacts"), "a.vcf", large), "Łódź", `<input type="file" name="file" required>`)
}

func TestConsoleAsksForCharset(t *testing.T) {
	const lodz = "\xa3\xf3d\x9f"
	n := harness.NewOffice(t)
	v := n.Visitor("admin@" + domain)
	n.Run("database add shop --dialect postgresql")

	script := "CREATE TABLE towns (name text); INSERT INTO towns VALUES ('" + lodz + "');"
	n.Has(postAsPole(v, "/sql/shop/files", "review", "", "towns.sql", script), "200 OK", `value="windows-1250" checked form="import"`, "Łódź")
	n.Has(postAsPole(v, "/sql/shop/files", "review", "", "towns.sql", script, "charset", "windows-1250"), "200 OK")
	n.Has(string(n.Command("", "sql", "-d", "shop", "-c", "SELECT name FROM towns")), "Łódź")

	table := "name,people\n" + lodz + ",1\n"
	n.Has(postAsPole(v, "/sql/shop/files", "review", "", "more.csv", table), `value="windows-1250" checked form="import"`, "Łódź")
	n.Has(postAsPole(v, "/sql/shop/files", "review", "", "more.csv", table, "charset", "windows-1252", "preview", "1"),
		`value="windows-1252" checked form="import"`, "<td>£ódŸ</td>")
	n.Has(postAsPole(v, "/sql/shop/files", "more.csv", table), "400 Bad Request", "line 2 is not UTF-8")
}
