package web

import (
	"context"
	"html/template"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync"

	"trivet/internal/web/docsearch"
	"trivet/internal/web/manual"
)

// manualPage holds the data of a page of the manual or of a search.
type manualPage struct {
	Parts []manual.Part
	Text  template.HTML
	Asked string // the search query
	Found []docsearch.Hit
}

// OnlyNear reports whether no hit has all words of the query.
func (p manualPage) OnlyNear() bool {
	return !slices.ContainsFunc(p.Found, func(h docsearch.Hit) bool { return h.Complete })
}

func (s *Shell) mountManual(files fs.FS) {
	load := sync.OnceValue(func() *manual.Manual { return manual.Read(files) })
	find := func(_ context.Context, _ *Visit, text string, _ int) (hits []SearchHit, _ error) {
		for _, section := range load().Listed(text) {
			hits = append(hits, SearchHit{Title: section.Title, Path: section.Path})
		}
		return hits, nil
	}

	show := func(w http.ResponseWriter, r *http.Request, v *Visit) error {
		m := load()
		if file := strings.TrimPrefix(r.URL.Path, manual.Path+"/"); m.IsPicture(file) {
			http.ServeFileFS(w, r, files, file)
			return nil
		}

		entry := m.Page(r.URL.Path)
		if entry == nil {
			return errNoPage
		}

		data, err := fs.ReadFile(files, entry.File)
		if err != nil {
			return err
		}

		text := markdown(string(data), func(target string) string { return m.Link(entry.File, target) })
		page := manualPage{Parts: m.Parts, Text: text}
		return s.Render(w, r, v, View{Title: entry.Title, Page: s.pages.manual, Data: page})
	}

	s.AddSearch(SearchSource{Order: 9, Commands: []NavItem{{Path: manual.Path, Label: "layout.docs"}},
		Action: NavItem{Path: manual.Path + "/search?q=", Label: "search.in-manual"}})
	s.AddSearch(SearchSource{Label: "layout.docs", Icon: "report", Order: 9, Find: find})
	s.Mount("GET "+manual.Path, Access{}, show)
	s.Mount("GET "+manual.Path+"/", Access{}, show)
	s.Mount("GET "+manual.Path+"/components", Access{}, s.showComponents(files))

	s.Mount("GET "+manual.Path+"/search", Access{}, func(w http.ResponseWriter, r *http.Request, v *Visit) error {
		m := load()
		asked := r.URL.Query().Get("q")
		found, err := m.Search(asked)
		if err != nil {
			return err
		}
		return s.Render(w, r, v, View{Title: "manual.search", Page: s.pages.manual, Data: manualPage{Parts: m.Parts, Asked: asked, Found: found}})
	})
}
