package manage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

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

// restorer undoes the removal of accounts and domains.
type restorer struct{ directory *Directory }

func (rs restorer) operations() map[string]control.Operation {
	return control.Merge(RestoreAccount.Bind(rs.restoreAccount), RestoreDomain.Bind(rs.restoreDomain),
		map[string]control.Operation{
			"removal.list": control.Op(func(ctx context.Context, kind control.Named) ([]removal.Removal, error) {
				return rs.directory.Store.Removals.List(ctx, kind.Name)
			}),
			"removal.final": control.Op(func(context.Context, control.Nothing) (map[string]bool, error) {
				return map[string]bool{"final": rs.directory.Store.Level() < removal.Level}, nil
			}),
		})
}

// keptSettings holds what the node deletes after a removal, outside the command that removes.
type keptSettings struct {
	Withheld []string          `json:"withheld,omitempty"` // IMAP capabilities
	Alerts   bool              `json:"alerts,omitempty"`
	DNS      map[string][]byte `json:"dns,omitempty"` // certificate files, by name
}

// keep stores settings with the removal that has just happened, and reports in out whether that can be
// undone.
func (rs restorer) keep(ctx context.Context, kind, name string, s keptSettings, out *control.Removed) error {
	r, err := rs.directory.Store.Removals.Find(ctx, kind, name, 0)
	if err := out.SetKept(r.Until, err); err != nil || out.Final {
		return err
	}
	text, err := json.Marshal(s)
	if err != nil || string(text) == "{}" {
		return err
	}
	return rs.directory.Store.Removals.KeepSettings(ctx, r.ID, text)
}

func (rs restorer) accountSettings(ctx context.Context, address string) (s keptSettings, err error) {
	withheld, err := rs.directory.withheld(ctx)
	s.Withheld = withheld.Accounts[address]
	if err == nil && rs.directory.Alerts != nil {
		s.Alerts, err = rs.directory.Alerts.HasRecipient(ctx, address)
	}
	return s, err
}

func (rs restorer) restoreAccount(ctx context.Context, in AccountRestore) (r removal.Report, err error) {
	if in.Name, err = directory.Canonical(in.Name); err == nil && in.As != "" {
		in.As, err = directory.NewAddress(in.As)
	}
	if err != nil {
		return r, err
	}
	return rs.restore(ctx, removal.Account, in)
}

func (rs restorer) restoreDomain(ctx context.Context, in Restore) (r removal.Report, err error) {
	if in.Name, err = storage.CanonicalDomain(in.Name); err != nil {
		return r, err
	}
	return rs.restore(ctx, removal.Domain, AccountRestore{Name: in.Name, ID: in.ID})
}

func (rs restorer) restore(ctx context.Context, kind string, in AccountRestore) (r removal.Report, err error) {
	found, err := rs.directory.Store.Removals.Find(ctx, kind, in.Name, in.ID)
	if err == nil {
		r, err = rs.directory.Store.Removals.Restore(ctx, found.ID, in.As)
	}
	if err != nil || found.Settings == nil {
		return r, err
	}
	if err := rs.restoreSettings(ctx, r.Restored, found.Settings); err != nil {
		r.Missing = append(r.Missing, fmt.Sprint("its settings for IMAP, alerts or DNS: ", err))
	}
	return r, nil
}

func (rs restorer) restoreSettings(ctx context.Context, name string, text []byte) error {
	var s keptSettings
	if err := json.Unmarshal(text, &s); err != nil {
		return err
	}
	err := rs.directory.zones.RestoreDomainFiles(ctx, s.DNS)
	if s.Alerts && rs.directory.Alerts != nil {
		err = errors.Join(err, rs.directory.Alerts.AddRecipient(ctx, name))
	}
	if s.Withheld != nil {
		err = errors.Join(err, rs.restoreWithheld(ctx, name, s.Withheld))
	}
	return err
}

func (rs restorer) restoreWithheld(ctx context.Context, address string, capabilities []string) error {
	now, err := rs.directory.withheld(ctx)
	if err != nil {
		return err
	}
	if now.Accounts == nil {
		now.Accounts = map[string][]string{}
	}
	now.Accounts[address] = capabilities
	return rs.directory.SaveSetting(ctx, imap.WithheldSetting, now)
}
