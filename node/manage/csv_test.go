package manage

import (
	"fmt"
	"strings"
	"testing"
)

func TestHeadingsOfAccounts(t *testing.T) {
	for file, want := range map[string]string{
		"Email,Full name,Department\nc@x,Carl Weber,Sales":                    "c@x Carl Weber 1 [Department]",
		"Staff, May\n\nName;Vorname;E-Mail-Adresse\nWeber;Carl;c@x":           "c@x Carl Weber 3 []",
		"First Name [Required],Last Name,Email Address [Required]\nC,W,c@x":   "c@x C W 1 []",
		"Address\tName\tE-mail\tQuota (MB)\n1 High St\tCarl\tc@x\t500":        "c@x Carl 1 [Address Quota (MB)]",
		"Email,hr@x\nNombre,Apellidos,Correo electrónico\nAna,Ruiz,a@x\n,,\n": "a@x Ana Ruiz 2 []",
		"Account:,Acme\nName,Last name,Email\n山田太郎,山田,c@x":                    "c@x 山田太郎 2 []",
		"Account:,Acme\nName,Last name,Email\nCarl,Weber,c@x":                 "c@x Carl Weber 2 []",
		"Email,Password,Password Hash Function\nc@x,ab12,MD5":                 "password_hash: hashes cannot",
		"Email,Password Hash Function [UPLOAD ONLY]\nc@x,MD5":                 "password_hash: hashes cannot",
		"Vorname,Name,Email\nJan,Jansen,j@x":                                  "j@x Jan Jansen 1 []",
		"email,name,E-Mail\na@x,A,b@x":                                        "line 1: two columns are called email",
		"a@x,login,secret":                                                    "no line names the columns",
	} {
		all, h, err := strictImport{ImportRequest: ImportRequest{CSV: []byte(file)}}.rows()
		got := fmt.Sprint(err)
		if len(all) == 1 && all[0].problem != nil {
			got = all[0].problem.Error()
		} else if len(all) == 1 && all[0].Name != nil {
			got = fmt.Sprintf("%s %s %d %v", all[0].Address, *all[0].Name, h.line, h.ignored)
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%q: %s, not %s", file, got, want)
		}
	}
}

func TestMisspeltHeadingIsRefused(t *testing.T) {
	for headings, meant := range map[string]string{
		"disabeld": "disabled", "Disable": "disabled", "is_disabled": "disabled", "Gespert": "disabled",
		"pasword": "password", "passwd": "password", "qouta": "quota", "quota_mesages": "quota_messages",
		"nmae": "name", "Frist Name": "first_name", "name,Surnme": "last_name",

		"Department,Note,Date,No,Room,Number,Team,Nickname,Passport,Quota (MB)": "",
		"First name,Last name,Full time":                                        "",
		"Hostname,Last date,Kontinent,Aktiviert":                                "",
		"Email 2,Username,name,Name 2":                                          "",
	} {
		_, _, err := strictImport{ImportRequest: ImportRequest{CSV: []byte("Names\nemail," + headings + "\nx@bar.test,yes")}}.rows()
		if meant == "" && err != nil {
			t.Errorf("%s: got %v, want the columns ignored", headings, err)
		}
		if meant != "" && !strings.Contains(fmt.Sprint(err), "call it "+meant+",") {
			t.Errorf("%s: got %v, want a refusal that names %s", headings, err, meant)
		}
	}
}

func FuzzAccountsCSV(f *testing.F) {
	for _, seed := range []string{"", "address\n\na@b\nc@d", "address;quota;\na@b;1GiB;x",
		"\ufeffname,address\n\"a\nb\",c@d\nshort", "address\tdisabled\na@b\tperhaps", "address\na\"\nc@d"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, csv []byte) {
		all, err := ImportRequest{CSV: csv}.Accounts()
		line := 1
		for _, w := range all {
			if w.problem != nil || w.line <= line {
				t.Fatalf("line %d after %d: %v", w.line, line, err)
			}
			line = w.line
		}
	})
}
