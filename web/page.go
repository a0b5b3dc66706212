package web

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"

	"trivet/storage"
)

//go:embed templates
var ownTemplates embed.FS

//go:embed assets
var ownAssets embed.FS

// layoutName is the template that every page begins with.
const layoutName = "layout.html"

// pages are the shell's own.
type pages struct {
	login, account, manual, problem, second, security, enrol, shown *template.Template
}

func (s *Shell) ownPages() pages {
	own := func(name string) *template.Template {
		return s.LazyPage(ownTemplates, "templates/"+name+".html")
	}
	return pages{login: own("login"), account: own("account"), manual: own("manual"), problem: own("problem"),
		second: own("second"), security: own("security"), enrol: own("enrol"), shown: own("shown")}
}

// View is a page to be shown.
type View struct {
	Title  string // a key of the catalogue, or a text
	Page   *template.Template
	Data   any
	Status int  // 0: 200
	Narrow bool // a form or a text: not over the whole width
	// App: the page is an application that fills the window. Its template defines
	// "app", with the <main id="content"> and what is in it, instead of "content";
	// its side bar has the id "side" and the attribute popover.
	App     bool
	Styles  []string // further style sheets, by the names of their assets
	Modules []string // scripts, by the names of their assets
}

// sight is what templates see: .Visit, .Data, and the methods.
type sight struct {
	*Visit
	Data  any
	View  View
	Path  string
	url   *url.URL
	shell *Shell
}

// Title is that of the page.
func (s sight) Title() string { return s.T(s.View.Title) }

// With is the same for a template that shows a piece of the data.
func (s sight) With(data any) sight {
	s.Data = data
	return s
}

// Nav links to the rooms that whoever visits may see. A loop of the template would cost every page
// dozens of calls by reflection.
func (s sight) Nav() template.HTML {
	var b strings.Builder
	for _, item := range *s.shell.nav.Load() {
		if !item.leads(s.Visit) {
			continue
		}
		b.WriteString(`<a href="` + template.HTMLEscapeString(item.Path) + `"`)
		if s.Current(item.Path) {
			b.WriteString(` aria-current="page"`)
		}
		b.WriteString(">" + template.HTMLEscapeString(s.T(item.Label)) + "</a>\n")
	}
	return template.HTML(b.String())
}

// Current reports whether a page is in a room.
func (s sight) Current(path string) bool {
	return s.Path == path || strings.HasPrefix(s.Path, path+"/")
}

// Render shows a page.
func (s *Shell) Render(w http.ResponseWriter, r *http.Request, v *Visit, view View) error {
	var b bytes.Buffer
	seen := sight{Visit: v, Data: view.Data, View: view, Path: r.URL.Path, url: r.URL, shell: s}
	page, err := s.localized.page(view.Page, v.Language)
	if err != nil {
		return err
	}
	if err := page.ExecuteTemplate(&b, layoutName, seen); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Vary", "Accept-Language, Accept-Encoding, Cookie")
	sendPage(w, r, b.Bytes(), view.Status)
	return nil
}

// minZipped is the shortest page that is compressed, in octets.
const minZipped = 1400

// pageZippers compress pages: quickly, for each is made once and sent once.
var pageZippers = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(io.Discard, gzip.BestSpeed) // the level is valid
	return w
}}

// sendPage sends a page, compressed if the browser takes that. No page has a secret that who sees its length could guess: forms are told from
// those of other sites by what the browser says, not by a token.
func sendPage(w http.ResponseWriter, r *http.Request, page []byte, status int) {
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

// problem is a page that says why there is no other.
type problem struct {
	Text   string
	Detail string
	Node   string // what the node says, in English
}

// kinds are what storage's errors are to a page: its status, and the text "wrong.WORD".
var kinds = map[storage.Kind]struct {
	status int
	word   string
}{
	storage.KindNotFound: {http.StatusNotFound, "missing"}, storage.KindExists: {http.StatusConflict, "exists"}, storage.KindInvalid: {http.StatusBadRequest, "invalid"},
	storage.KindOverQuota: {http.StatusInsufficientStorage, "quota"}, storage.KindHasChildren: {http.StatusConflict, "children"},
	storage.KindTooLarge: {http.StatusRequestEntityTooLarge, "large"}, storage.KindUnavailable: {http.StatusServiceUnavailable, "unavailable"},
	storage.KindUnknown: {http.StatusServiceUnavailable, "unknown"}, storage.KindDiskFull: {http.StatusInsufficientStorage, "disk"},
	storage.KindNoQuorum: {http.StatusServiceUnavailable, "quorum"}, storage.KindDenied: {http.StatusForbidden, "denied"},
	storage.KindLimited: {http.StatusTooManyRequests, "limited"},
}

// texts are what is said of a status.
var texts = map[int]string{
	http.StatusNotFound: "problem.not-found", http.StatusForbidden: "problem.forbidden", http.StatusUnauthorized: "problem.logged-out",
	http.StatusServiceUnavailable: "problem.unavailable", http.StatusRequestEntityTooLarge: "problem.too-large",
	http.StatusInternalServerError: "problem.internal",
}

// StatusOf is the status of a page that shows an error beside what it is about.
func StatusOf(err error) int {
	var typed *storage.Error
	if errors.As(err, &typed) && kinds[typed.Kind].status != 0 {
		return kinds[typed.Kind].status
	}
	return http.StatusInternalServerError
}

// fail shows why there is no page. What is not the visitor's doing is logged, and not shown.
func (s *Shell) fail(w http.ResponseWriter, r *http.Request, v *Visit, err error) {
	if v == nil {
		v = &Visit{Language: languageOf(""), Zone: time.Local}
	}
	status := http.StatusInternalServerError
	var p problem
	var typed *storage.Error
	var tooLarge *http.MaxBytesError
	switch {
	case errors.Is(err, errNoPage):
		status = http.StatusNotFound
	case errors.Is(err, errNotForYou):
		status = http.StatusForbidden
	case errors.Is(err, errLoggedOut):
		status = http.StatusUnauthorized
	case errors.As(err, &tooLarge):
		status = http.StatusRequestEntityTooLarge
	case errors.As(err, &typed) && kinds[typed.Kind].status != 0:
		status = kinds[typed.Kind].status
		p.Detail, p.Node = v.Wrong(typed)
	}
	if status == http.StatusInternalServerError {
		s.log.Error("web page failed", "path", r.URL.Path, "error", err)
	}
	p.Text = v.T(cmp.Or(texts[status], "problem.refused"))
	if texts[status] != "" && p.Node != "" {
		p.Detail = "" // the kind is in the text
	}
	if err := s.Render(w, r, v, View{Title: "problem.title", Page: s.pages.problem, Data: p, Status: status, Narrow: true}); err != nil {
		s.log.Error("the page of an error failed", "error", err)
		answer(w, http.StatusInternalServerError, "internal error")
	}
}
