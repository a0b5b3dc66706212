package dnsprovider

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"trivet/dns"
	"trivet/storage"
)

// folder holds a file for each provider among the certificate files, which no view exposes.
const folder = "dns/providers/"

// File returns the name of the certificate file that holds the provider of a zone.
func File(zone string) string { return folder + zone }

// Store keeps providers in the replicated state.
type Store struct {
	State       *storage.Store
	NewResolver func() (*dns.Resolver, error) // returns a resolver with an empty cache
}

// stored is the file of a provider. Only this type encodes the credentials.
type stored struct {
	Provider
	Credentials credentials `json:"credentials"`
}

// New validates the settings in p, and returns them as a provider with the given credentials.
func (s Store) New(p Provider, secret string) (_ Provider, err error) {
	if p.Zone, err = CanonicalZone(p.Zone); err != nil {
		return p, err
	}
	switch {
	case !slices.Contains(Kinds, p.Kind):
		return p, fmt.Errorf("the kind of provider must be one of %s", strings.Join(Kinds, ", "))
	case p.Kind == kindRFC2136 && p.Server == "":
		return p, errors.New("rfc2136 needs the server that takes the updates")
	case p.Kind != kindRFC2136 && p.Server != "":
		return p, errors.New("only rfc2136 takes a server")
	case p.Server != "":
		if p.Server, err = withPort(p.Server); err != nil {
			return p, err
		}
	}
	p.NameServers = slices.Clone(p.NameServers)
	for i, server := range p.NameServers {
		if p.NameServers[i], err = withPort(server); err != nil {
			return p, err
		}
	}
	p.newResolver = s.NewResolver
	p.credentials, err = parseCredentials(p.Kind, secret)
	return p, err
}

// CanonicalZone returns the name of a zone in lower case, with A-labels and without a final dot.
// The zone may be that of a delegated _acme-challenge.
func CanonicalZone(name string) (string, error) {
	rest, delegated := strings.CutPrefix(strings.ToLower(name), challengeLabel)
	zone, err := storage.CanonicalDomain(rest)
	if delegated {
		zone = challengeLabel + zone
	}
	return zone, err
}

// withPort returns HOST or HOST:PORT as HOST:PORT.
func withPort(address string) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), dnsPort
	}
	if _, err = netip.ParseAddr(host); err != nil {
		host, err = storage.CanonicalDomain(host)
	}
	if number, portErr := strconv.ParseUint(port, 10, 16); err != nil || portErr != nil || number == 0 {
		return "", fmt.Errorf("invalid server %q; write HOST or HOST:PORT", address)
	}
	return net.JoinHostPort(host, port), nil
}

// Put stores a provider, replacing any other for its zone.
func (s Store) Put(ctx context.Context, p Provider) error {
	value, err := json.Marshal(stored{p, p.credentials})
	if err != nil {
		return err
	}
	return s.State.PutCertificateFile(ctx, folder+p.Zone, value, nil)
}

// Remove deletes the provider of a zone, if there is one.
func (s Store) Remove(ctx context.Context, zone string) error {
	return s.State.DeleteCertificateFiles(ctx, folder+zone, nil)
}

func (s Store) get(ctx context.Context, zone string) (Provider, error) {
	value, err := s.State.CertificateFile(ctx, folder+zone)
	if err != nil {
		return Provider{}, err
	}
	var file stored
	err = json.Unmarshal(value, &file)
	file.credentials, file.newResolver = file.Credentials, s.NewResolver
	return file.Provider, err
}

// All returns the providers, ordered by zone.
func (s Store) All(ctx context.Context) ([]Provider, error) {
	files, err := s.State.CertificateFiles(ctx, folder)
	if err != nil {
		return nil, err
	}
	all := make([]Provider, len(files))
	for i, f := range files {
		if all[i], err = s.get(ctx, strings.TrimPrefix(f.Name, folder)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// For returns the provider of the closest zone that contains name. found is false if there is none.
func (s Store) For(ctx context.Context, name string) (p Provider, found bool, err error) {
	for zone := name; zone != ""; _, zone, _ = strings.Cut(zone, ".") {
		if p, err = s.get(ctx, zone); err == nil || storage.KindOf(err) != storage.KindNotFound {
			return p, err == nil, err
		}
	}
	return Provider{}, false, nil
}
