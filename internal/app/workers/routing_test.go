package workers

import (
	"slices"
	"strings"
	"testing"
)

func exists(name string) bool {
	return slices.Contains(strings.Fields(
		"/index.html /file.html /dir/index.html /both.html /both/index.html /a.css /dir/404.html"), name)
}

func TestHTMLHandling(t *testing.T) {
	// The path that serves the file for auto, force, drop and none.
	for asked, want := range map[string][4]string{
		"/":                {"/", "/", "/", ""},
		"/index.html":      {"/", "/", "/", "/index.html"},
		"/file":            {"/file", "/file/", "/file", ""},
		"/file/":           {"/file", "/file/", "/file", ""},
		"/file.html":       {"/file", "/file/", "/file", "/file.html"},
		"/file/index.html": {"/file", "/file/", "/file", ""},
		"/dir":             {"/dir/", "/dir/", "/dir", ""},
		"/dir/index":       {"/dir/", "/dir/", "/dir", ""},
		"/dir.html":        {"/dir/", "/dir/", "/dir", ""},
		"/both.html":       {"/both", "/both.html", "/both", "/both.html"},
		"/a.css":           {"/a.css", "/a.css", "/a.css", "/a.css"},
		"/a.css/":          {},
	} {
		for i, mode := range []string{AutoSlash, ForceSlash, DropSlash, None} {
			if _, got := (Routing{HTML: mode}).Find(asked, exists); got != want[i] {
				t.Errorf("%s with %s: %q, want %q", asked, mode, got, want[i])
			}
		}
	}
}

func TestFallback(t *testing.T) {
	for _, c := range [][3]string{{SinglePage, "/a/b.js", "/index.html"}, {None, "/dir/a", ""},
		{ErrorPage, "/dir/a/b", "/dir/404.html"}, {ErrorPage, "/other/a", ""}} {
		if got := (Routing{NotFound: c[0]}).Fallback(c[1], exists); got != c[2] {
			t.Errorf("%v: %q", c, got)
		}
	}
}

func TestToWorker(t *testing.T) {
	r := Routing{WorkerFirst: []string{"!/api/*/doc*.pdf", "/api/*", "/login"}}
	for name, want := range map[string][2]bool{"/api/a/b": {true, true}, "/login": {true, true},
		"/api/a/b/doc1.pdf": {false, true}, "/api/doc.pdf": {true, true}, "/api": {}, "/login/a": {}} {
		if worker, matched := r.ToWorker(name); [2]bool{worker, matched} != want {
			t.Errorf("%s: %v, %v", name, worker, matched)
		}
	}
}
