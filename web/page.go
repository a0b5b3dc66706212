package web

import (
	"bytes"
	"embed"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"

	"trivet/internal/base/sidebar"
)

//go:embed templates
var ownTemplates embed.FS

//go:embed assets
var ownAssets embed.FS

// layoutName names the root template of every page.
const layoutName = "layout.html"

// pages holds the shell's own templates.
type pages struct {
	login, account, manual, problem, opening, question, second, security, enrol, shown *template.Template
}

func (s *Shell) ownPages() pages {
	own := func(name string) *template.Template {
		return s.LazyPage(ownTemplates, "templates/"+name+".html")
	}
	return pages{login: own("login"), account: own("account"), manual: own("manual"), problem: own("problem"),
		opening: own("opening"), question: own("question"), second: own("second"), security: own("security"),
		enrol: own("enrol"), shown: own("shown")}
}

// View describes a page to render.
type View struct {
	Title  string // a key of the catalogue, or a text
	Page   *template.Template
	Data   any
	Status int  // 0: 200
	Narrow bool // limit the width, for a form or a text
	// App makes the page fill the window. Its template then defines "app", including <main
	// id="content">, instead of "content". Its sidebar has the id "side" and the popover attribute.
	App     bool
	Styles  []string // asset names of additional style sheets
	Modules []string // asset names of scripts
	// Refusal is the reason why the posted form was refused, or nil. It is repeated beside its field.
	Refusal error
}

// pageContext is the value that page templates are executed with.
type pageContext struct {
	*Visit
	Data   any
	View   View
	Path   string
	Posted bool            // the page answers a form without a redirect, as when it adds a row to an editor
	Side   []sidebar.Group // the links of the side bar, if the shell has any for this page
	Nav    template.HTML   // the links to the sections
	url    *url.URL
	shell  *Shell
}

// Title returns the page's translated title.
func (p pageContext) Title() string { return p.T(p.View.Title) }

// With returns a copy with different Data, for a nested template.
func (p pageContext) With(data any) pageContext {
	p.Data = data
	return p
}

// navigation returns the links to the sections that the visitor may see. It is written in Go because a
// template loop would cost every page dozens of reflective calls.
func (p pageContext) navigation() template.HTML {
	var b strings.Builder
	for _, item := range *p.shell.nav.Load() {
		if !item.visibleTo(p.Visit) {
			continue
		}
		b.WriteString(`<a href="` + template.HTMLEscapeString(item.Path) + `"`)
		if p.Current(item.Path) {
			b.WriteString(` aria-current="page"`)
		}
		b.WriteString(" data-plain>" + template.HTMLEscapeString(p.T(item.Label)) + "</a>\n")
	}
	return template.HTML(b.String())
}

// Current reports whether the page being rendered is at or below path.
func (p pageContext) Current(path string) bool {
	return below(p.Path, path)
}

// Render executes the view's template inside the layout and writes the response.
func (s *Shell) Render(w http.ResponseWriter, r *http.Request, v *Visit, view View) error {
	var b bytes.Buffer
	data := pageContext{Visit: v, Data: view.Data, View: view, Path: r.URL.Path, Posted: r.Method == http.MethodPost,
		Side: s.side(r, v), url: r.URL, shell: s}
	data.Nav = data.navigation()

	page, err := s.localized.page(view.Page, v)
	if err != nil {
		return err
	}
	if err := page.ExecuteTemplate(&b, layoutName, data); err != nil {
		return err
	}

	sendPage(w, r, finishForms(b.Bytes(), r, v, view.Refusal), view.Status)
	return nil
}

// minZipped is the size of the smallest page that is compressed, in bytes.
const minZipped = 1400

// pageZippers pools gzip writers at the fastest level, since each page is sent only once.
var pageZippers = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(io.Discard, gzip.BestSpeed) // the level is valid
	return w
}}

// sendPage writes a page, compressed if the browser accepts gzip. Pages have no CSRF token that
// their compressed length could reveal: cross-origin forms are detected by request headers.
func sendPage(w http.ResponseWriter, r *http.Request, page []byte, status int) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Vary", "Accept-Language, Accept-Encoding, Cookie")
	if status == 0 {
		status = http.StatusOK
	}

	if len(page) < minZipped || !acceptsGzip(r.Header.Get("Accept-Encoding")) {
		w.WriteHeader(status)
		_, _ = w.Write(page) // fails only when the client has gone away
		return
	}

	w.Header().Set("Content-Encoding", "gzip")
	w.WriteHeader(status)
	z := pageZippers.Get().(*gzip.Writer)
	defer pageZippers.Put(z)

	z.Reset(w)
	_, _ = z.Write(page)
	_ = z.Close()
}

// Back returns the URL to which the buttons for the language and the theme return.
func (p pageContext) Back() string { return p.url.RequestURI() }
