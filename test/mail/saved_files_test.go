package mail

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"trivet/test/internal/harness"
)

// A savedFile is a kind of file that a person saves. In its texts, WORD stands for Polish letters, NN for the number
// of the case, and FILE and DIR for its place. The file is also on standard input.
type savedFile struct {
	name, text string
	load, show string // commands; "GET PATH" shows the answer of the site
	option     bool   // load has --charset
	secret     bool   // an error must not quote the file
}

var savedFiles = []savedFile{
	{name: "t.csv", text: "a,b\nWORD,1\n", option: true,
		load: "database import lite FILE --table cNN", show: "sql -d lite -c SELECT*FROM\tcNN"},
	{name: "t.json", text: "[\n{\"a\": \"WORD\"}]", option: true,
		load: "database import lite FILE --table jNN", show: "sql -d lite -c SELECT*FROM\tjNN"},
	{name: "lite.sql", text: "CREATE TABLE dNN (a text);\nINSERT INTO dNN VALUES ('WORD');\n", option: true,
		load: "database import lite FILE", show: "sql -d lite -c SELECT*FROM\tdNN"},
	{name: "pg.sql", text: "CREATE TABLE pNN (a text);\nINSERT INTO pNN VALUES ('WORD');\n", option: true,
		load: "database import pg FILE", show: "sql -d pg -c SELECT*FROM\tpNN"},
	{name: "stdin.sql", text: "CREATE TABLE sNN (a text);\nINSERT INTO sNN VALUES ('WORD');\n", option: true,
		load: "sql -d pg", show: "sql -d pg -c SELECT*FROM\tsNN"},
	{name: "c.vcf", text: "BEGIN:VCARD\r\nFN:WORD\r\nUID:NN\r\nEND:VCARD\r\n", option: true,
		load: "addressbook import ANN FILE", show: "sql -d mail -c SELECT*FROM\tcontact"},
	{name: "c.csv", text: "Name,Email\nWORD,NN@x.example\n", option: true,
		load: "addressbook import ANN FILE", show: "sql -d mail -c SELECT*FROM\tcontact"},
	{name: "e.ics", text: "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nUID:NN\r\nDTSTART:20270101\r\nSUMMARY:WORD\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n",
		option: true, load: "calendar import ANN FILE", show: "sql -d mail -c SELECT*FROM\tcalendar_event"},
	{name: "s.txt", text: "keep;\n# WORD\n", option: true, load: "sieve set ANN sNN FILE", show: "sieve show ANN sNN"},
	{name: "dNN.sieve", text: "keep;\n# WORD\n", option: true, load: "sieve import ANN DIR", show: "sieve show ANN dNN"},
	{name: "virtual", text: "aNN@" + harness.Domain + " ANN\n# WORD\n", option: true, load: "alias import FILE"},
	{name: "users.csv", text: "email,name\nuNN@" + harness.Domain + ",WORD\n", option: true, secret: true,
		load: "account import FILE --no-password", show: "account list"},
	{name: "reply.txt", text: "Away\nWORD\n", load: "vacation set ANN", show: "vacation show ANN"},
	{name: "settings.toml", text: "# WORD\n", secret: true, load: "settings apply FILE"},
	{name: "password", text: "a long way to WORD\r\n", secret: true, load: "account password ANN --password-stdin"},
	{name: "secret", text: "WORD\r\n", secret: true, load: "site set club --secret KEY"},
	{name: "rules.toml", text: "# WORD\n", secret: true, load: "site set club --rules FILE"},
	{name: "site.toml", text: "# WORD\n", secret: true, load: "site deploy club DIR"},
	{name: "_headers", text: "/*\n  X-Town: WORD\n", secret: true, load: "site deploy club DIR", show: "GET /"},
	{name: "_redirects", text: "/a /b 302\n# WORD\n", secret: true, load: "site deploy club DIR"},
}

func TestSavedFilesInEachCharset(t *testing.T) {
	ann := "admin@" + harness.Domain
	n := harness.NewSiteNode(t)
	n.Command("", "database", "add", "lite", "--dialect", "sqlite")
	n.Command("", "database", "add", "pg", "--dialect", "postgresql")

	number := 0
	for _, f := range savedFiles {
		for _, form := range []struct {
			name           string
			saved          encoding.Encoding
			named, refused bool
		}{
			{name: "UTF-8", saved: unicode.UTF8},
			{name: "UTF-8 with mark", saved: unicode.UTF8BOM},
			{name: "UTF-16LE", saved: unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)},
			{name: "UTF-16BE, named otherwise", saved: unicode.UTF16(unicode.BigEndian, unicode.UseBOM), named: f.option},
			{name: "Windows-1250", saved: charmap.Windows1250, refused: true},
			{name: "Windows-1250, named", saved: charmap.Windows1250, named: true},
			{name: "UTF-8, named otherwise", saved: unicode.UTF8, named: true},
		} {
			if form.named && !f.option {
				continue
			}

			number++
			word := fmt.Sprintf("Łódź%dż", number)
			names := strings.NewReplacer("WORD", word, "ANN", ann, "NN", fmt.Sprint(number))
			content, err := form.saved.NewEncoder().String(names.Replace(f.text))
			if err != nil {
				t.Fatal(err)
			}
			dir := harness.SiteFiles{names.Replace(f.name): content, "index.html": word}.Folder(t)
			places := strings.NewReplacer("FILE", filepath.Join(dir, names.Replace(f.name)), "DIR", dir)

			load := places.Replace(names.Replace(f.load))
			if form.named {
				load += " --charset windows-1250"
			}
			out, err := runWithInput(n, content, load)
			switch {
			case form.refused:
				if err == nil || !strings.Contains(out, "is not UTF-8") || strings.Contains(out, `\xa3\xf3d`) == f.secret ||
					strings.Contains(out, "--charset windows-1252") != f.option {
					t.Errorf("%s in %s: got %q, %v; want a refusal with option %t, secret %t", f.name, form.name, out, err, f.option, f.secret)
				}
			case err != nil:
				t.Errorf("%s in %s: %v: %s", f.name, form.name, err, out)
			case f.show != "":
				if got := shown(n, names.Replace(f.show)); !strings.Contains(got, word) {
					t.Errorf("%s in %s: got %.300q, want %s", f.name, form.name, got, word)
				}
			}
		}
	}
}

func runWithInput(n *harness.Node, input, line string) (string, error) {
	cmd := n.Exec(n.T.Context(), append(strings.Split(line, " "), "--data", n.Data)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func shown(n *harness.Node, line string) string {
	if path, ok := strings.CutPrefix(line, "GET "); ok {
		return fmt.Sprint(harness.NewSiteVisitor(n).Get(path).Header)
	}
	out, _ := runWithInput(n, "", line) // the caller finds the word missing
	return out
}
