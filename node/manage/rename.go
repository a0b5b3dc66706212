package manage

import (
	"context"
	"errors"

	"trivet/imap"
	"trivet/storage"
)

// Rename holds the old and the new name of an account or a domain.
type Rename struct {
	Name string `json:"name" help:"the current name"`
	To   string `json:"to" cli:"new" help:"the new name"`
}

func (d *Directory) renameAccount(ctx context.Context, in Rename) (Rename, error) {
	r, err := d.Store.People.RenameAccount(ctx, in.Name, in.To)
	if err != nil {
		return in, err
	}
	return Rename{r.From, r.To}, afterRename(d.FollowRename(ctx, r))
}

func (d *Directory) renameDomain(ctx context.Context, in Rename) (Rename, error) {
	r, err := d.Store.People.RenameDomain(ctx, in.Name, in.To)
	if err != nil {
		return in, err
	}
	return Rename{r.From, r.To},
		afterRename(errors.Join(d.zones.EnsureDKIMKey(ctx, r.To), d.FollowRename(ctx, r)))
}

func afterRename(err error) error {
	if err == nil {
		return nil
	}
	return &storage.Error{Op: "the rename succeeded, but some settings were not updated", Err: err,
		Kind: storage.KindOf(err),
		Hint: "see 'trivet doctor', 'trivet imap withheld' and 'trivet alert set'"}
}

// FollowRename updates the settings that contain a renamed address. If there is no new name, it
// removes the address from them.
func (d *Directory) FollowRename(ctx context.Context, r storage.Renamed) error {
	err := d.RenameWithheld(ctx, r)
	if d.OnRename != nil {
		err = errors.Join(err, d.OnRename(ctx, r))
	}
	return err
}

// RenameWithheld moves an account's disabled IMAP capabilities to its new address, or deletes them
// if there is none.
func (d *Directory) RenameWithheld(ctx context.Context, r storage.Renamed) error {
	return d.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		now, err := d.withheld(ctx)
		renamed, changed := map[string][]string{}, false
		for address, capabilities := range now.Accounts {
			renamed[r.Of(address)] = capabilities
			changed = changed || r.Of(address) != address
		}
		if err != nil || !changed {
			return err
		}
		delete(renamed, "")
		now.Accounts = renamed
		return d.SaveSetting(ctx, imap.WithheldSetting, now)
	})
}
