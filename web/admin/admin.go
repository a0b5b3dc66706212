package admin

import (
	"context"
	"embed"
	"errors"
	"html/template"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

//go:embed assets
var assets embed.FS

// Operations is what the administration can do. [Operations.Operate] asks for the operation of a name, as the command line
// does, in the name of an account; in and out are its JSON.
type Operations interface {
	Operate(ctx context.Context, by storage.Account, name string, in, out any) error
}

// Store is what the rooms read without an operation; [storage.Store] is one.
type Store interface {
	AdministeredDomains(ctx context.Context, account int64) ([]string, error)
	AccountByAddress(ctx context.Context, address string) (storage.Account, error)
	DomainAdministrators(ctx context.Context, domain string) ([]string, error)
	OpenSQL(ctx context.Context, user storage.SQLUser, name string, consistency storage.Consistency) (storage.SQLSession, error)
}

// Admin is the administration of a shell.
type Admin struct {
	shell   *web.Shell
	ops     Operations
	store   Store
	now     func() time.Time
	rooms   []*room
	actions map[string]action
	sure    *template.Template // asks before what cannot be taken back
}

// New mounts the administration on a shell.
func New(shell *web.Shell, ops Operations, store Store, now func() time.Time) (*Admin, error) {
	a := &Admin{shell: shell, ops: ops, store: store, now: now, rooms: allRooms(), actions: allActions()}
	if err := shell.AddAssets(assets, "assets"); err != nil {
		return nil, err
	}
	a.sure = shell.LazyPage(templates, "templates/frame.html", "templates/sure.html")
	for _, r := range a.rooms {
		r.page = shell.LazyPage(templates, "templates/frame.html", "templates/"+r.template+".html")
		access := web.Access{Role: web.User, Body: r.body}
		shell.Mount("GET "+r.path, access, a.handler(r, a.show))
		shell.Mount("POST "+r.path, access, a.handler(r, a.do))
	}
	shell.AddNav(web.NavItem{Path: "/admin", Label: "admin.title", Role: web.User, Unless: a.outsider})
	return a, nil
}

// outsider reports whether the administration has nothing for an account.
func (a *Admin) outsider(v *web.Visit) bool {
	if v.Account.Admin {
		return false
	}
	domains, err := a.store.AdministeredDomains(context.Background(), v.Account.ID)
	return err != nil || len(domains) == 0
}

// handler lets those into a room whom it is for.
func (a *Admin) handler(room *room, next func(http.ResponseWriter, *call, *room) error) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		c, err := a.call(r, v)
		switch {
		case err != nil:
			return err
		case c.scope.all || room.scoped:
			return next(w, c, room)
		case room.path == "/admin":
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
	// What an action came to: shown on its page.
	Done    string // its name
	About   string
	Problem error
	Result  map[string]any
	Secret  string     // a password that was made up, shown this once
	Form    url.Values // as it was sent, after a problem
}

func (a *Admin) call(r *http.Request, v *web.Visit) (*call, error) {
	c := &call{Visit: v, ops: a.ops, store: a.store, req: r, now: a.now(), Form: url.Values{}, scope: scope{all: v.Account.Admin}}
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

// query is a parameter of the address.
func (c *call) query(name string) string { return strings.TrimSpace(c.req.URL.Query().Get(name)) }

// ask asks for an operation.
func (c *call) ask(name string, in, out any) error {
	return c.ops.Operate(c.req.Context(), c.Account, name, in, out)
}

// question is an operation that tells something, and where its answer goes.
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

// view is what templates get as .Data.
type view struct {
	*call
	Groups []group
	Data   any
	Title  string
}

// group is some rooms of the side bar, below a heading.
type group struct {
	Label string
	Rooms []*room
}

// Everything reports whether whoever visits administers everything.
func (v view) Everything() bool { return v.scope.all }

// Key is what the page shows. An answer or a problem stands at its top, so each is a page of its own that is looked at from there.
func (v view) Key() string {
	if v.Problem == nil && v.Result == nil && v.Secret == "" {
		return v.req.URL.Path
	}
	return v.req.URL.Path + " " + v.now.Format(time.RFC3339Nano)
}

// In reports whether the page is a room of the side bar, or below it.
func (v view) In(path string) bool {
	return v.req.URL.Path == path || path != "/admin" && strings.HasPrefix(v.req.URL.Path, path+"/")
}

// To is the address of the page about something.
func (v view) To(room, name string) string { return "/admin/" + room + "/" + url.PathEscape(name) }

// With is the address of this page with another value of a parameter; none takes it out.
func (v view) With(name, value string) string {
	q := v.req.URL.Query()
	q.Del("done")
	q.Del("about")
	q.Del("cleared")
	q.Del("remaining")
	q.Del("after") // another choice begins with its first page
	if q.Set(name, value); value == "" {
		q.Del(name)
	}
	return "?" + q.Encode()
}

// Refused reports whether an action was just refused that had this value in a field: then the page offers to do it all the same.
func (v view) Refused(action, field, value string) bool {
	return v.Problem != nil && v.Form.Get("do") == action && v.Form.Get(field) == value
}

func (a *Admin) show(w http.ResponseWriter, c *call, room *room) error {
	if c.Done == "" {
		c.Done, c.About = c.query("done"), c.query("about")
	}
	if _, known := a.actions[c.Done]; !known {
		c.Done, c.About = "", ""
	}
	data, err := room.load(c)
	if err != nil {
		return err
	}
	v := view{call: c, Data: data, Title: room.Label, Groups: a.groups(c)}
	if v.Title == "" {
		v.Title = c.req.PathValue("name")
	}
	status := http.StatusOK
	if c.Problem != nil {
		status = web.StatusOf(c.Problem)
	}
	return a.shell.Render(w, c.req, c.Visit, web.View{Title: v.Title, Page: room.page, Data: v, App: true, Status: status,
		Styles: []string{"admin.css"}, Modules: []string{"admin.js", "save.js"}})
}

// groups are the rooms that whoever visits may see.
func (a *Admin) groups(c *call) []group {
	var all []group
	for _, r := range a.rooms {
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

// maxFormMemory is how much of the files that come with a form is held in memory, in octets.
const maxFormMemory = 1 << 20

// do carries out an action, and shows the page that it stands on.
func (a *Admin) do(w http.ResponseWriter, c *call, room *room) error {
	r := c.req
	if err := r.ParseMultipartForm(maxFormMemory); err != nil && !errors.Is(err, http.ErrNotMultipart) {
		return err
	}
	f := form{r.PostForm, r.MultipartForm, c.Zone}
	name := f.text("do")
	act, known := a.actions[name]
	if !known {
		return &storage.Error{Op: "administer", Kind: storage.KindInvalid, Hint: "go back and try again"}
	}
	if err := c.permits(act, f); err != nil {
		return err
	}
	if act.sure != "" && !f.on("sure") {
		return a.ask(w, c, act, f)
	}
	in, err := act.input(c, f)
	if err == nil {
		err = c.ask(act.op, in, &c.Result)
	}
	if err != nil {
		c.Problem, c.Form, c.Secret = err, r.PostForm, ""
		return a.show(w, c, room)
	}
	c.Done = name
	if act.subject != nil {
		c.About = act.subject(f)
	}
	if act.show || c.Secret != "" {
		c.Form = r.PostForm
		return a.show(w, c, room)
	}
	back, query := r.URL.EscapedPath(), r.URL.Query()
	if act.gone != "" {
		back, query = act.gone, url.Values{}
	}
	query.Set("done", name)
	query.Set("about", c.About)
	c.passMentions(query)
	http.Redirect(w, r, back+"?"+query.Encode(), http.StatusSeeOther)
	return nil
}

// sureness is what somebody is asked who has no script that asks.
type sureness struct {
	Question string
	Fields   []field
}

type field struct{ Name, Value string }

// ask asks whether an action is meant, with a form that says so.
func (a *Admin) ask(w http.ResponseWriter, c *call, act action, f form) error {
	s := sureness{Question: c.T(act.sure)}
	if act.subject != nil {
		s.Question = c.T(act.sure, act.subject(f))
	}
	for _, name := range slices.Sorted(maps.Keys(f.Values)) {
		for _, value := range f.Values[name] {
			s.Fields = append(s.Fields, field{name, value})
		}
	}
	v := view{call: c, Data: s, Title: "admin.sure-title", Groups: a.groups(c)}
	return a.shell.Render(w, c.req, c.Visit, web.View{Title: v.Title, Page: a.sure, Data: v, App: true, Styles: []string{"admin.css"}, Modules: []string{"admin.js"}})
}

// room is a page of the administration.
type room struct {
	path     string // a pattern without its method
	Label    string // a key of the catalogue; empty: what the page is about
	Sign     string // a symbol; empty: the room is reached from others, and not in the side bar
	group    string // a key of the catalogue: the heading in the side bar
	template string
	scoped   bool  // also for those who administer domains
	body     int64 // octets of a form; 0: web.DefaultBody
	load     func(c *call) (any, error)
	page     *template.Template
}

// Path is where the room is.
func (r *room) Path() string { return r.path }

// part is a list for a template that several pages use, with the texts of the catalogue.
type part struct {
	*web.Visit
	Data any
	now  time.Time
}

// Of is a part of the page.
func (v view) Of(data any) part { return part{v.Visit, data, v.now} }

// When is a time as in lists.
func (p part) When(t time.Time) string { return p.Visit.When(t, p.now) }

// Percent is a probability for people. In policies 1 is never, and 0 says nothing.
func (v view) Percent(p float64) string {
	switch {
	case p == 0:
		return "–"
	case p >= 1:
		return v.T("admin.never")
	}
	return v.Decimal(strconv.FormatFloat(math.Round(p*1000)/10, 'f', -1, 64)) + " %"
}

// Date is the day of a report, which is one of UTC, for people.
func (c *call) Date(t time.Time) string {
	year, month, day := t.UTC().Date()
	other := time.Date(c.now.Year(), time.January, 1, 0, 0, 0, 0, c.Zone) // a day of this year: of today, the time would be shown
	if month == time.January && day == 1 {
		other = other.AddDate(0, 0, 1)
	}
	return c.When(time.Date(year, month, day, 0, 0, 0, 0, c.Zone), other)
}

// Day is a day for a field of a form; no time is nothing.
func (v view) Day(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.In(v.Zone).Format(time.DateOnly)
}
