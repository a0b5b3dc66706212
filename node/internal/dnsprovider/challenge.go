package dnsprovider

import (
	"context"
	"strings"

	"trivet/dns"
)

const (
	challengeLabel = "_acme-challenge."
	maxAliases     = 8
)

// ForChallenge returns the name of the TXT record that proves control of an ACME identifier (RFC
// 8555 section 8.4), and its provider. found is false if there is no such provider.
//
// A CNAME delegates the record to another name. If that has no provider, the record's own name is
// tried, because the CNAME may come from a wildcard, which the record would override.
func (s Store) ForChallenge(
	ctx context.Context, resolver *dns.Resolver, identifier string,
) (name string, p Provider, found bool, err error) {
	own := challengeLabel + strings.TrimPrefix(identifier, "*.")
	name = own
	for range maxAliases {
		target, err := resolver.LookupAlias(ctx, name)
		if err != nil {
			break // [Provider.Change] refuses a name that is an alias after all
		}
		name = strings.TrimSuffix(target, ".")
	}
	// The CNAME may be a stranger's, and a second TXT record would invalidate a DKIM key.
	if name != own && !strings.Contains(name, "._domainkey.") {
		if p, found, err = s.For(ctx, name); found || err != nil {
			return name, p, found, err
		}
	}
	p, found, err = s.For(ctx, own)
	return own, p, found, err
}
