package outbound

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/node/health"
	"trivet/spf"
	"trivet/storage/queue"
	"trivet/web"
)

const (
	// providersEvery is how often the leader reads the providers' SPF records again.
	providersEvery      = 15 * time.Minute
	providerTimeout     = 10 * time.Second
	maxProviderNetworks = 1000
)

// providerNetworks returns the networks that the SPF record of a name lists.
func (s *Sender) providerNetworks(ctx context.Context, name string) ([]netip.Prefix, error) {
	resolver, err := s.NewResolver()
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	return listedNetworks(ctx, resolver, name)
}

func listedNetworks(ctx context.Context, resolver spf.Resolver, name string) ([]netip.Prefix, error) {
	l := networkList{resolver: resolver}
	if err := l.addRecord(ctx, name); err != nil {
		return nil, err
	}
	if len(l.networks) == 0 || len(l.networks) > maxProviderNetworks {
		return nil, fmt.Errorf("the SPF record of %s lists %d networks, not 1 to %d", name, len(l.networks), maxProviderNetworks)
	}

	slices.SortFunc(l.networks, netip.Prefix.Compare)
	return slices.Compact(l.networks), nil
}

// networkList collects the networks of an SPF record and of those that it includes.
type networkList struct {
	resolver spf.Resolver
	records  int
	networks []netip.Prefix
}

func (l *networkList) addRecord(ctx context.Context, name string) error {
	if l.records++; l.records > spf.MaxLookups {
		return fmt.Errorf("more than %d SPF records include each other", spf.MaxLookups)
	}

	texts, err := l.resolver.LookupTXT(ctx, name)
	if err != nil {
		return fmt.Errorf("cannot read the SPF record of %s: %w", name, err)
	}
	texts = slices.DeleteFunc(slices.Clone(texts), func(text string) bool {
		return !strings.HasPrefix(strings.ToLower(text), "v=spf1 ")
	})
	if len(texts) != 1 {
		return fmt.Errorf("%s has %d SPF records, not one", name, len(texts))
	}

	redirect := ""
	for _, term := range strings.Fields(strings.ToLower(texts[0]))[1:] {
		switch modifier, target, isModifier := strings.Cut(term, "="); {
		case term == "-all", term == "~all", term == "?all":
			return nil
		case modifier == "redirect":
			redirect = target
		case !isModifier:
			if err := l.addTerm(ctx, name, term); err != nil {
				return err
			}
		}
	}

	if redirect == "" {
		return nil
	}
	return l.addRecord(ctx, redirect)
}

// addTerm refuses a term that does not simply list addresses, because leaving it out would be a guess.
func (l *networkList) addTerm(ctx context.Context, name, term string) error {
	mechanism, argument, _ := strings.Cut(strings.TrimPrefix(term, "+"), ":")
	switch network, valid := parseNetwork(argument); {
	case valid && (mechanism == "ip4" || mechanism == "ip6"):
		l.networks = append(l.networks, network)
		return nil
	case mechanism == "include" && spfName.MatchString(argument):
		return l.addRecord(ctx, argument)
	case mechanism == "a" && spfName.MatchString(argument):
		addresses, err := l.resolver.LookupNetIP(ctx, "ip", argument)
		for _, ip := range addresses {
			l.networks = append(l.networks, netip.PrefixFrom(ip, ip.BitLen()))
		}
		return err
	}
	return fmt.Errorf("the SPF record of %s has the term %.60q, which is no list of networks", name, term)
}

// refreshProviders updates the networks of the gateways that have an SPF name.
func (s *Sender) refreshProviders(ctx context.Context) error {
	all, err := s.Store.ListGateways(ctx)
	for _, g := range all {
		if g.IsProvider() {
			err = errors.Join(err, s.refreshProvider(ctx, g))
		}
	}
	return err
}

// refreshProvider keeps the last networks if the record cannot be used, and stores why.
func (s *Sender) refreshProvider(ctx context.Context, g queue.Gateway) error {
	networks, err := s.providerNetworks(ctx, g.Name)
	if err == nil && (g.Problem != "" || !slices.Equal(networks, g.Networks)) {
		err = s.Store.RefreshGateway(ctx, queue.Gateway{Name: g.Name, Networks: networks})
	}
	if err == nil || err.Error() == g.Problem {
		return nil
	}

	g.Problem = err.Error()
	return s.Store.RefreshGateway(ctx, g)
}

func (s *Sender) providerFindings(ctx context.Context) (findings []health.Finding) {
	all, _ := s.Store.ListGateways(ctx) // other checks report a state that cannot be read
	for _, g := range all {
		if g.Problem != "" {
			findings = append(findings, health.Finding{Check: health.Say("gateway", g.Name), Status: health.Warn,
				Found: web.Verbatim(g.Problem), Advice: health.Say("gateway-stale")})
		}
	}
	return findings
}
