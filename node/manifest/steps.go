package manifest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"trivet/auth"
	"trivet/internal/base/textutil"
	"trivet/internal/pgsql/dialect"
	"trivet/node/antispam"
	"trivet/node/control"
	"trivet/node/internal/operator"
	"trivet/node/manage"
	"trivet/storage"
)

// stepsBetween returns the steps that change now into wanted, in dependency order. admin is the
// target of the aliases that come with a new domain.
func stepsBetween(now, wanted settingsText, admin string) (steps []Step, err error) {
	step := func(operation string, in any, format string, args ...any) {
		input, marshalErr := json.Marshal(in)
		if err == nil {
			err = marshalErr
		}
		steps = append(steps, Step{fmt.Sprintf(format, args...), operation, input})
	}
	if err := checkDialects(now, wanted); err != nil {
		return nil, err
	}
	if err := creations(now, wanted, admin, step); err != nil {
		return nil, err
	}
	for name, d := range sorted(wanted.Domains) {
		old, there := now.Domains[name]
		if !there {
			old.Delimiter = storage.DefaultDelimiter
		}
		if d.AliasOf != old.AliasOf || d.Delimiter != old.Delimiter || d.CatchAll != old.CatchAll {
			step("domain.set", manage.DomainChange{
				Name:      name,
				AliasOf:   ifChanged(old.AliasOf, d.AliasOf),
				Delimiter: ifChanged(old.Delimiter, d.Delimiter),
				CatchAll:  ifChanged(old.CatchAll, d.CatchAll),
			}, "set the address resolution of %s", name)
		}
		if d.NoDirectory != old.NoDirectory {
			state := "on"
			if d.NoDirectory {
				state = "off"
			}
			step("domain.set", manage.DomainChange{Name: name, Directory: new(!d.NoDirectory)},
				"turn the directory of %s %s", name, state)
		}
		for address, remove := range differences(old.Administrators, d.Administrators) {
			verb := "administers"
			if remove {
				verb = "no longer administers"
			}
			step("domain.administrator", manage.AdministratorChange{
				Domain:  name,
				Address: address,
				Remove:  remove,
			}, "%s %s %s", address, verb, name)
		}
	}
	for address, a := range sorted(wanted.Accounts) {
		old, there := now.Accounts[address]
		if !there {
			continue
		}
		if a.Name != old.Name {
			step(manage.SetAccount.Name, manage.Wanted{Address: address, Name: &a.Name},
				"name %s %q", address, a.Name)
		}
		if a.Disabled != old.Disabled && !(a.Disabled && old.Admin) { // rightsSteps disables administrators
			loginStep(address, a.Disabled, step)
		}
		if a.QuotaBytes != old.QuotaBytes || a.QuotaMessages != old.QuotaMessages {
			step("account.quota", manage.QuotaChange{
				Address:  address,
				Bytes:    ifChanged(old.QuotaBytes, a.QuotaBytes),
				Messages: ifChanged(old.QuotaMessages, a.QuotaMessages),
			}, "set the quota of %s to %d bytes, %d messages", address, a.QuotaBytes,
				a.QuotaMessages)
		}
	}
	for address, targets := range sorted(wanted.Aliases) {
		old, there := now.Aliases[storedName(address)]
		if sameNames(old, targets) {
			continue
		}
		operation := "alias.add"
		if there {
			operation = "alias.set"
		}
		step(operation, manage.AliasChange{Address: address, Targets: targets}, "point the alias %s to %s",
			address, strings.Join(targets, ", "))
	}
	if err := rightsSteps(now, wanted, step); err != nil {
		return nil, err
	}
	if err := senderSteps(now, wanted, step); err != nil {
		return nil, err
	}
	if err := policySteps(now.Policies, wanted.Policies, step); err != nil {
		return nil, err
	}
	if err := cmp.Or(webSteps(now.Web, wanted.Web, step), acmeSteps(now.ACME, wanted.ACME, step)); err != nil {
		return nil, err
	}
	steps = append(steps, laterSteps(now, wanted, &err)...)
	return targetsFirst(steps), err
}

func loginStep(address string, disabled bool, step func(string, any, string, ...any)) {
	verb := "log in"
	if disabled {
		verb = "not log in"
	}
	step("account.disable", manage.DisableChange{Address: address, Disabled: disabled}, "let %s %s", address, verb)
}

// creations adds the steps that create domains and accounts, to which all other steps may refer.
func creations(now, wanted settingsText, admin string, step func(string, any, string, ...any)) error {
	hosted := map[string]bool{}
	for name := range sorted(wanted.Domains) {
		if _, there := now.Domains[name]; !there {
			step("domain.add", control.Named{Name: name}, "host %s", name)
			expectOperators(now, wanted, storedName(name), admin, step)
		}
		hosted[storedName(name)] = true
	}
	for address, a := range sorted(wanted.Accounts) {
		if _, there := now.Accounts[address]; there {
			continue
		}
		written, err := storage.WrittenAddress(address)
		if err != nil {
			return err
		}
		domain := textutil.DomainOf(written)
		if _, there := now.Domains[domain]; !there && !hosted[domain] {
			return control.Invalid("apply settings", "the domain of %s is not hosted here", address)
		}
		if a.Service {
			step("account.add", storage.NewAccount{Address: address, Service: true, Verifier: auth.NoPassword()},
				"reserve %s for a program", address)
		}
		step(manage.SetAccount.Name, manage.Creation{Create: true, AccountRequest: manage.AccountRequest{
			Wanted: manage.Wanted{Address: address, Name: &a.Name, Disabled: &a.Disabled,
				QuotaBytes: &a.QuotaBytes, QuotaMessages: &a.QuotaMessages},
			BulkOptions: manage.BulkOptions{NoPassword: true},
		}}, "create the account %s, without a password", address)
	}
	return nil
}

// expectOperators enters the aliases that come with a new domain into now, and adds steps that remove
// those whose address is wanted for an account or a group.
func expectOperators(now, wanted settingsText, domain, admin string, step func(string, any, string, ...any)) {
	if admin == "" {
		return
	}
	for _, address := range operator.Addresses(domain) {
		if hasAddress(wanted.Accounts, address) || hasAddress(wanted.Groups, address) {
			step("alias.remove", control.Named{Name: address}, "remove the alias %s", address)
		} else {
			now.Aliases[address] = []string{admin}
		}
	}
}

// hasAddress reports whether a section has a table for a canonical address, in any spelling.
func hasAddress[T any](tables map[string]T, address string) bool {
	for written := range tables {
		if storedName(written) == address {
			return true
		}
	}
	return false
}

// laterSteps returns the steps for groups, forwards, spam policies and databases, which need the
// accounts and domains to exist.
func laterSteps(now, wanted settingsText, err *error) (steps []Step) {
	step := func(operation string, in any, format string, args ...any) {
		input, marshalErr := json.Marshal(in)
		if *err == nil {
			*err = marshalErr
		}
		steps = append(steps, Step{fmt.Sprintf(format, args...), operation, input})
	}
	for address, g := range sorted(wanted.Groups) {
		old, there := now.Groups[address]
		if old.same(g) {
			continue
		}
		operation, in := "group.add", g.request()
		if there {
			operation = "group.set"
			stored := old.request()
			maps.DeleteFunc(in, func(key string, value any) bool { return reflect.DeepEqual(value, stored[key]) })
		}
		in["address"] = address
		step(operation, in, "set the group %s", address)
	}
	for address, f := range sorted(wanted.Forwards) {
		old, there := now.Forwards[address]
		if there && old.Keep != f.Keep || !sameNames(old.Targets, f.Targets) || f.LocalOnly != wanted.staysLocal(now, address) {
			in := map[string]any{"address": address}
			if f.LocalOnly != (sameNames(old.Targets, f.Targets) && wanted.staysLocal(now, address)) {
				in["local_only"] = f.LocalOnly
			}
			if !there || old.Keep != f.Keep {
				in["keep"] = f.Keep
			}
			if !sameNames(old.Targets, f.Targets) {
				in["targets"] = f.Targets
			}
			step("forward.set", in, "forward the mail of %s to %s", address, strings.Join(f.Targets, ", "))
		}
	}
	for scope, p := range sorted(wanted.Spam) {
		if old := now.Spam[scope]; old != p {
			in := antispam.PolicyChange{
				Scope:  scope,
				Mode:   ifChanged(old.Mode, p.Mode),
				Junk:   ifChanged(old.Junk, p.Junk),
				Defer:  ifChanged(old.Defer, p.Defer),
				Reject: ifChanged(old.Reject, p.Reject),
			}
			step("spam.policy", in, "set the spam policy for %s", scope)
		}
	}
	for name, d := range sorted(wanted.Databases) {
		old, there := now.Databases[name]
		if !there {
			in := manage.NewDatabase{Name: name, Owner: d.Owner, Quota: d.Quota, Dialect: d.Dialect}
			step("database.create", in, "create the database %s", name)
		} else if d.Quota != old.Quota {
			step("database.quota", manage.DatabaseQuota{Name: name, Quota: d.Quota},
				"set the quota of the database %s to %d bytes", name, d.Quota)
		}
		for address, privilege := range sorted(d.Grants) {
			if old.Grants[address] != privilege {
				step("database.grant", manage.DatabaseGrant{
					Name:      name,
					Address:   address,
					Privilege: privilege,
				}, "grant %s: %s on %s", address, privilege, name)
			}
		}
	}
	return steps
}

// checkDialects refuses an unknown dialect, and a change of one: a conversion rewrites data, which
// applying settings never does.
func checkDialects(now, wanted settingsText) error {
	for name, d := range sorted(wanted.Databases) {
		if err := dialect.Check(d.Dialect); err != nil {
			return fmt.Errorf("database %s: %w", name, err)
		}
		if old, there := now.Databases[name]; there && d.Dialect != old.Dialect {
			return fmt.Errorf("database %s has the dialect %s; change it with 'trivet database "+
				"convert %[1]s --dialect %[3]s'", name, old.Dialect, d.Dialect)
		}
	}
	return nil
}

// ifChanged returns nil for an unchanged value, which a step must not send: another request may change it.
func ifChanged[T comparable](old, wanted T) *T {
	if old == wanted {
		return nil
	}
	return &wanted
}

func (g settingsGroup) request() map[string]any {
	return map[string]any{"name": g.Name, "owner": g.Owner, "senders": g.Senders, "send_as": g.SendAs,
		"members": g.Members, "listed": g.Listed}
}

func (g settingsGroup) same(h settingsGroup) bool {
	return g.Name == h.Name && g.Owner == h.Owner && g.Senders == h.Senders &&
		g.SendAs == h.SendAs && sameNames(g.Members, h.Members) && sameNames(g.Listed, h.Listed)
}

// sameNames reports whether two lists are equal, ignoring order.
func sameNames(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// sorted iterates over a map in key order.
func sorted[V any](m map[string]V) func(yield func(string, V) bool) {
	return func(yield func(string, V) bool) {
		for _, key := range slices.Sorted(maps.Keys(m)) {
			if !yield(key, m[key]) {
				return
			}
		}
	}
}

// differences yields the names to add (false) and to remove (true) to turn now into wanted.
func differences(now, wanted []string) func(yield func(string, bool) bool) {
	return func(yield func(string, bool) bool) {
		for _, name := range wanted {
			if !slices.Contains(now, name) && !yield(name, false) {
				return
			}
		}
		for _, name := range now {
			if !slices.Contains(wanted, name) && !yield(name, true) {
				return
			}
		}
	}
}
