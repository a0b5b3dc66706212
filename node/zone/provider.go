package zone

import (
	"context"
	"errors"
	"slices"

	"trivet/node/control"
	"trivet/node/internal/dnsprovider"
	"trivet/storage"
)

// Provider describes the DNS provider of a zone. It never includes the credentials.
type Provider struct {
	Zone        string   `json:"zone"`
	Kind        string   `json:"kind"`
	Server      string   `json:"server,omitempty"`
	NameServers []string `json:"name_servers"`
}

func shownProvider(p dnsprovider.Provider) Provider {
	return Provider{p.Zone, p.Kind, p.Server, p.NameServers}
}

// ProviderRequest is the request of [SetProvider].
type ProviderRequest struct {
	Name        string   `json:"name" help:"the zone"`
	Kind        string   `json:"kind" help:"rfc2136, cloudflare or gandi"`
	Credentials string   `json:"credentials" cli:"file" help:"API token, or TSIG key for rfc2136; -: standard input"`
	Server      string   `json:"server" help:"for rfc2136: HOST[:PORT] of the primary name server"`
	NameServer  []string `json:"name_server" help:"HOST[:PORT] to ask whether a record is visible, instead of the zone's NS records"`
}

// The operations on DNS providers.
var (
	SetProvider = control.Spec[ProviderRequest, Provider]{Name: "domain.provider.set",
		Args:    "ZONE KIND",
		Summary: "Store the credentials for changing a DNS zone: rfc2136, cloudflare or gandi"}
	ListProviders = control.Spec[control.Nothing, []Provider]{Name: "domain.provider.list",
		Summary: "List the zones that have a DNS provider"}
	RemoveProvider = control.Spec[control.Named, control.Removed]{Name: "domain.provider.remove",
		Args: "ZONE", Summary: "Delete the credentials for a DNS zone"}
)

func (z *Zones) providerOperations() map[string]control.Operation {
	return control.Merge(
		SetProvider.Bind(z.setProvider),
		ListProviders.Bind(z.listProviders),
		RemoveProvider.Bind(z.removeProvider),
	)
}

func (z *Zones) providers() dnsprovider.Store {
	return dnsprovider.Store{State: z.Store, NewResolver: z.NewResolver}
}

// setProvider stores a provider once it has accepted the credentials.
func (z *Zones) setProvider(ctx context.Context, in ProviderRequest) (Provider, error) {
	const op = "set the DNS provider"
	p, err := z.providers().New(dnsprovider.Provider{Zone: in.Name, Kind: in.Kind,
		Server: in.Server, NameServers: in.NameServer}, in.Credentials)
	if err != nil {
		return Provider{}, &storage.Error{Op: op, Kind: storage.KindInvalid, Err: err,
			Hint: "see 'trivet domain provider set --help'"}
	}
	if err := p.Check(ctx); err != nil {
		return Provider{}, &storage.Error{Op: op, Kind: storage.KindInvalid, Err: err,
			Hint: "nothing was stored; check the zone's name and the rights of the credentials"}
	}
	return shownProvider(p), z.providers().Put(ctx, p)
}

func (z *Zones) listProviders(ctx context.Context, _ control.Nothing) ([]Provider, error) {
	all, err := z.providers().All(ctx)
	shown := make([]Provider, len(all))
	for i, p := range all {
		shown[i] = shownProvider(p)
	}
	return shown, err
}

// removeProvider deletes a provider, unless a domain is published through it.
func (z *Zones) removeProvider(ctx context.Context, in control.Named) (control.Removed, error) {
	zone, err := dnsprovider.CanonicalZone(in.Name)
	if err != nil {
		return control.Removed{}, err
	}
	op := "remove the DNS provider of " + zone
	if found, err := z.providedBy(ctx, zone, zone); err != nil {
		return control.Removed{}, err
	} else if !found {
		return control.Removed{}, &storage.Error{Op: op, Kind: storage.KindNotFound,
			Hint: "see 'trivet domain provider list'"}
	}
	states, err := z.publishStates(ctx)
	if err != nil {
		return control.Removed{}, err
	}
	for _, s := range states {
		if used, err := z.providedBy(ctx, s.Domain, zone); err != nil {
			return control.Removed{}, err
		} else if used && s.enabled() {
			return control.Removed{}, &storage.Error{Op: op, Kind: storage.KindInvalid,
				Err:  errors.New("the records of " + s.Domain + " are published through it"),
				Hint: "stop publishing them first; run 'trivet domain publish " + s.Domain + " --off'"}
		}
	}
	return control.Removed{Removed: zone}, z.providers().Remove(ctx, zone)
}

// providedBy reports whether the records of name belong to the provider of zone.
func (z *Zones) providedBy(ctx context.Context, name, zone string) (bool, error) {
	p, found, err := z.providers().For(ctx, name)
	return found && p.Zone == zone, err
}

// ForgetDomain stops publishing a domain that was removed, and deletes the credentials for its zone
// unless other names need them. It leaves the zone's records, and adds all this to removed.
func (z *Zones) ForgetDomain(ctx context.Context, removed *control.Removed) error {
	domain, err := storage.CanonicalDomain(removed.Removed)
	if err != nil {
		return err
	}
	cleared, remaining, err := z.forgetDomain(ctx, domain)
	if err != nil {
		return &storage.Error{Op: domain + " is removed, but its DNS provider may remain", Err: err,
			Kind: storage.KindOf(err), Hint: "see 'trivet domain provider list'"}
	}
	if len(cleared)+len(remaining) > 0 {
		if removed.Mentions == nil {
			removed.Mentions = &control.Mentions{}
		}
		removed.Mentions.Cleared = slices.Concat(removed.Mentions.Cleared, cleared)
		removed.Mentions.Remaining = slices.Concat(removed.Mentions.Remaining, remaining)
	}
	return nil
}

func (z *Zones) forgetDomain(
	ctx context.Context, domain string,
) (cleared, remaining []string, err error) {
	state, err := z.publishState(ctx, domain)
	if err != nil {
		return nil, nil, err
	}
	if state.enabled() || len(state.Owned) > 0 {
		remaining = append(remaining, "the records that were published in its DNS zone")
		if err := z.Store.DeleteCertificateFiles(ctx, publishFolder+domain, nil); err != nil {
			return nil, nil, err
		}
	}
	if found, err := z.providedBy(ctx, domain, domain); err != nil || !found {
		return nil, remaining, err
	}
	if needed, err := z.NeedsProvider(ctx, domain); err != nil || needed {
		return nil, append(remaining, "the DNS provider of its zone, which other names use"), err
	}
	return []string{"the DNS provider of its zone, with its credentials"}, remaining,
		z.providers().Remove(ctx, domain)
}

// DomainFiles returns the files that [Zones.ForgetDomain] may delete, by name. They contain secrets.
func (z *Zones) DomainFiles(ctx context.Context, domain string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, name := range []string{publishFolder + domain, dnsprovider.File(domain)} {
		if value, err := z.Store.CertificateFile(ctx, name); err == nil {
			files[name] = value
		} else if storage.KindOf(err) != storage.KindNotFound {
			return nil, err
		}
	}
	return files, nil
}

// RestoreDomainFiles stores those of the results of [Zones.DomainFiles] that no longer exist.
func (z *Zones) RestoreDomainFiles(ctx context.Context, files map[string][]byte) error {
	for name, value := range files {
		_, err := z.Store.CertificateFile(ctx, name)
		if storage.KindOf(err) == storage.KindNotFound {
			err = z.Store.PutCertificateFile(ctx, name, value, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
