package backups

import (
	"context"
	"slices"

	"trivet/backup"
	"trivet/internal/feature/encryption"
	"trivet/node/control"
)

const (
	// settingPlain lists the destinations, former ones too, that have copies without encryption.
	settingPlain = "backup.plain"
	// mostPlain bounds that list for a cluster that backs up into a new directory each time.
	mostPlain = 100
)

// PlainCopies describes what a destination has without encryption.
type PlainCopies struct {
	Where   string `json:"where"`
	Backups int    `json:"backups"`
	Log     bool   `json:"log"`
}

// plainAt looks for plain copies. It returns nil if the destination cannot be read.
func plainAt(ctx context.Context, r *backup.Repository) *PlainCopies {
	backups, log, err := r.Plain(ctx)
	if err != nil {
		return nil
	}
	return &PlainCopies{Where: r.String(), Backups: backups, Log: log}
}

// notePlain records a result of [plainAt].
func (s *Scheduler) notePlain(ctx context.Context, found *PlainCopies) error {
	var before []PlainCopies
	if err := s.LoadSetting(ctx, settingPlain, &before); err != nil || found == nil {
		return err
	}

	all := slices.DeleteFunc(slices.Clone(before), func(c PlainCopies) bool { return c.Where == found.Where })
	if found.Backups > 0 || found.Log {
		all = append(all, *found)
	}

	if slices.Equal(all, before) {
		return nil
	}
	return s.SaveSetting(ctx, settingPlain, all[max(0, len(all)-mostPlain):])
}

// PlainCopies returns the destinations that had copies without encryption when they were last used.
func (s *Scheduler) PlainCopies(ctx context.Context) (all []PlainCopies, err error) {
	err = s.LoadSetting(ctx, settingPlain, &all)
	return all, err
}

// checkPolicy refuses a plain backup if the cluster requires encryption.
func (s *Scheduler) checkPolicy(ctx context.Context, encrypted bool) error {
	var required encryption.Policy
	if err := s.LoadSetting(ctx, encryption.SettingPolicy, &required); err != nil || encrypted || !required.Backups {
		return err
	}
	return control.Invalid("back up", "this cluster requires encrypted backups: give --recipient with a key from 'trivet backup key'")
}
