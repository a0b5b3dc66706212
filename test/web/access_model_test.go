package web

import (
	"fmt"
	"html"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

const (
	accessOwner = "ann@a.example"
	accessSite  = "home.example"
)

var (
	accessColleagues = []string{"eve@a.example", "fay@a.example"} // Fay is in the group staff@
	accessFolders    = []string{"INBOX", "Salaries", "Projects"}
	accessCalendars  = []string{"Calendar", "Family"}
	accessRules      = []string{"", "[[rule]]\nallow = ['accounts']\n", "[[rule]]\npath = '/admin/*'\nnetworks = ['192.0.2.0/24']\n"}
)

// sight is something that somebody can read: a folder, a calendar, or a path of the site.
type sight struct{ who, what string }

// accessWorld is an owner's data, and the ways to change who can read it.
type accessWorld struct {
	harness.Office
	*rand.Rand
	admin, owner harness.Visitor
	calendars    map[string]string // IDs by name
	separately   map[sight]bool    // calendars that 'calendar share' has opened
}

// accessChange is a change that was made.
type accessChange struct {
	name, result string
	names        func(sight) bool // what it opens by its own words
	closes       func(sight) bool
	opens        bool // it asks to open more
}

func newAccessWorld(t *testing.T) *accessWorld {
	n := harness.NewOffice(t, append([]string{accessOwner}, accessColleagues...)...)
	w := &accessWorld{n, seeds.Rand(127), n.Visitor("admin@" + domain), n.Visitor(accessOwner), map[string]string{}, map[sight]bool{}}

	n.Run("group add staff@a.example fay@a.example --owner " + accessOwner)
	n.IMAP(accessOwner, password, "CREATE Salaries", "CREATE Projects")
	n.Has(w.dav(accessOwner, "MKCALENDAR", "Family/", ""), "201 ")
	for _, slug := range []string{"calendar", "Family"} {
		n.Has(w.dav(accessOwner, "PUT", slug+"/e.ics", harness.DAVEvent(slug, "DTSTART:20400102T100000Z", "SUMMARY:secret")), "201 ")
	}

	list := w.owner.Get("/calendar/settings")
	for _, name := range accessCalendars {
		w.calendars[name] = regexp.MustCompile(`/calendar/settings/(\d+)"[^\n]*?>` + name + `<`).FindStringSubmatch(strings.ReplaceAll(list, "<li", "\n"))[1]
	}

	n.Site(accessOwner, "secret")
	n.Run("site deploy home " + harness.SiteFiles{"index.html": "secret", "admin/index.html": "secret"}.Folder(t))
	return w
}

func (w *accessWorld) dav(user, method, path, body string) string {
	return w.Basic(user, method, "", "/dav/calendars/"+user+"/"+path, body)
}

// look returns what real clients can read.
func (w *accessWorld) look() map[sight]bool {
	seen := map[sight]bool{}
	for _, who := range accessColleagues {
		list := w.IMAP(who, password, `LIST "" *`)
		for _, folder := range accessFolders {
			seen[sight{who, folder}] = strings.Contains(list, accessOwner+"/"+folder)
		}
		for name, id := range w.calendars {
			seen[sight{who, name}] = strings.Contains(w.dav(who, "GET", "shared~"+id+"/e.ics", ""), "secret")
		}
	}

	for _, path := range []string{"/", "/admin/"} {
		r, err := http.NewRequest(http.MethodGet, w.URL(path), nil)
		w.Must(err)
		r.Host = accessSite
		r.Header.Set("X-Forwarded-Proto", "https")
		seen[sight{"anybody", path}] = strings.Contains(w.owner.Read(http.DefaultTransport.RoundTrip(r)), "secret")
	}
	return seen
}

func (w *accessWorld) pick(all ...string) string { return all[w.IntN(len(all))] }

func (w *accessWorld) file(text string) string {
	path := filepath.Join(w.T.TempDir(), "file.toml")
	w.Must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (w *accessWorld) command(c *accessChange, args ...string) {
	if c.opens {
		args = append(args, "--keep-closed=false")
	}
	c.name, c.result = strings.Join(args, " "), string(w.Plain(args...))
}

// page sends a form, and answers its question. Asking must change nothing.
func (w *accessWorld) page(c *accessChange, v harness.Visitor, path, form string) {
	before := w.look()
	answer := v.Post(path, form)
	c.name, c.result = path+" "+form, html.UnescapeString(answer)
	if !strings.Contains(c.result, "data-question") {
		w.Has(c.result, "200 OK")
		c.opens = false // only a question lets a page open more
		return
	}

	if now := w.look(); !maps.Equal(now, before) {
		w.T.Errorf("%s: the question has changed %v to %v", c.name, before, now)
	}

	_, question, _ := strings.Cut(answer, "data-question")
	again := url.Values{"opening": {map[bool]string{false: "keep", true: "open"}[c.opens]}}
	for _, field := range regexp.MustCompile(`type="hidden" name="([^"]*)" value="([^"]*)"`).FindAllStringSubmatch(question, -1) {
		again.Add(field[1], html.UnescapeString(field[2]))
	}
	w.Has(v.Post(path, again.Encode()), "200 OK")
}

func (w *accessWorld) grant(before map[sight]bool) accessChange {
	who, level := w.pick(accessColleagues...), w.pick("read", "edit", "send", "send")
	isFirst := !strings.Contains(w.Run("account access list "+accessOwner), `"account-share","name":"`+who) &&
		!slices.ContainsFunc(accessFolders, func(f string) bool { return before[sight{who, f}] })

	c := accessChange{opens: w.IntN(2) == 0,
		names: func(s sight) bool { return isFirst && s.who == who && slices.Contains(accessFolders, s.what) }}
	settings := fmt.Sprintf("[account.'%s'.access]\n'%s' = '%s'\n", accessOwner, who, level)

	switch w.IntN(5) {
	case 0:
		w.command(&c, "account", "access", "add", accessOwner, who, level)
	case 1:
		dry := accessChange{opens: c.opens}
		w.command(&dry, "settings", "apply", w.file(settings), "--dry-run")
		w.command(&c, "settings", "apply", w.file(settings))
		for line := range strings.Lines(c.result) {
			if strings.Contains(line, "also opens") {
				w.Has(dry.result, line)
			}
		}
	case 2:
		w.page(&c, w.admin, "/admin/accounts/"+accessOwner, "do=access-add&address="+accessOwner+"&colleague="+who+"&level="+level)
	case 3:
		w.page(&c, w.admin, "/admin/settings", "do=settings-apply&text="+url.QueryEscape(settings))
	case 4:
		w.page(&c, w.owner, "/mail/settings/sharing", "address="+who+"&level="+level)
	}
	return c
}

func (w *accessWorld) revoke(map[sight]bool) accessChange {
	who := w.pick(accessColleagues...)
	c := accessChange{closes: func(s sight) bool { return s.who == who && !w.separately[s] && !w.byGroup(s) }}
	w.command(&c, "account", "access", "remove", accessOwner, who)
	return c
}

func (w *accessWorld) byGroup(s sight) bool {
	return s.who == "fay@a.example" && w.separately[sight{"staff@a.example", s.what}]
}

func (w *accessWorld) withhold(map[sight]bool) accessChange {
	closed := sight{w.pick(accessColleagues...), w.pick(accessFolders[1:]...)}
	command := "DELETEACL " + closed.what + " " + closed.who
	return accessChange{name: command, result: w.IMAP(accessOwner, password, command), closes: func(s sight) bool { return s == closed }}
}

func (w *accessWorld) shareCalendar(map[sight]bool) accessChange {
	to := sight{w.pick(append([]string{"staff@a.example"}, accessColleagues...)...), w.pick(accessCalendars...)}
	access := w.pick("none", "none", "none", "read", "write")
	w.separately[to] = access != "none"

	c := accessChange{
		names:  func(s sight) bool { return access != "none" && (s == to || s.what == to.what && w.byGroup(s)) },
		closes: func(s sight) bool { return access == "none" && s == to && !w.byGroup(s) },
	}
	if w.IntN(2) == 0 {
		w.command(&c, "calendar", "share", accessOwner, to.what, to.who, access)
	} else {
		w.page(&c, w.owner, "/calendar/settings/"+w.calendars[to.what], "do=share&with="+to.who+"&access="+access)
	}

	if access == "none" && w.byGroup(to) {
		w.Has(c.result, "by the share with staff@a.example")
	}
	return c
}

func (w *accessWorld) chooseInvitations(map[sight]bool) (c accessChange) {
	name := w.pick(accessCalendars...)
	c.opens = w.IntN(2) == 0
	if w.IntN(2) == 0 {
		w.command(&c, "calendar", "set", accessOwner, name, "--invitations")
	} else {
		w.page(&c, w.owner, "/calendar/settings/"+w.calendars[name], "do=invitations")
	}
	return c
}

func (w *accessWorld) replaceRules(map[sight]bool) (c accessChange) {
	rules := w.pick(accessRules...)
	c.opens = w.IntN(2) == 0
	if w.IntN(2) == 0 {
		w.command(&c, "site", "configure", "home", "--rules", w.file(rules))
	} else {
		w.page(&c, w.admin, "/sites/home/settings", "do=configure&rules="+url.QueryEscape(rules))
	}
	return c
}

// judge compares what people could read before and after a change, and reports whether more was opened than named.
func (w *accessWorld) judge(c accessChange, before, after map[sight]bool) (openedMore bool) {
	for s, open := range after {
		words := `"` + s.what + `" of ` + accessOwner + ", to " + s.who
		if s.who == "anybody" {
			words = "drop or relax"
		}

		switch {
		case !open && w.separately[s]:
			w.T.Errorf("%s: %v has lost a share that was made separately", c.name, s)
		case open && c.closes != nil && c.closes(s):
			w.T.Errorf("%s: %v is still open", c.name, s)
		case !open || before[s] || c.names != nil && c.names(s):
		case !c.opens:
			w.T.Errorf("%s: %v was to stay closed", c.name, s)
		case !strings.Contains(c.result, words):
			w.T.Errorf("%s: %v has opened, but the result does not name it:\n%.2000s", c.name, s, c.result)
		default:
			openedMore = true
		}
	}
	return openedMore
}

// listsEveryReader checks that the list of a calendar's shares explains each reader.
func (w *accessWorld) listsEveryReader(now map[sight]bool) {
	for line := range strings.Lines(string(w.Plain("calendar", "list", accessOwner))) {
		name, _, _ := strings.Cut(line, " ")
		for _, who := range accessColleagues {
			s := sight{who, name}
			if listed := strings.Contains(line, who) || w.byGroup(s); w.calendars[name] != "" && listed != now[s] {
				w.T.Errorf("%v: open is %t, but the list says %s", s, now[s], line)
			}
		}
	}
}

func TestChangesOfAccessKeepTheirWord(t *testing.T) {
	t.Parallel()
	const steps = 80
	w := newAccessWorld(t)
	changes := []func(map[sight]bool) accessChange{
		w.grant, w.grant, w.grant, w.revoke, w.withhold, w.withhold, w.shareCalendar, w.shareCalendar, w.chooseInvitations, w.replaceRules,
	}

	before, surprises := w.look(), 0
	for step := 0; step < steps && !t.Failed(); step++ {
		c := changes[w.IntN(len(changes))](before)
		after := w.look()
		openedMore := w.judge(c, before, after)
		w.listsEveryReader(after)

		if openedMore {
			surprises++
		}
		before = after
	}
	if surprises == 0 {
		t.Error("no change opened more than it named, so the rule was not tried")
	}
}
