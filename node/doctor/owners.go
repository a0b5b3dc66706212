package doctor

import (
	"context"
	"path/filepath"

	"trivet/internal/storage/owner"
	"trivet/node/health"
)

// owners finds files in the data and backup directories that the node cannot use because another
// user owns them.
func (d *checkup) owners(ctx context.Context) (findings []health.Finding) {
	dirs := []string{string(d.node.Dir)}
	if s, err := d.node.backups.Status(ctx); err == nil && filepath.IsAbs(s.Schedule.Where) {
		dirs = append(dirs, s.Schedule.Where)
	}
	user := owner.Current()
	for _, dir := range dirs {
		if files := user.Unusable(dir); len(files) > 0 {
			findings = append(findings, health.Finding{
				Check:  health.Say("owners"),
				Status: health.Warn,
				Found:  health.Say("owners-wrong", user.String(), owner.List(files)),
				Advice: health.Say("owners-advice", user.ChownCommand(dir)),
			})
		}
	}
	return findings
}
