package web

import (
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"trivet/internal/base/i18n"
)

var verbPattern = regexp.MustCompile(`%%|%[-+.0-9]*(?:\[(\d)\])?([a-z])`)

// verbs returns a text's format verbs by argument index, since translations may reorder them.
func verbs(text string) map[int]string {
	found := map[int]string{}
	argument := 0
	for _, m := range verbPattern.FindAllStringSubmatch(text, -1) {
		if m[0] == "%%" {
			continue
		}
		argument++
		if m[1] != "" {
			argument, _ = strconv.Atoi(m[1])
		}
		found[argument] = m[2]
	}
	return found
}

// gaps lists a catalogue's missing, wrong and surplus texts, compared with the English one.
func gaps(c, source *i18n.Catalogue) (found []string) {
	forms := map[string]int{} // how many numbers each stands for
	for n := range 200 {
		forms[c.PluralSuffix(n)]++
	}

	left := maps.Clone(c.Texts)
	check := func(key, model string, mayOmit bool) {
		delete(left, key)
		got := verbs(c.Texts[key])
		if c.Texts[key] == "" {
			found = append(found, key+" is missing")
		} else if !maps.Equal(got, verbs(model)) && (!mayOmit || len(got) > 0) {
			found = append(found, key+" has other verbs than "+strconv.Quote(model))
		}
	}

	for key, text := range source.Texts {
		base, counts := strings.CutSuffix(key, ".one")
		if !counts || source.Texts[base] == "" {
			check(key, text, false)
			continue
		}

		for suffix, numbers := range forms {
			if suffix != "" {
				check(base+suffix, source.Texts[base], numbers == 1 || len(verbs(text)) == 0)
			}
		}
	}

	for key := range left {
		found = append(found, key+" is not needed")
	}
	return slices.Sorted(slices.Values(found))
}

func TestCatalogues(t *testing.T) {
	lists := map[string]int{"date.months": 12, "date.weekdays": 7, "number.units": 5,
		"calendar.months": 12, "calendar.words-months": 12, "calendar.words-weekdays": 7,
		"calendar.words-repeats": 4, "calendar.words-units": 3, "calendar.narrow-weekdays": 7,
		"mail.ordinals": 8}
	for code, c := range catalogues() {
		for _, gap := range gaps(c, catalogues()[english]) {
			t.Errorf("%s: %s", code, gap)
		}
		for key, want := range lists {
			if len(strings.Fields(c.Texts[key])) != want {
				t.Errorf("%s: %s is not %d words", code, key, want)
			}
		}
	}
}

func TestCataloguesOfNotices(t *testing.T) {
	notices, err := i18n.Read(os.DirFS("../internal/mail/notice"))
	if err != nil || len(notices) != len(catalogues()) {
		t.Fatalf("%d languages, %v, want %d", len(notices), err, len(catalogues()))
	}

	for code, c := range notices {
		for _, gap := range gaps(c, notices[english]) {
			t.Errorf("%s: %s", code, gap)
		}
	}
}

// sources returns the contents of the web's files that have one of the extensions, by path.
func sources(t *testing.T, extensions ...string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(".", func(name string, _ fs.DirEntry, err error) error {
		ofTests := strings.Contains(name, "testdata") || strings.HasSuffix(name, "_test.go")
		if err != nil || ofTests || !slices.Contains(extensions, filepath.Ext(name)) {
			return err
		}
		data, err := os.ReadFile(name)
		all[name] = string(data)
		return err
	})
	if err != nil || len(all) == 0 {
		t.Fatalf("%d files, %v, want some", len(all), err)
	}
	return all
}

func TestUsedTextsExist(t *testing.T) {
	use := regexp.MustCompile(`\.[TN][ (]"([a-z]+\.[a-z0-9.-]*[a-z0-9])"`)
	for name, source := range sources(t, ".html", ".go") {
		for _, found := range use.FindAllStringSubmatch(source, -1) {
			if catalogues()[english].Texts[found[1]] == "" {
				t.Errorf("%s: there is no text %s", name, found[1])
			}
		}
	}
}

func TestLanguagesFromFiles(t *testing.T) {
	all, err := i18n.Read(fstest.MapFS{
		"messages/en.json":   {Data: []byte(`{"n": "%d", "n.one": "%d", "by": "%d by %s"}`)},
		"messages/x.fr.json": {Data: []byte(`{"n": "%d jours", "n.one": "%d jour"}`)},
		"messages/fr.json":   {Data: []byte(`{"number.group": " ", "number.point": ","}`)},
		"messages/ar.json": {Data: []byte(`{"n": "%d other", "n.one": "one", "n.two": "two",
			"n.few": "few", "n.many": "%d many", "by": "%[2]s %[1]d", "old": "x"}`)},
	})
	if err != nil {
		t.Fatal(err)
	}

	fr, ar := all["fr"], all["ar"]
	for want, got := range map[string]string{
		"0 jour": fr.Count("n", 0), "1 234 567 jours": fr.Count("n", 1234567),
		"-123 456,5": fr.Number("-123456.5"), "2026": fr.Number("2026"),
		"two": ar.Count("n", 2), "few": ar.Count("n", 103), "11 many": ar.Count("n", 11),
		"100 other": ar.Count("n", 100), "\u2068a@b\u2069 1": ar.Text("by", 1, "a@b"),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	want := []string{`n.few has other verbs than "%d"`, "n.zero is missing", "old is not needed"}
	if got := gaps(ar, all["en"]); !slices.Equal(got, want) {
		t.Errorf("gaps: %q, want %v", got, want)
	}
}

func TestChoiceOfLanguage(t *testing.T) {
	ts := newTestShell(t)
	for _, step := range [][2]string{{"de", "de"}, {"klingon", "en"}} {
		r, _ := ts.do("POST", "/language", url.Values{"language": {step[0]}})
		_, body := ts.do("GET", "/login", nil, "Cookie", languageCookie+"="+r.Cookies()[0].Value)
		if !strings.Contains(body, `<html lang="`+step[1]+`" dir="ltr"`) {
			t.Errorf("after choosing %s: %.100s, want the language %s", step[0], body, step[1])
		}
	}
}

func TestLoginKeepsTheAccountsLanguage(t *testing.T) {
	store := &fakeStore{}
	s := &Shell{store: store}
	for _, c := range []struct{ browser, chosen, want string }{{"fr", "", "fr"}, {"de", "", "fr"}, {"de", "es", "es"}} {
		r := httptest.NewRequest("POST", "/login", nil)
		r.Header.Set("Accept-Language", c.browser)
		if c.chosen != "" {
			r.AddCookie(&http.Cookie{Name: languageCookie, Value: c.chosen})
		}

		if s.learnLanguage(r, 1); store.language != c.want {
			t.Errorf("%+v: got %s", c, store.language)
		}
	}
}
