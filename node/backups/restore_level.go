package backups

import (
	"context"
	"slices"

	"trivet/internal/feature"
	"trivet/internal/feature/level"
	levelpart "trivet/internal/feature/level/part"
	"trivet/node/control"
	"trivet/storage"
)

// restoreLevel gives the copy of a site or a database the level that its original has in the backup.
func (p *Part) restoreLevel(ctx context.Context, e *excerpt, original level.Key, name string) error {
	old, err := e.store.Levels.Get(ctx, original)
	if err != nil {
		return err
	}
	return p.ask(ctx, levelpart.Restore.Name, levelpart.Choice{Kind: old.Kind, Name: name, Level: old.Level},
		&control.Nothing{})
}

// listWithLevels lists an account's items. A program without a label has all items of its kind.
func listWithLevels(ctx context.Context, d feature.Data, s *storage.Store, a storage.Account) ([]feature.Item, error) {
	items, err := d.List(ctx, s, a)
	if err != nil {
		return nil, err
	}

	programs, err := s.Levels.OfAccount(ctx, d.Kind, a.ID)
	for _, p := range programs {
		for i, item := range items {
			if p.Label == item.Name || p.Label == "" {
				items[i].Level = p.Level
			}
		}
	}
	return items, err
}

// restoreWithLevel restores an item. If that adds a program, under whatever name, the program gets the
// item's level. In between it is paused (see [feature.Restorer]), although a script may be included.
func restoreWithLevel(ctx context.Context, d feature.Data, m feature.Missing) (string, error) {
	before, err := m.Store.Levels.OfAccount(ctx, d.Kind, m.Account.ID)
	if err != nil {
		return "", err
	}

	outcome, err := d.Restore(ctx, m)
	if err != nil {
		return outcome, err
	}

	ctx = context.WithoutCancel(ctx) // a repeated restore would take the item for complete
	after, err := m.Store.Levels.OfAccount(ctx, d.Kind, m.Account.ID)
	for _, p := range after {
		if !slices.ContainsFunc(before, func(old level.Program) bool { return old.Key == p.Key }) {
			return outcome, m.Store.Levels.Restore(ctx, p.Key, m.Level)
		}
	}
	return outcome, err
}
