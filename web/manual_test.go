package web

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"unicode/utf8"
)

func TestManualSearch(t *testing.T) {
	m := newManual(fstest.MapFS{
		"quickstart.md":   {Data: []byte("# Quick start\nGet `trivet` first.\n\n## Back up\n" + strings.Repeat("größer ", 100) + "a copy of **everything** " + strings.Repeat("größer ", 100))},
		"howto/backup.md": {Data: []byte("# Back it up\n```\n## no heading: copy\n```\n")},
		"reference.md":    {Data: []byte("# Reference\n| `copy` | copies |\n")},
	})
	for asked, want := range map[string]string{
		"copy":                          "/docs#back-up /docs/howto/backup /docs/reference",
		"COPY back":                     "/docs#back-up /docs/howto/backup",
		"back":                          "/docs#back-up /docs/howto/backup",
		"everything get":                "",
		"heading":                       "/docs/howto/backup",
		"  ":                            "",
		strings.Repeat("copy ", 10_000): "/docs#back-up /docs/howto/backup /docs/reference",
	} {
		var found []string
		for _, hit := range m.search(asked) {
			found = append(found, hit.Path)
			excerpt := hit.Before + hit.Match + hit.Behind
			if !utf8.ValidString(excerpt) || len(excerpt) > 2*excerptText {
				t.Errorf("%.20q: an excerpt of %d octets: %q", asked, len(excerpt), excerpt)
			}
		}
		if got := strings.Join(found, " "); got != want {
			t.Errorf("%.20q: %s, not %s", asked, got, want)
		}
	}
	if len(m.parts) != len(manualParts) || m.parts[4].Entries[0].Title != "Back it up" {
		t.Errorf("%+v", m.parts)
	}
}

func TestMovedPagesOfTheManualRedirect(t *testing.T) {
	ts := newTestShell(t)
	for old, name := range movedPages {
		r, _ := ts.do("GET", "/docs/howto/"+old, nil)
		if r.StatusCode != http.StatusMovedPermanently || r.Header.Get("Location") != "/docs/howto/"+name {
			t.Errorf("%s: %d to %q", old, r.StatusCode, r.Header.Get("Location"))
		}
		if _, err := os.Stat("../docs/howto/" + name + ".md"); err != nil {
			t.Error(err)
		}
	}
}

func TestEverydayWordsFindTheManual(t *testing.T) {
	m := newManual(os.DirFS("../docs"))
	for asked, want := range map[string]string{
		"2FA":                        "credentials#two-factor-authentication",
		"how do I turn on 2fa?":      "credentials#two-factor-authentication",
		"forgot password":            "credentials#a-forgotten-password",
		"reset my password":          "credentials#a-forgotten-password",
		"out of office":              "addresses#automatic-replies",
		"Out-of-office reply":        "addresses#automatic-replies",
		"catchall":                   "addresses#aliases",
		"add user":                   "accounts#add-an-account",
		"create a new email account": "accounts#add-an-account",
		"delete users":               "accounts#remove",
		"ssl certificate":            "tls",
		"continuous backup":          "backup#continuous-backup",
	} {
		if found := m.search(asked); len(found) == 0 || found[0].Path != "/docs/howto/"+want {
			t.Errorf("%q finds %.40v, not %s", asked, found[:min(len(found), 1)], want)
		}
	}
	for _, s := range m.sections {
		delete(m.phrases, s.path)
	}
	for path := range m.phrases {
		t.Errorf("manual_index.txt names %s, which does not exist", path)
	}
}
