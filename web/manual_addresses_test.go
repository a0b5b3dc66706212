package web

import (
	"io/fs"
	"net/http"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"trivet/docs"
)

// manualReader opens addresses of the real manual.
type manualReader struct {
	*testShell
	pages map[string]string // by path
}

func newManualReader(t *testing.T) manualReader {
	return manualReader{newTestShellWith(t, docs.Manual), map[string]string{}}
}

// open returns the page at an address, and fails the test unless it has the address's anchor once.
func (m manualReader) open(address string) string {
	m.t.Helper()
	page, anchor, _ := strings.Cut(address, "#")
	if m.pages[page] == "" {
		r, body := m.do("GET", page, nil)
		if r.StatusCode != http.StatusOK {
			m.t.Errorf("%s: status %d, want %v", page, r.StatusCode, http.StatusOK)
		}
		m.pages[page] = body
	}

	if n := strings.Count(m.pages[page], ` id="`+anchor+`"`); anchor != "" && n != 1 {
		m.t.Errorf("%s has the anchor #%s %d times", page, anchor, n)
	}
	return m.pages[page]
}

func TestProductLinksToTheManual(t *testing.T) {
	m := newManualReader(t)
	link := regexp.MustCompile(`"(/docs[\w/#-]*)"`)
	err := fs.WalkDir(os.DirFS("."), ".", func(name string, _ fs.DirEntry, err error) error {
		isSource := path.Ext(name) == ".html" || path.Ext(name) == ".go"
		if err != nil || !isSource || strings.HasSuffix(name, "_test.go") {
			return err
		}

		source, err := os.ReadFile(name)
		for _, match := range link.FindAllStringSubmatch(string(source), -1) {
			m.open(match[1])
		}
		return err
	})
	if err != nil || len(m.pages) == 0 {
		t.Fatalf("%d pages: %v, want some", len(m.pages), err)
	}
}

func TestGuidesOfTheManualHavePictures(t *testing.T) {
	m := newManualReader(t)
	picture := regexp.MustCompile(`<img src="(/docs/images/[^"]+)" alt="[^"]`)
	for _, guide := range []string{"/docs", "/docs/how-it-works", "/docs/three-nodes", "/docs/query"} {
		found := picture.FindAllStringSubmatch(m.open(guide), -1)
		if found == nil {
			t.Errorf("%s has no picture with a description", guide)
		}

		for _, match := range found {
			if r, _ := m.do("GET", match[1], nil); !strings.HasPrefix(r.Header.Get("Content-Type"), "image/") {
				t.Errorf("%s: status %d, %s, want the prefix image/", match[1], r.StatusCode, r.Header.Get("Content-Type"))
			}
		}
	}
}

func TestManualServesOnlyPagesForUsers(t *testing.T) {
	m := newManualReader(t)
	for _, name := range []string{"architecture", "testing", "images", "images/", "images/%2e%2e/query.md"} {
		if r, _ := m.do("GET", "/docs/"+name, nil); r.StatusCode == http.StatusOK {
			t.Errorf("%s is served", name)
		}
	}
}
