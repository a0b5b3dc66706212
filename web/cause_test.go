package web

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A cause is recognised by its English text, which must therefore still be in the source.
func TestCausesExist(t *testing.T) {
	var source strings.Builder
	for _, folder := range []string{"storage/*", "internal/feature/*", "internal/feature/fetch/state",
		"internal/mail/sieve/*", "node/*", "egress", "backup"} {
		names, _ := filepath.Glob("../" + folder + "/*.go")
		for _, name := range names {
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(name, "_test.go") {
				source.Write(data)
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
