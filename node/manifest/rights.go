package manifest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"trivet/internal/base/opening"
	accountpart "trivet/internal/feature/account/part"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/storage"
)

// rightsSteps adds the steps for administrators, access to mail, and the owners of databases.
func rightsSteps(now, wanted settingsText, step func(string, any, string, ...any)) error {
	for address, a := range sorted(wanted.Accounts) {
		old, there := now.Accounts[address]
		if there && a.Service != old.Service {
			return control.Invalid("apply settings", "the key service of %s cannot change; create another account", address)
		}
		if a.Admin && !old.Admin {
			step(manage.SetAccount.Name, map[string]any{"address": address, "admin": true}, "make %s an administrator", address)
		}

		for colleague, level := range sorted(a.Access) {
			if !old.grants(storedName(colleague), level) {
				step(accountpart.GrantAccess.Name, accountpart.AccessRequest{Address: address, Colleague: colleague, Level: level},
					"set the access of %s to the mail of %s to %s", colleague, address, level)
			}
		}
	}

	// Administrators leave after others have been appointed or enabled, because one administrator must remain.
	for address, a := range sorted(wanted.Accounts) {
		old := now.Accounts[address]
		if a.Disabled && !old.Disabled && old.Admin {
			loginStep(address, true, step)
		}
		if !a.Admin && old.Admin {
			step(manage.SetAccount.Name, map[string]any{"address": address, "admin": false}, "end the administrator's role of %s", address)
		}
	}

	for name, d := range sorted(wanted.Databases) {
		if old, there := now.Databases[name]; there && d.Owner != "" && storedName(d.Owner) != old.Owner {
			step("database.set", map[string]any{"name": name, "owner": d.Owner}, "give the database %s to %s", name, d.Owner)
		}
	}
	return nil
}

// keepAdministrator refuses a document after which no administrator could log in.
func (a *Applier) keepAdministrator(ctx context.Context, accounts []storage.Account, wanted settingsText) error {
	var leaving []storage.Account
	for _, account := range accounts {
		switch after, named := wanted.Accounts[account.Address]; {
		case !named:
		case !after.Admin || after.Disabled:
			leaving = append(leaving, account)
		default:
			if able, err := accountpart.CanLogIn(ctx, a.Store, account); err != nil || able {
				return err
			}
		}
	}
	return accountpart.KeepAdministrator(ctx, a.Store, leaving...)
}

// opensOf returns what steps would open besides what they name.
func (a *Applier) opensOf(ctx context.Context, steps []Step) (all []opening.Item, _ error) {
	for _, s := range steps {
		if s.Operation != accountpart.GrantAccess.Name {
			continue
		}

		var in accountpart.AccessRequest
		if err := json.Unmarshal(s.Input, &in); err != nil {
			return nil, err
		}
		opens, err := accountpart.Opens(ctx, a.Store, in)
		if err != nil {
			return nil, err
		}
		all = append(all, opens...)
	}
	return all, nil
}

// grants reports whether a colleague has exactly a level of access to the account's mail.
func (a settingsAccount) grants(colleague, level string) bool {
	if !slices.Contains(a.colleagues, colleague) {
		return level == "none"
	}

	whole, shared := a.Access[colleague]
	return shared && whole == level
}

// unapplied names the differences that stay: a right that a table leaves out is not revoked, and a
// database cannot be without an owner.
func unapplied(now, wanted settingsText) (all []string) {
	for address, a := range sorted(wanted.Accounts) {
		for colleague := range sorted(now.Accounts[address].Access) {
			if !hasAddress(a.Access, colleague) {
				all = append(all, fmt.Sprintf(`%s keeps access to the mail of %s; set it to "none" to revoke it`, colleague, address))
			}
		}
	}

	for name, d := range sorted(wanted.Databases) {
		old := now.Databases[name]
		if d.Owner == "" && old.Owner != "" {
			all = append(all, fmt.Sprintf("the database %s stays with %s; name another owner", name, old.Owner))
		}
		for address := range sorted(old.Grants) {
			if !hasAddress(d.Grants, address) {
				all = append(all, fmt.Sprintf(`%s keeps its grant on the database %s; set it to "" to revoke it`, address, name))
			}
		}
	}
	return all
}
