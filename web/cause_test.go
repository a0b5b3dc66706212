package web

import (
	"archive/zip"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// A cause is recognised by its English text, which must therefore still be in the source.
func TestCausesExist(t *testing.T) {
	joint := regexp.MustCompile(`"\s*\+\s*"`)
	var source strings.Builder
	for _, folder := range []string{"storage/*", "internal/feature/*", "internal/feature/fetch/state", "internal/feature/account/part",
		"internal/mail/sieve/*", "node/*", "node/internal/*", "egress", "backup", "auth", "auth/*", "internal/auth/*",
		"internal/storage/*", "internal/mail/submit", "spam/*", "groupware", "hosting", "hosting/*", "format/*", "web/admin"} {
		names, _ := filepath.Glob("../" + folder + "/*.go")
		for _, name := range names {
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(name, "_test.go") {
				source.Write(joint.ReplaceAll(data, nil))
			}
		}
	}

	for _, c := range causes() {
		text := catalogues()[english].Texts[c.key]
		for piece := range strings.SplitSeq(text, "%s") {
			if !strings.Contains(source.String(), piece) {
				t.Errorf("%s: no error says %q", c.key, piece)
			}
		}

		if got, _ := phraseOf(errors.New("act: " + strings.ReplaceAll(text, "%s", `"a b"`))); got.Key != c.key {
			t.Errorf("%s is taken for %q", c.key, got.Key)
		}
	}
}

func TestPartialTranslationKeepsEnglishText(t *testing.T) {
	_, noUnit := time.ParseDuration("5")
	for _, c := range []struct {
		text, summary string
		kept          bool
	}{
		{"add alias: the address is in use", "vergeben", false},
		{"after 3 changes, add alias: the address is in use", "vergeben", true},
		{"line 7: use the form user@domain", "name@domain", true},
		{"line 7: expected '=' after key", "Zeile 7", true},
		{"forward bob@example.org: nobody@example.org takes no mail; choose another address", "nobody@example.org nimmt keine", false},
		{"env.DB is built in; choose another name", "fest eingebaut", false},
		{"an account can have at most 100 tokens", "Grenze von 100", true},
		{noUnit.Error(), "keine Dauer", false},
		{zip.ErrFormat.Error(), "keine ZIP-Datei", false},
	} {
		summary, more := (&Visit{Language: "de"}).Wrong(errors.New(c.text))
		if !strings.Contains(summary, c.summary) || strings.EqualFold(more, c.text) != c.kept {
			t.Errorf("%s: got %q and %q, want %q (English text kept: %v)", c.text, summary, more, c.summary, c.kept)
		}
	}
}

func TestKeysOfFieldsAndWordsExist(t *testing.T) {
	texts := catalogues()[english].Texts
	for key := range causingFields {
		if texts[key] == "" {
			t.Errorf("causingFields has %s, which is no text", key)
		}
	}

	for key := range texts {
		if label, is := strings.CutPrefix(key, "words."); is && texts[label] == "" {
			t.Errorf("%s belongs to no label", key)
		}
	}
}
