package apps

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"

	"trivet/app"
	"trivet/hosting/sitelog"
	"trivet/node/clock"
	"trivet/storage"
)

// triggerPause is the delay before a failed trigger is retried.
const triggerPause = 5 * time.Second

// trigger starts the pending switches, schedules and inboxes of a site that have work.
func (s *Service) trigger(ctx context.Context, site *storage.Site) {
	for _, stored := range site.Environments {
		e, shown := s.environment(site, stored.Name), stored.Current().Deployment
		settings, err := s.store.Apps.Settings(ctx, e.key)
		if err != nil {
			continue
		}
		for number, announced := range settings.Pending {
			e.alone(ctx, fmt.Sprint("switch to deployment ", number), func() error {
				return e.settle(ctx, number, announced)
			})
		}
		if shown == 0 {
			continue
		}
		if stored.Database != "" {
			e.sweep(ctx)
		}
		for text := range settings.Schedules {
			e.alone(ctx, "schedule "+text, func() error {
				return e.runSchedule(ctx, settings, text)
			})
		}
		for address := range settings.Inboxes {
			if e.noEmailHandler.Load() != int64(shown) {
				e.alone(ctx, "inbox "+address, func() error { return e.drain(ctx, address, shown) })
			}
		}
	}
}

// alone runs a trigger in the background, unless it is already running.
func (e *environment) alone(ctx context.Context, name string, run func() error) {
	if _, runs := e.running.LoadOrStore(name, true); runs {
		return
	}
	e.service.triggers.Go(func() {
		defer e.running.Delete(name)
		if err := run(); err != nil && ctx.Err() == nil {
			e.log(sitelog.Error, name+": "+err.Error())
			clock.Sleep(ctx, triggerPause)
		}
	})
}

// shownRunner returns the started runner of the environment's current deployment.
func (e *environment) shownRunner(ctx context.Context) (*app.Runner, error) {
	if err := e.finishSwitch(ctx); err != nil {
		return nil, err
	}
	site, err := e.site(ctx)
	if err != nil {
		return nil, err
	}
	number := site.Environment(e.key.Name).Current().Deployment
	d, err := e.service.sites.Server.Load(ctx, site, number)
	if err != nil {
		return nil, err
	}
	if d.App == "" {
		return nil, app.ErrNoHandler
	}
	runner, err := e.runnerFor(ctx, d)
	if err != nil {
		return nil, err
	}
	return runner, runner.Start(ctx)
}

func parseSchedule(text string) (cron.Schedule, error) {
	schedule, err := cron.ParseStandard(zoned(text))
	if err == nil && schedule.Next(time.Now()).IsZero() {
		err = errors.New("the schedule is never due")
	}
	if err != nil {
		return nil, fmt.Errorf("invalid schedule %.100q: %w; write one such as '0 7 * * MON'",
			text, err)
	}
	return schedule, nil
}

// zoned prefixes a schedule with TZ=UTC unless it names a zone, and appends the space that the
// parser needs after a zone.
func zoned(text string) string {
	if !strings.Contains(text, "TZ=") {
		text = "TZ=UTC " + text
	}
	return text + " "
}

// runSchedule runs a schedule if it is due, at most once in the cluster.
func (e *environment) runSchedule(ctx context.Context, s *storage.AppSettings, text string) error {
	written, deployed := strings.CutPrefix(text, deployedMark)
	standard := written
	if deployed {
		standard = fromCloudflare(written)
	}
	schedule, err := parseSchedule(standard)
	if err != nil {
		return err
	}
	due := schedule.Next(s.Schedules[text])
	if due.IsZero() || due.After(e.service.sites.Now()) {
		return nil
	}
	if applies, err := e.inForce(ctx, s, text); !applies {
		if err == nil { // skip the run, so that a rollback does not make up for it
			_, err = e.service.store.Apps.Claim(ctx, e.key, text, due)
		}
		return err
	}
	runner, err := e.shownRunner(ctx)
	if err != nil && !errors.Is(err, app.ErrNoHandler) {
		return err // the run stays due
	}
	if won, err := e.service.store.Apps.Claim(ctx, e.key, text, due); !won {
		return err
	}
	if err == nil {
		err = runner.Scheduled(ctx, written, due)
	}
	if errors.Is(err, app.ErrNoHandler) {
		return err
	}
	return nil // the runner has already logged any other error
}
