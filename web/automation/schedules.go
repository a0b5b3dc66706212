package automation

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"trivet/internal/feature/querymail"
	"trivet/internal/storage/question"
	"trivet/storage"
	"trivet/web"
)

// schedulesPage shows the visitor's scheduled queries in one database.
type schedulesPage struct {
	*request
	Edited    string // the name of the stored schedule in the form, if any
	Database  string
	Queries   []storage.TeamQuery // the visitor's own
	Schedules []querymail.Schedule
	Form      querymail.Schedule
	Replaces  string              // the version of the schedule that the form replaces, after a question
	Removed   *querymail.Schedule // what the page offers to bring back
}

// dayChoice is the last three fields of a cron schedule, with the key of their text.
type dayChoice struct{ Cron, Label string }

var dayChoices = []dayChoice{{"* * *", "schedule.daily"}, {"* * MON-FRI", "schedule.weekdays"},
	{"* * MON", "schedule.weekly"}, {"1 * *", "schedule.monthly"}}

// Days returns the days that can be chosen without writing a cron schedule.
func (*schedulesPage) Days() []dayChoice { return dayChoices }

// timing is a cron schedule as the form shows it. Label is empty if it is none of the choices.
type timing struct{ Label, Time string }

// Timing returns the days and the time of a cron schedule.
func (*schedulesPage) Timing(cron string) timing {
	for _, days := range dayChoices {
		if at, err := time.Parse("4 15", strings.TrimSuffix(cron, " "+days.Cron)); err == nil {
			return timing{days.Label, at.Format("15:04")}
		}
	}
	return timing{Time: "07:00"}
}

// NextRun returns when a schedule runs next, in its zone.
func (*schedulesPage) NextRun(s querymail.Schedule) time.Time { return s.InZone(querymail.NextRun(s)) }

func (p *schedulesPage) load() (err error) {
	ctx, a := p.http.Context(), p.visit.Account
	p.Database = question.Database(p.http.PathValue("database"))
	if p.Queries, err = p.cfg.Store.TeamQueries(ctx, a.ID, p.Database); err != nil {
		return err
	}
	p.Queries = slices.DeleteFunc(p.Queries, func(q storage.TeamQuery) bool { return q.Account != a.ID })

	all, err := p.cfg.Store.Schedules.List(ctx, a.ID)
	p.Schedules = slices.DeleteFunc(all, func(s querymail.Schedule) bool { return s.Database != p.Database })
	p.Form = querymail.Schedule{Zone: "UTC", To: []string{a.Address}}
	if p.visit.Zone != time.Local {
		p.Form.Zone = p.visit.Zone.String()
	}
	for _, s := range p.Schedules {
		if s.Name == p.http.URL.Query().Get("edit") || s.Name == p.text("edited") {
			p.Form = s
			p.Edited = s.Name
		}
	}
	return err
}

// Query returns the saved query of a schedule.
func (p *schedulesPage) Query(s querymail.Schedule) storage.TeamQuery {
	for _, q := range p.Queries {
		if q.Name == s.Name {
			return q
		}
	}
	return storage.TeamQuery{}
}

// Version identifies what a schedule sends, and to whom.
func (p *schedulesPage) Version(s querymail.Schedule) string {
	q := p.Query(s)
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%q", append([]string{s.Name, q.SQL, q.View}, s.To...))))
}

func (p *schedulesPage) post() (string, error) {
	ctx, here := p.http.Context(), "/sql/"+url.PathEscape(p.Database)+"/schedules"
	key := querymail.Key{Account: p.visit.Account.ID, Database: p.Database, Name: p.text("name")}
	s, err := p.cfg.Store.Schedules.Get(ctx, key)
	exists := err == nil
	if !exists && storage.KindOf(err) != storage.KindNotFound {
		return "", err
	}

	switch do := p.text("do"); {
	case do == "save", do == "restore", p.text("replaces") != "":
		p.readForm(key)
		if exists && !s.Detached && s.Name != p.Edited && p.text("replaces") != p.Version(s) {
			p.Replaces = p.Version(s)
			return "", web.Refusal(storage.KindExists, "schedule.exists", s.Name, p.Join(s.To))
		}
		if do == "restore" {
			return here, p.note("schedule.set", p.cfg.Schedules.Restore(ctx, p.Form, p.text("paused") != ""))
		}
		return here, p.note("schedule.set", p.cfg.Schedules.Set(ctx, p.Form, "", exists && s.Due == 0 && !s.Detached))
	case !exists, (do == "run" || do == "resume") && p.text("version") != p.Version(s):
		return "", web.Refusal(storage.KindExists, "collection.changed")
	case do == "pause", do == "resume":
		return here, p.note("schedule.set", p.cfg.Schedules.Set(ctx, s, "", do == "pause"))
	case do == "run":
		return here, p.note("schedule.run", p.cfg.Schedules.RunNow(ctx, s))
	case do == "remove":
		return "", p.remove(s)
	}
	return "", web.ErrNotFound
}

// remove deletes a schedule, and offers to undo that.
func (p *schedulesPage) remove(s querymail.Schedule) error {
	if err := p.note("schedule.remove", p.cfg.Store.Schedules.Remove(p.http.Context(), s.Key)); err != nil {
		return err
	}

	p.Removed, p.Edited = &s, ""
	return p.load()
}

func (p *schedulesPage) readForm(key querymail.Key) {
	p.Form = querymail.Schedule{Address: p.visit.Account.Address, Key: key, Cron: p.text("cron"),
		Zone: p.text("zone"), To: p.list("to"), IfRows: p.text("if_rows") != ""}
	if at, err := time.Parse("15:04", p.text("time")); err == nil && p.Form.Cron == "" {
		p.Form.Cron = fmt.Sprintf("%d %d %s", at.Minute(), at.Hour(), p.text("days"))
	}
}
