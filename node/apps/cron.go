package apps

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"trivet/internal/app/workers"
	"trivet/internal/base/lazyregexp"
	"trivet/node/sites"
	"trivet/storage"
)

// deployedMark begins a stored schedule that comes from a deployment's manifest. The row only
// records the last run: the schedule is in force while the current deployment lists it.
const deployedMark = "wrangler "

// schedulesOf returns an environment's own schedules, or those with deployedMark.
func schedulesOf(s *storage.AppSettings, deployed bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Schedules)), func(text string) bool {
		return strings.HasPrefix(text, deployedMark) != deployed
	})
}

var (
	weekdayNumber = lazyregexp.New(`/?\d+`)
	weekdays      = map[string]string{
		"1": "SUN", "2": "MON", "3": "TUE", "4": "WED", "5": "THU", "6": "FRI", "7": "SAT",
	}
)

// fromCloudflare converts a schedule in which Sunday is day 1.
func fromCloudflare(text string) string {
	fields := strings.Fields(text)
	if len(fields) == 5 {
		fields[4] = weekdayNumber.ReplaceAllStringFunc(fields[4], func(n string) string {
			return cmp.Or(weekdays[n], n)
		})
	}
	return strings.Join(fields, " ")
}

// manifest returns that of the current deployment, or nil.
func (e *environment) manifest(ctx context.Context, site *storage.Site) (*workers.Manifest, error) {
	stored := cmp.Or(site.Environment(e.key.Name), &storage.SiteEnvironment{})
	d, err := e.service.sites.Server.Load(ctx, site, stored.Current().Deployment)
	if err != nil {
		return nil, err
	}
	return d.Manifest, nil
}

// inForce reports whether a stored schedule applies. One that is also set by hand runs only once.
func (e *environment) inForce(ctx context.Context, s *storage.AppSettings, text string) (bool, error) {
	cron, deployed := strings.CutPrefix(text, deployedMark)
	if _, twice := s.Schedules[cron]; !deployed || twice {
		return !deployed, nil
	}
	site, err := e.site(ctx)
	if err != nil {
		return false, err
	}
	current, err := e.manifest(ctx, site)
	return slices.Contains(current.For(e.key.Name).Crons, cron), err
}

// storeCrons keeps rows for the crons of the current and the next deployment, so that the right
// ones run whether or not the switch happens.
func (e *environment) storeCrons(ctx context.Context, to sites.Switch) error {
	next := to.Deployment.Manifest.For(e.key.Name).Crons
	settings, err := e.service.store.Apps.Settings(ctx, e.key)
	if err != nil || len(next)+len(schedulesOf(settings, true)) == 0 {
		return err
	}
	current, err := e.manifest(ctx, to.Site)
	if err != nil {
		return err
	}
	all := append([]string{}, schedulesOf(settings, false)...)
	for _, cron := range slices.Concat(current.For(e.key.Name).Crons, next) {
		if _, err := parseSchedule(fromCloudflare(cron)); err != nil {
			return notDeployed(fmt.Errorf("triggers.crons: %w", err))
		}
		all = append(all, deployedMark+cron)
	}
	return e.service.store.Apps.Change(ctx, storage.AppChange{Of: e.key, Schedules: &all})
}
