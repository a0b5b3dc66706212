package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"trivet/internal/storage/removal"
	"trivet/node/control"
	"trivet/node/internal/operator"
	"trivet/storage"
)

// addDomain creates a domain with a DKIM key, and points its postmaster@ and abuse@ at the first
// administrator.
func (d *Directory) addDomain(ctx context.Context, in control.Named) (storage.Domain, error) {
	domain, err := d.Store.CreateDomain(ctx, in.Name)
	if err != nil {
		return domain, err
	}
	if err := d.zones.EnsureDKIMKey(ctx, domain.Name); err != nil {
		return domain, err
	}
	accounts, err := d.Store.Accounts(ctx)
	if err != nil {
		return domain, err
	}
	admin := operator.Target(accounts)
	if admin == "" {
		return domain, nil
	}
	return domain, d.AddOperators(ctx, domain.Name, admin)
}

// removeDomain stops hosting a domain, and publishing its DNS records.
func (d *Directory) removeDomain(ctx context.Context, in control.Named) (out control.Removed, err error) {
	name, err := storage.CanonicalDomain(in.Name)
	if err != nil {
		return out, err
	}
	files, err := d.zones.DomainFiles(ctx, name)
	if err == nil {
		out, err = d.removing(d.Store.RemoveDomain)(ctx, in)
	}
	if err != nil {
		return out, err
	}
	kept := d.keepSettings(ctx, removal.Domain, name, keptSettings{DNS: files}, &out)
	err = cmp.Or(d.zones.ForgetDomain(ctx, &out), kept)
	return out, err
}

// AddOperators creates the domain's postmaster@ and abuse@ aliases to target, unless they exist.
func (d *Directory) AddOperators(ctx context.Context, domain, target string) error {
	for _, address := range operator.Addresses(domain) {
		if address == target {
			continue
		}
		_, err := d.Store.CreateDomainAlias(ctx, address, []string{target})
		if err != nil && storage.KindOf(err) != storage.KindExists {
			return &storage.Error{
				Op:   domain + " is hosted, but " + address + " could not be created",
				Kind: storage.KindOf(err),
				Hint: fmt.Sprintf("create it with 'trivet alias add %s %s'", address, target),
				Err:  err,
			}
		}
	}
	return nil
}

// domainOperations returns the operations on the settings of domains.
func (d *Directory) domainOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"domain.set":           control.Op(d.setDomain),
		"domain.administrator": control.Op(d.setAdministrator),
	}
}

// DomainChange changes the settings of a domain. A nil field keeps its value.
type DomainChange struct {
	Name      string  `json:"name"`
	AliasOf   *string `json:"alias_of,omitempty"`
	Delimiter *string `json:"delimiter,omitempty"`
	CatchAll  *string `json:"catch_all,omitempty"`
	// Directory sets whether the domain's users see a list of its addresses.
	Directory *bool `json:"directory,omitempty"`
}

func (d *Directory) setDomain(ctx context.Context, in DomainChange) (storage.Domain, error) {
	domain, err := d.domain(ctx, in.Name)
	if err != nil {
		return domain, err
	}
	old := domain
	for _, change := range []struct{ from, to *string }{
		{in.AliasOf, &domain.AliasOf},
		{in.Delimiter, &domain.Delimiter},
		{in.CatchAll, &domain.CatchAll},
	} {
		if change.from != nil {
			*change.to = *change.from
		}
	}
	if err := d.Store.SetDomainPolicy(ctx, domain); err != nil {
		return domain, err
	}
	if in.Directory != nil {
		if err := d.Store.Lists.SetDirectory(ctx, domain.Name, *in.Directory); err != nil {
			return old, errors.Join(err, d.Store.SetDomainPolicy(ctx, old))
		}
	}
	return d.domain(ctx, in.Name)
}

// domain returns the hosted domain with that name.
func (d *Directory) domain(ctx context.Context, name string) (storage.Domain, error) {
	domains, err := d.Store.Domains(ctx)
	if err != nil {
		return storage.Domain{}, err
	}
	i := slices.IndexFunc(domains, func(domain storage.Domain) bool { return domain.Name == name })
	if i < 0 {
		return storage.Domain{}, &storage.Error{
			Op:   "find domain " + name,
			Kind: storage.KindNotFound,
			Hint: "see 'trivet domain list'",
		}
	}
	return domains[i], nil
}

// AdministratorChange is the request of `domain administrator`.
type AdministratorChange struct {
	Domain  string `json:"domain"`
	Address string `json:"address"`
	Remove  bool   `json:"remove,omitempty"`
}

// Administrators lists the administrators of a domain.
type Administrators struct {
	Domain         string   `json:"domain"`
	Administrators []string `json:"administrators"`
}

func (d *Directory) setAdministrator(
	ctx context.Context, in AdministratorChange,
) (Administrators, error) {
	if _, err := d.domain(ctx, in.Domain); err != nil {
		return Administrators{}, err
	}
	if in.Address != "" {
		if err := d.Store.SetDomainAdministrator(ctx, in.Domain, in.Address,
			in.Remove); err != nil {
			return Administrators{}, err
		}
	}
	who, err := d.Store.DomainAdministrators(ctx, in.Domain)
	return Administrators{in.Domain, append([]string{}, who...)}, err
}
