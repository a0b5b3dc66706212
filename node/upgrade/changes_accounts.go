package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/hosting"
	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
)

// accounts names the leavers whom 0.7.0 has left a way to the firm's mail or sites, and those whose rules change.
func (t *trial) accounts(ctx context.Context) error {
	return errors.Join(t.disabledForwarders(ctx), t.suspendedFilters(ctx), t.onlyAppPasswords(ctx), t.directories(ctx), t.vacatedAudiences(ctx))
}

func (t *trial) disabledForwarders(ctx context.Context) error {
	names, err := accountpart.DisabledForwarders(ctx, t.store)
	for _, name := range names {
		t.lines = append(t.lines, fmt.Sprintf("%s is disabled, and its forward goes on passing mail outside; "+
			"unless an administrator has meant that, run 'trivet forward remove'", name))
	}
	return err
}

func (t *trial) suspendedFilters(ctx context.Context) error {
	all, err := accountpart.Forwards(ctx, t.store, "")
	for _, f := range all {
		if f.LocalOnly && slices.Contains([]string{"rule", "sieve-script"}, f.Kind) {
			t.lines = append(t.lines, fmt.Sprintf("%s is disabled, so its %s %q passes no more mail to outside addresses; "+
				"if it should, use 'trivet forward add'", f.Address, f.Kind, f.Name))
		}
	}
	return err
}

func (t *trial) onlyAppPasswords(ctx context.Context) error {
	type holder struct{ address, names string }
	holders, err := feature.Query(ctx, t.store, `SELECT a.address, group_concat(p.name, ', ') FROM app_password p
		JOIN account a ON a.id = p.account_id WHERE NOT a.disabled GROUP BY 1 ORDER BY 1`,
		func(st *sqlite.Stmt) holder { return holder{st.ColumnText(0), st.ColumnText(1)} })
	if err != nil {
		return err
	}

	for _, h := range holders {
		a, err := t.store.AccountByAddress(ctx, h.address)
		if err != nil {
			return err
		}
		switch able, err := accountpart.CanLogIn(ctx, t.store, a); {
		case err != nil:
			return err
		case !able:
			t.lines = append(t.lines, fmt.Sprintf("%s has no password, but still the app passwords %q; "+
				"end those of a leaver with 'trivet account app-password remove'", h.address, h.names))
		}
	}
	return nil
}

func (t *trial) directories(ctx context.Context) error {
	sources, err := t.store.Identities.Sources(ctx)
	for _, s := range sources {
		if s.Kind == "ldap" {
			t.lines = append(t.lines, fmt.Sprintf("a person whom the LDAP directory of %s disables and enables again keeps "+
				"sessions, devices and app passwords; after a theft, run 'trivet account lock'", s.Domain))
		}
	}
	return err
}

func (t *trial) vacatedAudiences(ctx context.Context) error {
	changes, err := hosting.Vacated(ctx, t.store)
	for _, c := range changes {
		t.lines = append(t.lines, fmt.Sprintf("site %s (%s): site.toml no longer admits %s, because it was deployed for an earlier "+
			"holder of the address; to admit the present one, deploy again", c.Site, c.Environment, strings.Join(c.Names, ", ")))
	}
	return err
}
