package backups

import (
	"context"
	"time"

	"trivet/backup"
	"trivet/node/control"
)

// settingKept holds a Kept, so that the status needs no request to the destination.
const settingKept = "backup.kept"

// Kept describes the complete backups at a destination that are not known to be damaged.
type Kept struct {
	Where string    `json:"where"`
	Count int       `json:"count"`
	From  time.Time `json:"oldest"`
	Until time.Time `json:"newest"`
}

// keptAt counts the backups at a destination. One that cannot be listed has none to promise.
func keptAt(ctx context.Context, r *backup.Repository) Kept {
	all, err := r.Usable(ctx)
	if err != nil || len(all) == 0 {
		return Kept{Where: r.String()}
	}
	return Kept{r.String(), len(all), all[0].Time, all[len(all)-1].Time}
}

func (s *Scheduler) noteKept(ctx context.Context, kept Kept) error {
	status, err := s.Status(ctx)
	if err != nil || kept.Where != status.watched() || kept == status.Kept {
		return err
	}
	return s.SaveSetting(ctx, settingKept, kept)
}

// NoteKept tells the node, if one runs here, which backups a command has left at a destination.
func (c ControlState) NoteKept(ctx context.Context, r *backup.Repository) {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()

	left := outcome{Kept: new(keptAt(ctx, r)), Plain: plainAt(ctx, r)}
	_ = c.Do(ctx, "backup.report", left, &control.Nothing{}) // the next check counts again
}
