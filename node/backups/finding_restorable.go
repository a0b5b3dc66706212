package backups

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"trivet/backup"
	"trivet/internal/base/container"
	"trivet/internal/base/work"
	"trivet/node/datadir"
	"trivet/node/health"
)

// statTimeout bounds the wait for a network file system.
const statTimeout = 2 * time.Second

func finding(status health.Status, found, advice health.Phrase) *health.Finding {
	return &health.Finding{Check: health.Say("backups"), Status: status, Found: found, Advice: advice}
}

// judgeRivals reports a second writer, or returns nil.
func judgeRivals(status Status) *health.Finding {
	for _, where := range []string{status.Schedule.Where, status.Last.Where} {
		if len(status.Rivals[where]) == 0 {
			continue
		}
		command := "trivet backup claim"
		if where != status.Schedule.Where {
			command += " " + where
		}
		return finding(health.Fail, health.Say("backup-rival", where), health.Say("backup-rival-advice", command))
	}
	return nil
}

func judgeDamage(status Status, where string) *health.Finding {
	d, advice := status.damageAt(where), health.Say("backup-repair-advice", where)
	if d.Lasting {
		advice = health.Say("backup-unmarked-advice", where)
	}
	switch {
	case d.Fatal:
		return finding(health.Fail, health.Say("backup-unrestorable", where, d.Problem), advice)
	case d.Problem != "":
		return finding(health.Warn, health.Say("backup-damaged", where, d.Problem), advice)
	}
	return nil
}

func judgeIncomplete(status Status) *health.Finding {
	if err := status.incomplete.Incomplete(); err != nil {
		return finding(health.Fail, health.Say("backup-incomplete", err), health.Say("backup-incomplete-advice"))
	}
	return nil
}

func judgeDrills(status Status, now time.Time) *health.Finding {
	drills, last := status.Drills, status.Drilled
	idle := min(now.Sub(drills.Since), now.Sub(last.At))
	switch {
	case last.Error != "":
		return finding(health.Fail, health.Say("backup-drill-failed", last.Error), health.Say("backup-drill-advice"))
	case drills.Every > 0 && status.Schedule.Where != "" && idle > 2*time.Duration(drills.Every):
		return finding(health.Warn, health.Say("backup-drill-late", drills.Node),
			health.Say("backup-drill-late-advice", drills.Every.String()))
	}
	return nil
}

// judgeCoverage reports intact backups that do not protect this server, or returns nil.
func (s *Scheduler) judgeCoverage(ctx context.Context, status Status) *health.Finding {
	last := cmp.Or(status.Placed.Backup.Lineage, status.Last.Backup.Lineage)
	switch held := s.Gate.Check(work.External); {
	case held != nil && status.Schedule.Where != "":
		f := finding(health.Warn, health.Say("backup-held", held), health.Say("see-backups"))
		f.Echo = true // of the gate's finding
		return f
	case status.unscheduled != "" && status.Schedule.Where == "":
		return finding(health.Warn, health.Say("backup-unscheduled", status.unscheduled),
			health.Say("backup-unscheduled-advice", status.resumption()))
	case last != "" && last != status.History:
		return finding(health.Warn, health.Say("backup-other-history"), health.Say("backup-advice"))
	case status.Checked.Error != "" && status.Schedule.Where != "":
		return finding(health.Warn, health.Say("backup-unchecked", status.Checked.Error), health.Say("see-backups"))
	case status.Schedule.Where == "" && s.hasVanished(ctx, status.Last):
		return finding(health.Warn, health.Say("backup-vanished", status.Last.Where), health.Say("backup-advice"))
	}
	return nil
}

// hasVanished reports whether a backup that this node has written to a directory is no longer there.
func (s *Scheduler) hasVanished(ctx context.Context, last Note) bool {
	if last.Backup.Node != s.ID() || backup.Remote(last.Where) || isPrivateTmp(last.Where) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, statTimeout)
	defer cancel()
	manifest := filepath.Join(last.Where, "backups", last.Backup.ID)
	select {
	case result := <-s.stating.DoChan(manifest, func() (any, error) { return os.Stat(manifest) }):
		return errors.Is(result.Err, fs.ErrNotExist)
	case <-ctx.Done():
		return false
	}
}

// judgeEarlier mentions the earlier backups that stay damaged after a repair.
func (s *Scheduler) judgeEarlier(ctx context.Context) []health.Finding {
	status, err := s.Status(ctx)
	if err != nil || len(status.Checked.Found.Damaged) == 0 || status.damageAt(status.watched()).Problem != "" {
		return nil
	}
	damaged := status.Checked.Found.Damaged
	f := finding(health.Warn, health.Say("backup-earlier-damaged", len(damaged), damaged[len(damaged)-1]),
		health.Say("backup-earlier-advice", status.watched()))
	f.Check = health.Say("backup-earlier")
	return []health.Finding{*f}
}

// findings returns what doctor shows besides the result of [Scheduler.Findings].
func (s *Scheduler) findings(ctx context.Context) []health.Finding {
	return slices.Concat(s.judgeEarlier(ctx), s.judgeVersioning(ctx), s.judgePlace(ctx))
}

// judgePlace warns of a scheduled directory, or else that of the last backup, that will not outlast the data.
func (s *Scheduler) judgePlace(ctx context.Context) []health.Finding {
	status, err := s.Status(ctx)
	where := cmp.Or(status.Schedule.Where, status.Last.Where)
	if err != nil || !filepath.IsAbs(where) {
		return nil // other checks report an unreadable state
	}

	found, fragile := s.fragility(where)
	if !fragile {
		return nil
	}
	return identified(finding(health.Warn, found, health.Say("backup-place-advice")), health.Say("backup-place"))
}

// realPath returns the absolute path without symbolic links, as far as it can be determined.
func realPath(path string) string {
	absolute, _ := filepath.Abs(path)
	resolved, _ := filepath.EvalSymlinks(absolute)
	return cmp.Or(resolved, absolute, path)
}

// fragility says why backups in a directory would not outlast the data.
func (s *Scheduler) fragility(where string) (_ health.Phrase, fragile bool) {
	switch data := realPath(string(s.Dir)); {
	case datadir.Within(realPath(where), data):
		return health.Say("backup-place-data", where), true
	case container.InMemory(where) && !container.InMemory(data): // a node in memory is only a trial
		return health.Say("backup-place-memory", where), true
	}
	return health.Phrase{}, false
}
