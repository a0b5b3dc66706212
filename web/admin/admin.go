package admin

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"html/template"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/concurrent"
	"trivet/internal/base/crypt"
	"trivet/internal/mail/route"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

//go:embed assets
var assets embed.FS

// Operations runs the same named operations as the command line. [Operations.Operate] runs one on
// behalf of an account; in and out are its JSON input and result.
type Operations interface {
	Operate(ctx context.Context, by storage.Account, name string, in, out any) error

	// The checks of the setup wizard.
	CheckDomain(ctx context.Context, domain string) ([]web.SetupRecord, error)
	Certificate(ctx context.Context) (web.SetupCertificate, error)
}

// Store provides the data that pages read without an operation. [storage.Store] implements it.
type Store interface {
	AdministeredDomains(ctx context.Context, account int64) ([]string, error)
	AccountByAddress(ctx context.Context, address string) (storage.Account, error)
	DomainAdministrators(ctx context.Context, domain string) ([]string, error)
	OpenSQL(ctx context.Context, user storage.SQLUser, name string, consistency storage.Consistency) (storage.SQLSession, error)
	GuardPrivileged(ctx context.Context, actor int64, names ...string) error
}

// Admin serves the administration pages.
type Admin struct {
	shell    *web.Shell
	ops      Operations
	store    Store
	now      func() time.Time
	sections []*section
	actions  map[string]action

	checkedDomains concurrent.Map // by domain, whether the overview last found its DNS records right
}

// New mounts the administration on a shell.
func New(shell *web.Shell, ops Operations, store Store, now func() time.Time) (*Admin, error) {
	a := &Admin{shell: shell, ops: ops, store: store, now: now, sections: allSections(), actions: allActions()}

	if err := shell.AddAssets(assets, "assets"); err != nil {
		return nil, err
	}
	for _, r := range a.sections {
		r.page = shell.LazyPage(templates, r.files()...)
		access := web.Access{Role: web.User, Body: r.body, Edits: r.body == 0}
		shell.Mount("GET "+r.path, access, a.handler(r, a.show))
		shell.Mount("POST "+r.path, access, a.handler(r, a.do))
	}
	a.mountOwnTrace()
	shell.AddNav(web.NavItem{Path: "/admin", Label: "admin.title", Role: web.User, Unless: a.outsider})
	shell.AddSearch(a.searchSource())
	return a, nil
}

// outsider reports whether the visitor administers nothing.
func (a *Admin) outsider(v *web.Visit) bool {
	if v.Account.Admin {
		return false
	}
	domains, err := a.store.AdministeredDomains(context.Background(), v.Account.ID)
	return err != nil || len(domains) == 0
}

// handler wraps next so that only administrators who may see the section reach it.
func (a *Admin) handler(section *section, next func(http.ResponseWriter, *call, *section) error) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		c, err := a.call(r, v)
		switch {
		case err != nil:
			return err
		case c.scope.all || section.scoped:
			return next(w, c, section)
		case section.path == "/admin":
			http.Redirect(w, r, "/admin/domains", http.StatusSeeOther)
			return nil
		}
		return &storage.Error{Op: "administer", Kind: storage.KindDenied, Hint: "this is for administrators of the whole system"}
	}
}

// call is one request to the administration.
type call struct {
	*web.Visit
	ops   Operations
	store Store
	scope scope
	req   *http.Request
	now   time.Time

	checkedDomains *concurrent.Map // of the Admin

	Removed []removedRow // what the page offers to restore

	// The outcome of an action, which its page shows.
	Done    string // the action's name
	About   string
	Problem error
	Result  map[string]any
	Secret  string     // a generated password, shown only once
	Form    url.Values // the submitted form, to fill in again
	reach   []string   // see noteReach
}

func (a *Admin) call(r *http.Request, v *web.Visit) (*call, error) {
	c := &call{Visit: v, ops: a.ops, store: a.store, req: r, now: a.now(),
		checkedDomains: &a.checkedDomains,
		Form:           url.Values{}, scope: scope{all: v.Account.Admin}}
	if c.scope.all {
		return c, nil
	}
	domains, err := a.store.AdministeredDomains(r.Context(), v.Account.ID)
	if err == nil && len(domains) == 0 {
		err = &storage.Error{Op: "administer", Kind: storage.KindDenied, Hint: "ask an administrator"}
	}
	c.scope.domains = domains
	return c, err
}

// query returns a trimmed URL parameter.
func (c *call) query(name string) string { return strings.TrimSpace(c.req.URL.Query().Get(name)) }

// ask runs an operation as the visitor.
func (c *call) ask(name string, in, out any) error {
	return c.ops.Operate(c.req.Context(), c.Account, name, in, out)
}

// question is a read-only operation with its input and the destination of its result.
type question struct {
	op      string
	in, out any
}

func (c *call) askAll(all []question) error {
	for _, q := range all {
		if err := c.ask(q.op, q.in, q.out); err != nil {
			return err
		}
	}
	return nil
}

// view is the .Data of the administration's templates.
type view struct {
	*call
	Groups []group
	Tabs   []*section // the pages that share this one's entry in the sidebar
	Data   any
	Title  string
}

// group is a part of the sidebar with its sections.
type group struct {
	Label string
	Rooms []*section
}

// Everything reports whether the visitor is a system administrator.
func (v view) Everything() bool { return v.scope.all }

// In reports whether the current page is at or below a sidebar path.
func (v view) In(path string) bool {
	if len(v.Tabs) > 0 {
		return path == v.Tabs[0].path
	}
	return v.req.URL.Path == path || path != "/admin" && strings.HasPrefix(v.req.URL.Path, path+"/")
}

// To returns the URL of the page for a named item in a section.
func (v view) To(section, name string) string {
	return "/admin/" + section + "/" + url.PathEscape(name)
}

// With returns the current query with one parameter changed. An empty value removes it.
func (v view) With(name, value string) string {
	q := v.req.URL.Query()
	q.Del("done")
	q.Del("about")
	q.Del("cleared")
	q.Del("remaining")
	q.Del("reach")
	q.Del("after") // a changed filter starts at the first page
	q.Set(name, value)
	if value == "" {
		q.Del(name)
	}
	return "?" + q.Encode()
}

// Refused reports whether the given action has just failed with that value in a field. The page
// then offers to force it.
func (v view) Refused(action, field, value string) bool {
	return v.Problem != nil && v.Form.Get("do") == action && v.Form.Get(field) == value
}

// Opens reports whether the address asks for a folded form, as the links in a page's menu do.
func (v view) Opens(name string) bool { return v.query("open") == name }

// Acted reports whether the page answers an action whose name has a prefix.
func (v view) Acted(prefix string) bool {
	return strings.HasPrefix(cmp.Or(v.Done, v.Form.Get("do")), prefix)
}

// Self returns the page's address without its query. A form that is posted there is folded again.
func (v view) Self() string { return v.req.URL.EscapedPath() }

func (a *Admin) show(w http.ResponseWriter, c *call, section *section) error {
	if c.req.Method == http.MethodGet { // a form is posted to the URL that told of the last success
		c.Done, c.About = c.query("done"), c.query("about")
	}
	if _, known := a.actions[c.Done]; !known {
		c.Done, c.About = "", ""
	}
	data, err := section.load(c)
	if err != nil {
		return err
	}
	v := view{call: c, Data: data, Title: section.Label, Groups: a.groups(c), Tabs: a.tabs(c, section)}
	if v.Title == "" {
		v.Title = c.req.PathValue("name")
	}
	status := http.StatusOK
	if c.Problem != nil {
		status = web.StatusOf(c.Problem)
	}
	return a.shell.Render(w, c.req, c.Visit, web.View{Title: v.Title, Page: section.page, Data: v, Status: status,
		App: section.step == "", Narrow: section.step != "", Refusal: c.Problem,
		Styles: []string{"admin.css", "lines.css"}, Modules: []string{"admin.js", "save.js"}})
}

// groups returns the sidebar sections that the visitor may see.
func (a *Admin) groups(c *call) []group {
	var all []group
	for _, r := range a.sections {
		if r.Sign == "" || !c.scope.all && !r.scoped {
			continue
		}
		if len(all) == 0 || r.group != all[len(all)-1].Label {
			all = append(all, group{Label: r.group})
		}
		last := &all[len(all)-1]
		last.Rooms = append(last.Rooms, r)
	}
	return all
}

// tabs returns the pages under the same entry of the sidebar, if the visitor may see several.
func (a *Admin) tabs(c *call, of *section) (all []*section) {
	for _, r := range a.sections {
		if cmp.Or(r.tabOf, r.path) == cmp.Or(of.tabOf, of.path) && (c.scope.all || r.scoped) {
			all = append(all, r)
		}
	}
	if len(all) == 1 {
		return nil
	}
	return all
}

// maxFormMemory is how many bytes of a form's uploads are held in memory.
const maxFormMemory = 1 << 20

// do runs the posted action, then shows or redirects to its page.
func (a *Admin) do(w http.ResponseWriter, c *call, section *section) error {
	r := c.req
	if err := r.ParseMultipartForm(crypt.FormMemory(maxFormMemory)); err != nil && !errors.Is(err, http.ErrNotMultipart) {
		return err
	}
	f := form{r.PostForm, r.MultipartForm, c.Zone}
	if f.text("do") == "account-add" && f.text("invite_to") != "" && f.Get("password") == "" { // Enter presses the first button
		f.Values["do"] = []string{"account-add-invite", "account-add"} // as the second button sends it
	}

	name := f.text("do")
	act, known := a.actions[name]
	if !known {
		return &storage.Error{Op: "administer", Kind: storage.KindInvalid, Hint: "go back and try again"}
	}

	err := c.permits(act, f)
	if err == nil {
		err = act.confirm(c, f)
	}
	if err == nil {
		err = c.run(act, f)
	}
	if errors.As(err, new(*web.Question)) {
		return err
	}
	if err != nil {
		c.Problem, c.Form, c.Secret = err, r.PostForm, ""
		return a.show(w, c, section)
	}

	c.Done = name
	if act.subject != nil {
		c.About = act.subject(f)
	}
	if act.show || c.Secret != "" {
		c.Form = r.PostForm
		return a.show(w, c, section)
	}
	back, query := r.URL.EscapedPath(), r.URL.Query()
	if act.gone != "" {
		back, query = act.gone, url.Values{}
	}
	if domain, err := storage.CanonicalDomain(f.text(act.created)); act.created != "" && err == nil {
		back, query = "/admin/domains/"+url.PathEscape(domain), url.Values{}
	}
	query.Set("done", name)
	query.Set("about", c.About)
	c.passMentions(query)
	query["reach"] = c.reach
	http.Redirect(w, r, back+"?"+query.Encode(), http.StatusSeeOther)
	return nil
}

// run runs the operation of an action, and keeps its result.
func (c *call) run(act action, f form) error {
	in, err := act.input(c, f)
	if err != nil {
		return err
	}

	var changes []route.Change
	err = c.ops.Operate(route.Collect(c.req.Context(), &changes), c.Account, act.op, in, &c.Result)
	c.noteReach(changes)
	return err
}

// section is a page of the administration.
type section struct {
	path     string // ServeMux pattern without the method
	Label    string // catalogue key of the title; empty: the name in the URL
	Sign     string // icon name; empty: the page is not in the sidebar
	group    string // catalogue key of its group in the sidebar
	entry    string // catalogue key of its name in the sidebar; empty: Label
	tabOf    string // path of the section whose entry in the sidebar it shares
	template string
	step     string // template of a step of the setup wizard, which may use parts of template
	scoped   bool   // also open to domain administrators
	body     int64  // form size limit in bytes; 0: web.DefaultBody
	load     func(c *call) (any, error)
	page     *template.Template
}

// files returns the names of the section's template files.
func (r *section) files() []string {
	files := []string{"templates/frame.html"}
	if r.template != "" {
		files = append(files, "templates/"+r.template+".html")
	}
	if r.step != "" {
		files = append(files, "templates/wizard.html", "templates/"+r.step+".html")
	}
	return files
}

// Entry returns the catalogue key of the section's name in the sidebar.
func (r *section) Entry() string { return cmp.Or(r.entry, r.Label) }

// Path returns the section's URL path.
func (r *section) Path() string { return r.path }

// part holds the data of a template that several pages share, with the visitor for translations.
type part struct {
	*web.Visit
	Data any
	now  time.Time
}

// Of wraps data for a shared template.
func (v view) Of(data any) part { return part{v.Visit, data, v.now} }

// With returns a copy with other data, for a nested template.
func (p part) With(data any) part {
	p.Data = data
	return p
}

// When formats t briefly, for a list.
func (p part) When(t time.Time) string { return p.Visit.When(t, p.now) }

// Percent formats a probability threshold. In a spam policy, 1 means never and 0 means inherited.
func (v view) Percent(p float64) string {
	switch {
	case p == 0:
		return "–"
	case p >= 1:
		return v.T("admin.never")
	}
	return v.Decimal(strconv.FormatFloat(math.Round(p*1000)/10, 'f', -1, 64)) + " %"
}

// Date formats the UTC day of a report.
func (c *call) Date(t time.Time) string {
	year, month, day := t.UTC().Date()
	other := time.Date(c.now.Year(), time.January, 1, 0, 0, 0, 0, c.Zone) // any other day of this year, or When would show a time
	if month == time.January && day == 1 {
		other = other.AddDate(0, 0, 1)
	}
	return c.When(time.Date(year, month, day, 0, 0, 0, 0, c.Zone), other)
}

// Day formats t for a date field. The zero time gives "".
func (v view) Day(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.In(v.Zone).Format(time.DateOnly)
}
