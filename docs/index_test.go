package docs

import (
	"io/fs"
	"strings"
	"testing"
)

func TestEveryPageIsListed(t *testing.T) {
	for list, pattern := range map[string]string{"README.md": "howto/*.md", "reference.md": "reference/*.md"} {
		text, err := Manual.ReadFile(list)
		pages, _ := fs.Glob(Manual, pattern) // the pattern is valid
		if err != nil || pages == nil {
			t.Fatalf("%d pages for %s: %v", len(pages), list, err)
		}
		for _, page := range pages {
			if !strings.Contains(string(text), "]("+page+")") {
				t.Errorf("%s does not list %s", list, page)
			}
		}
	}
}
