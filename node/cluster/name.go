package cluster

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/auth/issuer"
	"trivet/hosting"
	"trivet/internal/auth/oauth"
	"trivet/internal/base/work"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/storage"
)

const (
	// namePoll is how often a node looks for a name that was set on another node.
	namePoll = 500 * time.Millisecond

	opName = "name the service"
)

// NameRequest is the request of `trivet cluster name`.
type NameRequest struct {
	Name   string `json:"name"`
	Forget bool   `json:"forget"` // stop using a present or former name
}

// Naming is the JSON output of `trivet cluster name`.
type Naming struct {
	replica.Names
	// SharedWith is the node whose host name is also the service name, if there is one.
	SharedWith string `json:"shared_with,omitempty"`
	// Issuer is the URL of the OpenID issuer, if its clients know it by another name.
	Issuer string `json:"issuer,omitempty"`
}

// SetName sets the service name, or forgets a name.
func (m *Membership) SetName(ctx context.Context, in NameRequest) (Naming, error) {
	name, err := storage.CanonicalDomain(in.Name)
	if err != nil {
		return Naming{}, err
	}
	before, err := m.LoadNames(ctx)
	if err != nil {
		return Naming{}, err
	}
	names := replica.Names{Service: name, Former: without(before.All(), name)}
	if in.Forget {
		names, err = forget(before, name)
	} else {
		err = m.checkName(ctx, name)
	}
	if err != nil {
		return Naming{}, err
	}
	if err := m.SaveNames(ctx, names); err != nil {
		return Naming{}, err
	}
	if err := m.Certificates.EnsureSelfSigned(ctx); err != nil {
		return Naming{}, err
	}
	return m.showName(ctx, control.Nothing{})
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
}

func forget(names replica.Names, name string) (replica.Names, error) {
	if !slices.Contains(names.All(), name) {
		return names, &storage.Error{Op: "forget the name " + name, Kind: storage.KindNotFound,
			Hint: "see 'trivet cluster name'"}
	}
	if names.Service == name {
		names.Service = ""
	}
	names.Former = without(names.Former, name)
	return names, nil
}

// checkName returns an error unless name can become the service name.
func (m *Membership) checkName(ctx context.Context, name string) error {
	if _, err := netip.ParseAddr(name); err == nil || !strings.Contains(name, ".") {
		return control.Invalid(opName, "%s is not a full host name, such as mail.example.org", name)
	}
	all, err := m.Store.Sites.Catalogue(ctx)
	if err != nil {
		return err
	}
	taken := slices.Clone(hosting.List(all, hosting.SettingLoginNames))
	for _, site := range all.Sites {
		for _, e := range site.Environments {
			taken = append(taken, e.Hosts...)
		}
	}
	if slices.Contains(taken, name) { // its owner would be sent the users' passwords
		return control.Invalid(opName, "%s belongs to a site; choose another name", name)
	}
	return nil
}

func (m *Membership) showName(ctx context.Context, _ control.Nothing) (out Naming, err error) {
	if out.Names, err = m.LoadNames(ctx); err != nil || out.Service == "" {
		return out, err
	}
	hosts, err := m.Hosts(ctx)
	if err != nil {
		return out, err
	}
	if i := slices.IndexFunc(hosts, func(h Host) bool { return h.Name == out.Service }); i >= 0 {
		out.SharedWith = hosts[i].Node
	}
	clients, err := m.Store.Identities.Clients(ctx)
	if err != nil || len(clients) == 0 {
		return out, err
	}
	url, err := issuer.New(m.Store, m.Now).URL(ctx)
	if oauth.ResourceHost(url) != out.Service {
		out.Issuer = url
	}
	return out, err
}

// followName reloads the names until ctx ends.
func (m *Membership) followName(ctx context.Context) {
	for work.Rest(ctx, work.Slow(namePoll, m.Raft.Single())) {
		_, _ = m.LoadNames(ctx) // while the state is unreadable, the last names stay
	}
}

// Addresses is like [AddressesOf], and adds the addresses of the service name, which may be those
// of a load balancer.
func (m *Membership) Addresses(ctx context.Context, dns AddressLookup, hosts []Host) []netip.Addr {
	if name := m.ServiceName(); name != "" {
		hosts = append(slices.Clone(hosts), Host{Name: name})
	}
	return AddressesOf(ctx, dns, hosts)
}
