package web

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"unicode/utf8"

	"trivet/internal/web/docsearch"
	"trivet/internal/web/manual"
)

func searchManual(t *testing.T, m *manual.Manual, question string) []docsearch.Hit {
	t.Helper()
	hits, err := m.Search(question)
	if err != nil {
		t.Fatalf("%.40q: %v", question, err)
	}
	return hits
}

func TestManualSearch(t *testing.T) {
	m := manual.Read(fstest.MapFS{
		"quickstart.md":   {Data: []byte("# Quick start\nGet `trivet` first.\n\n## Back up\n" + strings.Repeat("größer ", 100) + "a copy of **everything** " + strings.Repeat("größer ", 100))},
		"howto/backup.md": {Data: []byte("# Back it up\n```\n## no heading: copy\n```\n")},
		"reference.md":    {Data: []byte("# Reference\n| `copy` | copies |\n")},
	})

	for asked, want := range map[string]string{
		"copying":                          "/docs#back-up /docs/howto/backup /docs/reference",
		"everything first":                 "near /docs /docs#back-up",
		"get":                              "/docs",
		"everyt":                           "/docs#back-up",
		"headings":                         "/docs/howto/backup",
		`"heading* OR text:(`:              "near /docs/howto/backup",
		"  ":                               "near",
		strings.Repeat("heading ", 10_000): "/docs/howto/backup",
	} {
		hits := searchManual(t, m, asked)
		var found []string
		for _, hit := range hits {
			found = append(found, hit.Path)
			excerpt := hit.Before + hit.Match + hit.Behind
			if !utf8.ValidString(excerpt) || hit.Match == "" || len(excerpt) > 400 {
				t.Errorf("%.20q: got the excerpt %q, want a short one with a match", asked, excerpt)
			}
		}

		slices.Sort(found)
		if (manualPage{Found: hits}).OnlyNear() {
			found = slices.Insert(found, 0, "near")
		}
		if got := strings.Join(found, " "); got != want {
			t.Errorf("%.20q: got %s, want %s", asked, got, want)
		}
	}

	if len(m.Parts) != 6 || m.Parts[4].Entries[0].Title != "Back it up" {
		t.Errorf("got %+v, want all parts, with \"Back it up\" first in the fifth", m.Parts)
	}
}

func TestEverydayWordsFindTheManual(t *testing.T) {
	m := manual.Read(os.DirFS("../docs"))
	for asked, want := range map[string]string{
		"2FA":                        "credentials#two-factor-authentication",
		"how do I turn on 2fa?":      "credentials#two-factor-authentication",
		"forgot password":            "credentials#a-forgotten-password",
		"reset my password":          "credentials#a-forgotten-password",
		"out of office":              "addresses#automatic-replies-out-of-office",
		"Out-of-office reply":        "addresses#automatic-replies-out-of-office",
		"DKIM key rotation":          "dns#rotate-the-dkim-key",
		"catchall":                   "addresses#aliases",
		"add user":                   "accounts#add-an-account",
		"create a new email account": "accounts#add-an-account",
		"delete users":               "accounts#remove",
		"ssl certificate":            "tls",
		"continuous backup":          "backup#continuous-backup",
	} {
		if found := searchManual(t, m, asked); len(found) == 0 || found[0].Path != "/docs/howto/"+want {
			t.Errorf("%q finds %.40v, not %s", asked, found[:min(len(found), 1)], want)
		}
	}
}
