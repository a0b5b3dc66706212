package web

import (
	"html/template"
	"io/fs"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// Folding changes no byte of a page, in any context or language, and leaves nothing to call.
func TestLocalizedPages(t *testing.T) {
	const text = `<a href="/?q={{asset "a"}}" title="{{asset "a"}}">{{.T "layout.save"}}</a>` +
		`{{with .Theme}}{{.}}{{$.T "layout.menu"}}{{template "part"}}{{end}}{{.T .Theme}}` +
		`{{define "part"}}{{asset "a"}}<script>f({{asset "a"}})</script>{{end}}`
	calls := 0
	funcs := template.FuncMap{"asset": func(string) string { calls++; return `<"'& +>` }}

	plain := template.Must(template.New(layoutName).Funcs(funcs).Parse(text))
	page := template.Must(plain.Clone())
	var l templateCache
	for code := range catalogues() {
		render := func(page *template.Template) string {
			var out strings.Builder
			if err := page.Execute(&out, &Visit{Language: code, Theme: "<b>"}); err != nil {
				t.Fatal(err)
			}
			return out.String()
		}

		want := render(plain)
		l.page(page, &Visit{Language: code})

		calls = 0
		if got := render(template.Must(l.page(page, &Visit{Language: code}))); got != want || calls != 0 {
			t.Errorf("%s, with %d calls:\n%s\nwant\n%s", code, calls, got, want)
		}
	}
}

func TestLazyPageIsParsedWhenShown(t *testing.T) {
	shell := newTestShell(t).shell
	files := fstest.MapFS{"late.html": {Data: []byte("{{")}}

	page := shell.LazyPage(files, "late.html")
	show := func() (string, error) {
		w := httptest.NewRecorder()
		err := shell.Render(w, httptest.NewRequest("GET", "/", nil), &Visit{Language: "en"},
			View{Title: "layout.menu", Page: page, Data: "<b>"})
		return w.Body.String(), err
	}

	if _, err := show(); err == nil || !strings.Contains(err.Error(), "late.html") {
		t.Errorf("a broken page: %v", err)
	}

	files["late.html"] = &fstest.MapFile{Data: []byte(`{{define "content"}}late {{.Data}}{{end}}`)}
	if got, err := show(); err != nil || !strings.Contains(got, "late &lt;b&gt;") {
		t.Errorf("got %s, %v, want it to contain late &lt;b&gt;", got, err)
	}
}

func TestLazyPageNeedsItsFilesAtOnce(t *testing.T) {
	shell := newTestShell(t).shell
	defer func() {
		if got := recover(); got != "web: no template lsit.html" {
			t.Errorf("a misspelt name: %v, want web: no template lsit.html", got)
		}
	}()
	shell.LazyPage(fstest.MapFS{"frame.html": {}, "list.html": {}}, "frame.html", "lsit.html")
}

// Anybody may ask for the page of components, so a request must leave nothing behind.
func TestComponentsAreParsedOnce(t *testing.T) {
	shell := newTestShell(t).shell
	show := shell.showComponents(fstest.MapFS{
		"components.html": {Data: []byte(`{{define "content"}}{{end}}`)}})
	before := shell.localized.made.Load()

	for range 3 {
		err := show(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil), &Visit{Language: "en"})
		if err != nil {
			t.Fatal(err)
		}
	}

	if made := shell.localized.made.Load() - before; made != 1 {
		t.Errorf("three requests made %d copies of the page, want 1", made)
	}
}

// Pages are parsed on first use, so only this test finds a syntax error in a rarely shown one.
func TestAllTemplatesParse(t *testing.T) {
	shell, files := newTestShell(t).shell, os.DirFS(".")
	for _, pattern := range []string{"templates/*.html", "*/templates/*.html"} {
		names, err := fs.Glob(files, pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("%s: no files, %v", pattern, err)
		}

		for _, name := range names {
			if _, err := shell.Page(files, name); err != nil {
				t.Error(err)
			}
		}
	}
}
