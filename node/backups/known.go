package backups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"trivet/backup"
)

// Known lists the backups at the scheduled destination, and at the last backup's destination if
// that differs. The error names the destinations that could not be read.
func (s *Scheduler) Known(ctx context.Context) ([]backup.Backup, error) {
	status, err := s.Status(ctx)
	problems := []error{err}
	var all []backup.Backup
	list := func(where string, r *backup.Repository, err error) {
		if err == nil {
			found, damaged, listErr := r.List(ctx)
			all, err = append(all, found...), errors.Join(append(damaged, listErr)...)
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", where, err))
		}
	}
	if where := status.Schedule.Where; where != "" {
		_, r, _, err := s.scheduledDestination(ctx)
		list(where, r, err)
	}
	if where := status.Last.Where; where != "" && where != status.Schedule.Where {
		// A manual backup may be on another machine, or need credentials that the node lacks.
		var r *backup.Repository
		if _, err = os.Stat(where); err == nil && filepath.IsAbs(where) {
			r, err = Open(where, nil, backup.Keys{})
		} else {
			err = errors.New("it is no folder of this node")
		}
		list(where, r, err)
	}
	return all, errors.Join(problems...)
}
