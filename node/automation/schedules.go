package automation

import (
	"cmp"
	"context"
	"strings"
	"time"

	"trivet/internal/feature/querymail"
	"trivet/internal/storage/question"
	"trivet/node/control"
	"trivet/storage"
)

const queryArgs = "ADDRESS DATABASE NAME"

// The operations on scheduled queries.
var (
	SetSchedule = control.Spec[scheduleChange, Schedule]{Name: "schedule.set", Args: queryArgs, Long: true,
		Summary: "Mail an account's saved query on a schedule, or change that"}
	ListSchedules = control.Spec[selection, []Schedule]{Name: "schedule.list",
		Summary: "List scheduled queries with their next and last runs"}
	RunSchedule = control.Spec[queryName, Schedule]{Name: "schedule.run", Args: queryArgs, Long: true,
		Summary: "Mail a scheduled query now"}
	RemoveSchedule = control.Spec[queryName, control.Removed]{Name: "schedule.remove", Args: queryArgs,
		Summary: "Stop mailing a query; it stays saved"}
)

type queryName struct {
	Address  string `json:"address"`
	Database string `json:"database"`
	Name     string `json:"name"`
}

type scheduleChange struct {
	queryName
	Cron    string   `json:"cron" help:"minute, hour, day, month and weekday, such as '0 7 * * MON'"`
	Zone    string   `json:"zone" help:"time zone, such as Europe/Berlin; at first UTC"`
	To      []string `json:"to" help:"recipient, in place of the account itself"`
	SQL     string   `json:"sql" help:"save this query under the name first"`
	Dialect string   `json:"dialect" help:"of the query: auto or sqlite, in mail also postgresql or mail; at first that of 'trivet sql'"`
	IfRows  *bool    `json:"if_rows" help:"send only a result that has rows"`
	Paused  *bool    `json:"paused" help:"pause the schedule; with =false, resume it"`
}

// Schedule describes a scheduled query.
type Schedule struct {
	querymail.Schedule
	Paused  bool      `json:"paused"`
	Next    time.Time `json:"next,omitzero"`
	Last    time.Time `json:"last,omitzero"`
	Warning string    `json:"warning,omitempty"` // about the query, when it is set
}

func describe(s querymail.Schedule) Schedule {
	return Schedule{Schedule: s, Paused: s.Due == 0, Next: s.InZone(querymail.NextRun(s)), Last: s.InZone(s.Ran)}
}

// findSchedule returns a schedule. If only that is missing, the result still names it and its owner.
func (p *Part) findSchedule(ctx context.Context, in queryName) (querymail.Schedule, error) {
	account, err := p.replica.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return querymail.Schedule{}, err
	}
	key := querymail.Key{Account: account.ID, Database: question.Database(in.Database), Name: strings.TrimSpace(in.Name)}
	s, err := p.replica.Store.Schedules.Get(ctx, key)
	s.Key, s.Address = key, account.Address
	return s, err
}

func (p *Part) setSchedule(ctx context.Context, in scheduleChange) (Schedule, error) {
	_, dialect, err := question.Resolve(in.Database, in.Dialect)
	if err != nil {
		return Schedule{}, err
	}

	s, err := p.findSchedule(ctx, in.queryName)
	if err != nil && (s.Account == 0 || storage.KindOf(err) != storage.KindNotFound) {
		return Schedule{}, err
	}
	paused := err == nil && s.Due == 0 && !s.Detached
	if s.Detached && in.Cron != "" { // the new database's schedule inherits nothing
		s = querymail.Schedule{Address: s.Address, Key: s.Key}
	}
	s.Cron, s.Zone, s.IfRows = cmp.Or(in.Cron, s.Cron), cmp.Or(in.Zone, s.Zone), *cmp.Or(in.IfRows, &s.IfRows)
	if s.Cron == "" {
		return Schedule{}, control.Invalid("schedule the query", "say when, for example with --cron '0 7 * * MON'")
	}
	if in.To != nil {
		s.To = in.To
	}

	change := querymail.QueryChange{SQL: in.SQL, Dialect: dialect, Zone: in.Zone}
	warning, err := p.Schedules.SetWithQuery(ctx, s, change, *cmp.Or(in.Paused, &paused))
	if err != nil {
		return Schedule{}, err
	}

	s, err = p.findSchedule(ctx, in.queryName)
	out := describe(s)
	out.Warning = warning
	return out, err
}

func (p *Part) listSchedules(ctx context.Context, in selection) ([]Schedule, error) {
	account, err := p.selected(ctx, in)
	if err != nil {
		return nil, err
	}
	all, err := p.replica.Store.Schedules.List(ctx, account)
	list := make([]Schedule, len(all))
	for i, s := range all {
		list[i] = describe(s)
	}
	return list, err
}

func (p *Part) runSchedule(ctx context.Context, in queryName) (Schedule, error) {
	s, err := p.findSchedule(ctx, in)
	if err == nil {
		err = p.Schedules.RunNow(ctx, s)
	}
	if err == nil {
		s, err = p.findSchedule(ctx, in)
	}
	return describe(s), err
}

func (p *Part) removeSchedule(ctx context.Context, in queryName) (control.Removed, error) {
	s, err := p.findSchedule(ctx, in)
	if err == nil {
		err = p.replica.Store.Schedules.Remove(ctx, s.Key)
	}
	return control.Removed{Removed: "the schedule of " + in.Name}, err
}
