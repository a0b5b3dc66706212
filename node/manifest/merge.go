package manifest

import (
	"fmt"
	"reflect"
	"strings"

	"trivet/storage"
	"trivet/storage/directory"
)

// given records which keys a document contains, by section and table name.
type given map[string]map[string]any

// complete fills in the keys that the document omits with their current values or, for new objects,
// with the commands' defaults.
func (wanted *settingsText) complete(now settingsText, text given) {
	wanted.Domains = merge(wanted.Domains, now.Domains, text.section("domain"),
		settingsDomain{Delimiter: storage.DefaultDelimiter})
	wanted.Accounts = merge(wanted.Accounts, now.Accounts, text.section("account"),
		settingsAccount{})
	wanted.Groups = merge(wanted.Groups, now.Groups, text.section("group"),
		settingsGroup{Senders: "members"})
	// An account without a forward receives its own mail, so a new forward keeps a copy.
	wanted.Forwards = merge(wanted.Forwards, now.Forwards, text.section("forward"),
		settingsForward{Keep: true})
	wanted.completeLocalOnly(now, text.section("forward"))
	wanted.Spam = merge(wanted.Spam, now.Spam, text.section("spam"), settingsSpam{})
	wanted.Databases = merge(wanted.Databases, now.Databases, text.section("database"),
		settingsDatabase{})
}

// completeLocalOnly gives each forward the local_only that it is to have in the end. Without that key, new targets
// work, and old ones follow their account. Only a disabled account's forward can have it.
func (wanted *settingsText) completeLocalOnly(now settingsText, keys map[[2]string]bool) {
	isGiven := map[string]bool{}
	for pair := range keys {
		if pair[1] == "local_only" {
			isGiven[storedName(pair[0])] = true
		}
	}

	for address, f := range wanted.Forwards {
		if !isGiven[storedName(address)] {
			f.LocalOnly = sameNames(now.Forwards[address].Targets, f.Targets) && wanted.staysLocal(now, address)
		}
		f.LocalOnly = f.LocalOnly && wanted.disables(now, address)
		wanted.Forwards[address] = f
	}
}

// disables reports whether an account is disabled once the settings are applied.
func (wanted *settingsText) disables(now settingsText, address string) bool {
	if a, named := wanted.Accounts[address]; named {
		return a.Disabled
	}
	return now.Accounts[address].Disabled
}

// staysLocal reports whether a stored forward is local only once its account is as wanted.
func (wanted *settingsText) staysLocal(now settingsText, address string) bool {
	f, there := now.Forwards[address]
	return there && wanted.disables(now, address) && (f.LocalOnly || !now.Accounts[address].Disabled)
}

// checkNames rejects two spellings of the same address or domain, since only one would take effect.
func (g given) checkNames() error {
	written := map[[2]string]string{}
	for section, tables := range sorted(g) {
		for name := range sorted(tables) {
			key := [2]string{strings.ToLower(section), name}
			if key[0] != "database" {
				key[1] = storedName(name)
			}
			if other, taken := written[key]; taken {
				return fmt.Errorf("%s %q and %q are the same; keep one of them", key[0], other, name)
			}
			written[key] = name
		}
	}
	return nil
}

// section returns the (table name, key) pairs of a section. Keys are case-insensitive, as they are
// for the decoder.
func (g given) section(name string) map[[2]string]bool {
	pairs := map[[2]string]bool{}
	for section, tables := range g {
		if !strings.EqualFold(section, name) {
			continue
		}
		for table, value := range tables {
			keys, _ := value.(map[string]any)
			for key := range keys {
				pairs[[2]string{table, strings.ToLower(key)}] = true
			}
		}
	}
	return pairs
}

// merge returns the tables of wanted under their stored names, with omitted keys taken from now or
// fresh. T must be a struct with toml tags.
func merge[T any](wanted, now map[string]T, keys map[[2]string]bool, fresh T) map[string]T {
	merged := map[string]T{}
	for written, table := range sorted(wanted) {
		name := written
		if _, there := now[storedName(written)]; there {
			name = storedName(written)
		}
		result, there := now[name]
		if !there {
			result = fresh
		}
		for field, value := range reflect.ValueOf(table).Fields() {
			key, _, _ := strings.Cut(field.Tag.Get("toml"), ",")
			if keys[[2]string{written, key}] {
				reflect.ValueOf(&result).Elem().FieldByIndex(field.Index).Set(value)
			}
		}
		merged[name] = result
	}
	return merged
}

// storedName returns the canonical form of an address or a domain.
func storedName(written string) string {
	if address, err := directory.CanonicalRecipient(written); err == nil {
		return address
	}
	if domain, err := storage.CanonicalDomain(written); err == nil {
		return domain
	}
	return written
}
