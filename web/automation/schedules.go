package automation

import (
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
	Queries   []storage.SavedQuery
	Schedules []querymail.Schedule
	Form      querymail.Schedule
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
	if p.Queries, err = p.cfg.Store.SavedQueries(ctx, a.ID, p.Database); err != nil {
		return err
	}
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

func (p *schedulesPage) post() (string, error) {
	ctx, here := p.http.Context(), "/sql/"+url.PathEscape(p.Database)+"/schedules"
	key := querymail.Key{Account: p.visit.Account.ID, Database: p.Database, Name: p.text("name")}
	s, err := p.cfg.Store.Schedules.Get(ctx, key)
	switch do := p.text("do"); {
	case do == "save":
		p.readForm(key)
		paused := err == nil && s.Due == 0 && !s.Detached
		return here, p.note("schedule.set", p.cfg.Schedules.Set(ctx, p.Form, "", paused))
	case err != nil:
		return "", err
	case do == "pause", do == "resume":
		return here, p.note("schedule.set", p.cfg.Schedules.Set(ctx, s, "", do == "pause"))
	case do == "run":
		return here, p.note("schedule.run", p.cfg.Schedules.RunNow(ctx, s))
	case do == "remove":
		return here, p.note("schedule.remove", p.cfg.Store.Schedules.Remove(ctx, key))
	}
	return "", web.ErrNotFound
}

func (p *schedulesPage) readForm(key querymail.Key) {
	p.Form = querymail.Schedule{Address: p.visit.Account.Address, Key: key, Cron: p.text("cron"),
		Zone: p.text("zone"), To: p.list("to"), IfRows: p.text("if_rows") != ""}
	if at, err := time.Parse("15:04", p.text("time")); err == nil && p.Form.Cron == "" {
		p.Form.Cron = fmt.Sprintf("%d %d %s", at.Minute(), at.Hour(), p.text("days"))
	}
}
