package calendar

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/groupware"
	"trivet/web"
	"trivet/web/collections"
)

// Preferences are cookies, because a phone may need a different view than a desktop.
const (
	viewCookie   = "trivet-calendar-view"
	weekCookie   = "trivet-calendar-week"
	hiddenCookie = "trivet-calendar-hidden"
)

var views = []string{"day", "week", "month", "list", "tasks"}

// page holds a request and the data for its template.
type page struct {
	*collections.Request
	dates
	handlers *handlers
	chosen   string // key of the entry shown in the panel
	role     func(groupware.Collection, calendar.Event) (groupware.Role, error)
	declined map[string]groupware.Principal // the guests who have declined, by address

	View, Search     string
	Date, Today, Now time.Time
	State, Refusal   string

	Rows    [][]cell // rows of day cells
	Partial bool     // some events are not shown
	Lists   []taskList

	// At most one of these is set and shown in the panel.
	Event  *details
	Editor *editor
	Task   *task
}

func (m *handlers) newPage(q *collections.Request) *page {
	p := &page{Request: q, dates: dates{q.Visit}, handlers: m, role: m.Service.Roles(q.Context()),
		Now: wall(m.Now().In(q.Zone)), Search: q.Text("q"), declined: map[string]groupware.Principal{}}
	p.Today = p.Now.Truncate(day)
	p.Date = p.Today
	if date, ok := parseDate(q.Text("date")); ok {
		p.Date = date
	}
	if p.View = cmp.Or(q.Text("view"), p.recall(viewCookie)); !slices.Contains(views, p.View) {
		p.View = "week"
	}
	return p
}

func (p *page) recall(name string) string {
	if c, err := p.Cookie(name); err == nil {
		return c.Value
	}
	return ""
}

func (p *page) remember(name, value string) {
	http.SetCookie(p.Writer, &http.Cookie{Name: name, Value: value, Path: "/calendar",
		MaxAge: 365 * 86400, HttpOnly: true, Secure: p.TLS != nil, SameSite: http.SameSiteLaxMode})
}

// Views returns the names of the available views.
func (*page) Views() []string { return views }

// At returns the URL of a view of a date.
func (*page) At(view string, date time.Time) string {
	return "/calendar?view=" + view + "&date=" + date.Format(time.DateOnly)
}

// To returns the URL of a page below /calendar, with the current view and additional name-value
// pairs.
func (p *page) To(path string, pairs ...string) string {
	query := url.Values{"view": {p.View}, "date": {p.Date.Format(time.DateOnly)}}
	for pair := range slices.Chunk(append(pairs, "q", p.Search), 2) {
		if pair[1] != "" {
			query.Set(pair[0], pair[1])
		}
	}
	return "/calendar" + path + "?" + query.Encode()
}

// About returns the URL of a page for an entry.
func (p *page) About(path string, e *entry) string {
	return p.To(path, "in", strconv.FormatInt(e.In.ID, 10), "name", e.Name, "at", e.Instance)
}

// Hidden reports whether a calendar is left out of the views.
func (p *page) Hidden(id int64) bool {
	return slices.Contains(strings.Split(p.recall(hiddenCookie), "."), strconv.FormatInt(id, 10))
}

func (p *page) toggleHidden() error {
	var hidden []string
	for _, c := range p.Hideable() {
		if id := strconv.FormatInt(c.ID, 10); p.Hidden(c.ID) != (id == p.Text("in")) {
			hidden = append(hidden, id)
		}
	}
	p.remember(hiddenCookie, strings.Join(hidden, "."))
	return p.Redirect(p.To(""), nil)
}

// WeekStarts returns one date for each day on which weeks may start: Monday, Saturday and Sunday.
func (p *page) WeekStarts() []time.Time {
	days := p.Weekdays()
	return []time.Time{days[0], days[5], days[6]}
}

// Weekdays returns seven consecutive dates, starting with a Monday.
func (p *page) Weekdays() (days [7]time.Time) {
	for i := range days {
		days[i] = latest(time.Monday, p.Today).AddDate(0, 0, i)
	}
	return days
}

// WeekStart returns the first day of the visitor's weeks.
func (p *page) WeekStart() time.Weekday {
	for _, date := range p.WeekStarts() {
		if date.Weekday().String() == p.recall(weekCookie) {
			return date.Weekday()
		}
	}
	return time.Monday
}

func (p *page) setWeekStart() error {
	p.remember(weekCookie, url.QueryEscape(p.Text("day")))
	return p.Redirect(p.To(""), nil)
}

func (p *page) show() error {
	if p.Search == "" && p.View != "tasks" {
		p.remember(viewCookie, p.View)
	}
	return p.render(nil)
}

// render shows the view and the panel, with the reason if its form was rejected.
func (p *page) render(refused error) error {
	status, text, err := p.Refuse(refused)
	p.Refusal = text
	if err == nil {
		p.State, err = stateOf(p.Context(), p.User)
	}
	if err == nil && p.View == "tasks" {
		err = p.loadTasks()
	} else if err == nil {
		err = p.loadDays()
	}
	if err != nil {
		return err
	}
	return p.handlers.Shell.Render(p.Writer, p.Request.Request, p.Visit, web.View{
		Title: p.Heading(), Page: p.handlers.template, Data: p, Status: status, App: true, Refusal: refused,
		Styles:  []string{"colors.css", "calendar.css", "calendar-grid.css"},
		Modules: []string{"calendar.js", "calendar-drag.js", "calendar-editor.js"},
	})
}
