package automation

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/feature/gate"
	"trivet/internal/feature/querymail"
	"trivet/internal/feature/webhook"
	"trivet/node/health"
	"trivet/storage"
)

// Feature declares webhooks and scheduled queries. Their other folders are webhook and querymail in
// internal/feature, and web/automation.
func (p *Part) Feature() feature.Part {
	return feature.Part{
		Name:       "automation",
		Operations: p.Operations(),
		Reads:      []string{"schedule.list", "webhook.list", "webhook.log"},
		Changes: []string{
			"schedule.remove", "schedule.run", "schedule.set", "webhook.add", "webhook.remove",
			"webhook.resend", "webhook.rotate", "webhook.set", "webhook.skip", "webhook.test",
		},
		Once:     []string{"schedule.run", "webhook.resend", "webhook.skip", "webhook.test"},
		Effects:  map[string]work.Effect{"webhook.test": work.Resumed},
		Findings: feature.Checks(health.Automation, p.Findings),
		Holds:    []gate.Hold{{List: p.waitingHooks}, {List: p.waitingSchedules, Activate: p.resumeSchedules}},
		Jobs:     p.Jobs,
		Data:     accountData,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:      "webhook",
		Tables:    "webhook",
		Views:     feature.ShowForwarding("SELECT account_id FROM webhook", removeHookItem),
		Lock:      feature.Suspend(pauseHook),
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		Shared:    listHooks,
		Fed:       feature.Lister(listHooks).Where(reportsNewMail),
		List:      listHooks,
		Restore:   feature.Add("restored, paused; resume it with 'trivet webhook set'", restoreHook),
	},
	feature.Data{
		Kind:      "saved-query",
		Tables:    "saved_query",
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		Shared:    feature.Lister(listQueries).Where(isTeamQuery),
		List:      listQueries,
		Restore:   feature.Add("restored, not shared", restoreQuery),
	},
	feature.Data{
		Kind:      "scheduled-query",
		Tables:    "query_schedule query_recipient",
		Views:     feature.ShowForwarding("SELECT account_id FROM query_schedule", removeScheduleItem),
		Lock:      feature.Suspend(pauseSchedule),
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		Shared:    listSchedules,
		List:      listSchedules,
		Restore:   feature.Add("restored, paused; resume it with 'trivet schedule set'", restoreSchedule),
	},
	feature.Records("webhook_event webhook_attempt"),
)

const errNoDatabase = feature.Omission("its database no longer exists")

// bound is a value with the database that it reads, because that database's name may pass to another.
type bound[T any] struct {
	Value    T
	Database storage.Database
}

// bind leaves the database zero if it cannot be found, so that a restore reports an omission.
func bind[T any](ctx context.Context, s *storage.Store, value T, database string) bound[T] {
	d, _ := s.DatabaseByName(ctx, database)
	return bound[T]{value, storage.Database{ID: d.ID, Name: database, Created: d.Created}}
}

// current returns the database as it is now.
func (b bound[T]) current(ctx context.Context, s *storage.Store) (storage.Database, error) {
	if b.Database.Name == storage.MailDatabase {
		return b.Database, nil
	}
	all, err := s.Databases(ctx, false)
	for _, d := range all {
		if d.ID == b.Database.ID && d.Created.Equal(b.Database.Created) {
			return d, nil
		}
	}
	return storage.Database{}, cmp.Or[error](err, errNoDatabase)
}

// check fails unless the name still leads to the same database.
func (b bound[T]) check(ctx context.Context, s *storage.Store) error {
	d, err := b.current(ctx, s)
	if err == nil && d.Name != b.Database.Name {
		return feature.Omission("its database is now called " + d.Name)
	}
	return err
}

func listHooks(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	hooks, err := s.Webhooks.List(ctx, a.ID)
	for _, h := range hooks {
		off := h.Paused && !h.AwaitsActivation
		items = append(items, feature.Item{Name: h.Name, Detail: h.Host(), Forwards: true, Targets: []string{h.Host()}, Suspended: off,
			Content: fmt.Sprint(h.URL, h.Events, h.Tables), Value: bind(ctx, s, h, h.Database)})
	}
	return items, err
}

func reportsNewMail(item feature.Item) bool {
	return webhook.ReportsNewMail(item.Value.(bound[webhook.Hook]).Value)
}

func isTeamQuery(item feature.Item) bool { return item.Value.(bound[storage.TeamQuery]).Value.Shared }

func pauseHook(ctx context.Context, s *storage.Store, _ storage.Account, item feature.Item) error {
	return s.Webhooks.Change(ctx, webhook.Change{Key: item.Value.(bound[webhook.Hook]).Value.Key, Pause: true})
}

func removeHookItem(ctx context.Context, s *storage.Store, _ storage.Account, item feature.Item) error {
	return s.Webhooks.Remove(ctx, item.Value.(bound[webhook.Hook]).Value.Key)
}

func restoreHook(ctx context.Context, m feature.Missing, h bound[webhook.Hook]) error {
	if m.Foreign {
		return feature.Omission("its URL and secret are another person's")
	}
	if h.Value.Source != 0 {
		d, err := h.current(ctx, m.Store)
		if err != nil {
			return err
		}
		if !d.Feed {
			return feature.Omission("the change feed of its database is off; see 'trivet database feed'")
		}
	}
	h.Value.Account = m.Account.ID
	return m.Store.Webhooks.AddPaused(ctx, h.Value.Settings)
}

func listQueries(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	databases, err := feature.Select("SELECT DISTINCT database FROM saved_query WHERE account_id = ?")(ctx, s, a)
	for _, d := range databases {
		queries, listErr := s.TeamQueries(ctx, a.ID, d.Name)
		for _, q := range queries {
			if q.Account == a.ID {
				items = append(items,
					feature.Item{Name: d.Name + ": " + q.Name, Content: q.SQL, Value: bind(ctx, s, q, d.Name)})
			}
		}
		err = cmp.Or(err, listErr)
	}
	return items, err
}

func restoreQuery(ctx context.Context, m feature.Missing, q bound[storage.TeamQuery]) error {
	if err := q.check(ctx, m.Store); err != nil {
		return err
	}
	q.Value.Account = m.Account.ID
	q.Value.Shared = false
	return m.Store.SaveTeamQuery(ctx, q.Database.Name, q.Value)
}

func listSchedules(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	schedules, err := s.Schedules.List(ctx, a.ID)
	for _, q := range schedules {
		off := q.Due == 0 && !q.AwaitsActivation()
		items = append(items, feature.Item{Name: q.Database + ": " + q.Name, Detail: strings.Join(q.To, ", "),
			Forwards: true, Targets: q.To, Suspended: off, Content: q.Cron + q.Zone, Value: bind(ctx, s, q, q.Database)})
	}
	return items, err
}

func pauseSchedule(ctx context.Context, s *storage.Store, _ storage.Account, item feature.Item) error {
	q := item.Value.(bound[querymail.Schedule]).Value
	q.Due = 0
	return s.Schedules.Set(ctx, q)
}

func removeScheduleItem(ctx context.Context, s *storage.Store, _ storage.Account, item feature.Item) error {
	return s.Schedules.Remove(ctx, item.Value.(bound[querymail.Schedule]).Value.Key)
}

func restoreSchedule(ctx context.Context, m feature.Missing, q bound[querymail.Schedule]) error {
	if err := q.check(ctx, m.Store); err != nil {
		return err
	}
	if q.Value.Detached {
		return errNoDatabase
	}
	for i, address := range q.Value.To {
		q.Value.To[i] = cmp.Or(m.Renamed[address], address)
	}
	q.Value.Account = m.Account.ID
	q.Value.Due = 0
	return m.Store.Schedules.Set(ctx, q.Value)
}
