package tiering

import (
	"context"
	"fmt"

	"trivet/backup"
	"trivet/internal/storage/tier/bucket"
	"trivet/node/backups"
	"trivet/node/control"
)

// Repair is the input of tier.repair.
type Repair struct {
	From       string        `json:"from"` // empty: the destination of scheduled backups
	Access     backup.Access `json:"access"`
	At         string        `json:"at"`       // ID or time of a backup; empty: the newest
	Identity   string        `json:"identity"` // the secret key of an encrypted backup
	Background bool          `json:"background"`
}

// Repaired is the result of tier.repair.
type Repaired struct {
	Objects int `json:"objects"`
}

func (s *Service) repair(ctx context.Context, in Repair) (Repaired, error) {
	repository, err := s.openBackups(ctx, in)
	if err != nil {
		return Repaired{}, err
	}
	if !in.Background {
		return s.repairFrom(ctx, repository, in.At)
	}
	return Repaired{}, s.jobs.Begin("tier-repair", "", s.node.Now,
		func(ctx context.Context, _ func(done, of int64)) (any, error) {
			return s.repairFrom(ctx, repository, in.At)
		})
}

func (s *Service) openBackups(ctx context.Context, in Repair) (_ *backup.Repository, err error) {
	if in.From == "" {
		return s.backups.OpenScheduled(ctx, in.At, in.Identity)
	}
	var keys backup.Keys
	if in.Identity != "" {
		if keys, err = backup.ParseIdentities([]byte(in.Identity)); err != nil {
			return nil, control.Invalid("read the secret key", "%w", err)
		}
	}
	return backups.Open(in.From, &in.Access, keys)
}

func (s *Service) repairFrom(ctx context.Context, repository *backup.Repository, at string) (Repaired, error) {
	b, err := repository.Find(ctx, at)
	if err != nil {
		return Repaired{}, err
	}
	archive, err := repository.Browse(ctx, b)
	if err != nil {
		return Repaired{}, err
	}
	copies, _ := bucket.Copies(archive.Parts())
	repaired, left, err := s.tier.Repair(ctx, copies)
	if err == nil && left > 0 {
		err = fmt.Errorf("repaired %d objects, but backup %s lacks %d more; "+
			"try an earlier backup, or restore the affected accounts with 'trivet restore --account', which repairs their messages too",
			repaired, b.ID, left)
	}
	return Repaired{repaired}, err
}
