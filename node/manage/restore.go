package manage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"trivet/imap"
	"trivet/internal/storage/removal"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/directory"
)

// Restore chooses a removed domain or site.
type Restore struct {
	Name string `json:"name"`
	ID   int64  `json:"id" help:"which one, if several of that name were removed; default: the last"`
}

// AccountRestore chooses a removed account.
type AccountRestore struct {
	Name string `json:"name"`
	ID   int64  `json:"id" help:"which one, if several of that name were removed; default: the last"`
	As   string `json:"as" cli:"new" help:"a new address for the account"`
}

// The operations that undo a removal.
var (
	RestoreAccount = control.Spec[AccountRestore, removal.Report]{Name: "account.restore",
		Args: "ADDRESS", Summary: "Restore an account that was removed in the last week"}
	RestoreDomain = control.Spec[Restore, removal.Report]{Name: "domain.restore",
		Args: "DOMAIN", Summary: "Restore a domain that was removed in the last week"}
)

func (d *Directory) restoreOperations() map[string]control.Operation {
	return control.Merge(RestoreAccount.Bind(d.restoreAccount), RestoreDomain.Bind(d.restoreDomain),
		map[string]control.Operation{
			"removal.list": control.Op(func(ctx context.Context, kind control.Named) ([]removal.Removal, error) {
				return d.Store.Removals.List(ctx, kind.Name)
			}),
		})
}

// keptSettings holds what the node deletes after a removal, outside the command that removes.
type keptSettings struct {
	Withheld []string          `json:"withheld,omitempty"` // IMAP capabilities
	Alerts   bool              `json:"alerts,omitempty"`
	DNS      map[string][]byte `json:"dns,omitempty"` // certificate files, by name
	Aliases  []AliasFate       `json:"aliases,omitempty"`
	Passed   []string          `json:"passed,omitempty"` // what colleagues keep after a restore
}

// keepSettings stores settings with the removal that has just happened, and reports in out whether that can be
// undone.
func (d *Directory) keepSettings(ctx context.Context, kind, name string, s keptSettings, out *control.Removed) error {
	r, err := d.Store.Removals.Find(ctx, kind, name, 0)
	if err := out.SetKept(r.Until, err); err != nil || out.Final {
		return err
	}
	text, err := json.Marshal(s)
	if err != nil || string(text) == "{}" {
		return err
	}
	return d.Store.Removals.KeepSettings(ctx, r.ID, text)
}

func (d *Directory) accountSettings(ctx context.Context, address string) (s keptSettings, err error) {
	withheld, err := d.withheld(ctx)
	s.Withheld = withheld.Accounts[address]
	if err == nil && d.Alerts != nil {
		s.Alerts, err = d.Alerts.HasRecipient(ctx, address)
	}
	return s, err
}

func (d *Directory) restoreAccount(ctx context.Context, in AccountRestore) (r removal.Report, err error) {
	if in.Name, err = directory.Canonical(in.Name); err == nil && in.As != "" {
		in.As, err = directory.NewAddress(in.As)
	}
	if err != nil {
		return r, err
	}
	if r, err = d.restore(ctx, removal.Account, in); err != nil || d.Calendars == nil {
		return r, err
	}

	a, err := d.Store.AccountByAddress(ctx, r.Restored)
	if err == nil {
		err = d.Calendars.OnBehalfOf(a).UndoRemoval(ctx)
	}
	if err != nil {
		r.Missing = append(r.Missing, fmt.Sprint("its meetings in the guests' calendars: ", err))
	}
	return r, nil
}

func (d *Directory) restoreDomain(ctx context.Context, in Restore) (r removal.Report, err error) {
	if in.Name, err = storage.CanonicalDomain(in.Name); err != nil {
		return r, err
	}
	return d.restore(ctx, removal.Domain, AccountRestore{Name: in.Name, ID: in.ID})
}

func (d *Directory) restore(ctx context.Context, kind string, in AccountRestore) (r removal.Report, err error) {
	found, err := d.Store.Removals.Find(ctx, kind, in.Name, in.ID)
	if err == nil {
		r, err = d.Store.Removals.Restore(ctx, found.ID, in.As)
	}
	if err != nil || found.Settings == nil {
		return r, err
	}

	var kept keptSettings
	if err = json.Unmarshal(found.Settings, &kept); err == nil {
		err = d.restoreSettings(ctx, in.Name, r.Restored, kept)
	}
	r.Missing = append(r.Missing, kept.Passed...)
	if err != nil {
		r.Missing = append(r.Missing, fmt.Sprint("its aliases, or its settings for IMAP, alerts or DNS: ", err))
	}
	return r, nil
}

// restoreSettings restores what was kept of former, which is now called name.
func (d *Directory) restoreSettings(ctx context.Context, former, name string, s keptSettings) error {
	for _, alias := range s.Aliases {
		if i := slices.Index(alias.Before, former); i >= 0 {
			alias.Before[i] = name
		}
	}

	err := errors.Join(d.restoreAliases(ctx, s.Aliases), d.zones.RestoreDomainFiles(ctx, s.DNS))
	if s.Alerts && d.Alerts != nil {
		err = errors.Join(err, d.Alerts.AddRecipient(ctx, name))
	}
	if s.Withheld != nil {
		err = errors.Join(err, d.restoreWithheld(ctx, name, s.Withheld))
	}
	return err
}

func (d *Directory) restoreWithheld(ctx context.Context, address string, capabilities []string) error {
	return d.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		now, err := d.withheld(ctx)
		if err != nil {
			return err
		}
		if now.Accounts == nil {
			now.Accounts = map[string][]string{}
		}
		now.Accounts[address] = capabilities
		return d.SaveSetting(ctx, imap.WithheldSetting, now)
	})
}
