package certs

import (
	"context"
	"crypto/tls"
	"maps"
	"slices"
	"time"

	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/paging"
)

// Entry is a certificate there is, or a name that has none.
type Entry struct {
	Names    []string  `json:"names"`
	Source   string    `json:"source"` // file, imported, acme, self-signed; none
	Issuer   string    `json:"issuer,omitempty"`
	NotAfter time.Time `json:"not_after,omitzero"`
	RenewAt  time.Time `json:"renew_at,omitzero"` // when the leader renews it
	WarnAt   time.Time `json:"warn_at,omitzero"`  // from when on it should have been renewed
	Problem  string    `json:"problem,omitempty"` // why there is none, or no newer one
	NextTry  time.Time `json:"next_try,omitzero"`
}

// SourceNone marks a name that has no certificate.
const SourceNone = "none"

// List lists what could be shown, in the order in which it is looked for, and then the names
// without.
func (m *Manager) List(ctx context.Context, _ control.Nothing) ([]Entry, error) {
	return m.page(ctx, listRequest{}, paging.Request{})
}

type listRequest struct {
	Issued bool `json:"issued"` // without the names that have no certificate
}

// page asks the DNS only about the names that it returns.
func (m *Manager) page(ctx context.Context, in listRequest, r paging.Request) ([]Entry, error) {
	stored, _, err := m.Keyring.stored(ctx)
	if err != nil {
		return nil, err
	}
	problems, err := m.problems(ctx)
	if err != nil {
		return nil, err
	}
	list, err := m.issued(ctx, stored, problems)
	if err != nil || in.Issued {
		return paging.Apply(r, list), err
	}
	s, err := m.acmeSettings(ctx)
	if err != nil {
		return nil, err
	}
	hosts, names, err := m.wantedNames(ctx, s)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if stored[name] == nil && !m.Keyring.given(name) {
			list = append(list, Entry{Names: []string{name}, Source: SourceNone})
		}
	}
	list, ours := paging.Apply(r, list), cluster.AddressesOf(ctx, m.Resolver, hosts)
	for i, e := range list {
		if e.Source == SourceNone {
			list[i].explainMissing(m.elsewhere(ctx, e.Names[0], ours), s, problems)
		}
	}
	return list, nil
}

// issued are the certificates that there are.
func (m *Manager) issued(
	ctx context.Context, stored namedCertificates, problems map[string]acmeProblem,
) ([]Entry, error) {
	list := []Entry{}
	add := func(pair *tls.Certificate, source string) {
		if pair != nil {
			list = append(list, Entry{
				Names:    NamesOf(pair.Leaf),
				Source:   source,
				Issuer:   pair.Leaf.Issuer.String(),
				NotAfter: pair.Leaf.NotAfter,
				WarnAt:   warnAt(pair.Leaf),
			})
		}
	}
	add(m.Keyring.own.Load(), SourceFile)
	add(m.Keyring.imported.Load(), SourceImported)
	client, err := m.ACME.current(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		pair := stored[name]
		add(pair, SourceACME)
		last := &list[len(list)-1]
		said := m.ACME.renewal(ctx, client, name, pair.Leaf)
		last.Names, last.RenewAt = []string{name}, renewAt(pair.Leaf, said)
		if client.settings.Challenge == challengeDNS {
			last.WarnAt = last.RenewAt // nobody does it by night
		}
		if p, ok := problems[name]; ok {
			last.Problem, last.NextTry = p.Error, p.next()
		}
	}
	add(m.Keyring.self.Load(), sourceSelfSigned)
	return list, nil
}

// explainMissing says why a name has no certificate. elsewhere is why it does not resolve here.
func (e *Entry) explainMissing(elsewhere string, s ACMESettings, problems map[string]acmeProblem) {
	switch p, failed := problems[e.Names[0]]; {
	case elsewhere != "":
		e.Problem = elsewhere
	case failed:
		e.Problem, e.NextTry = p.Error, p.next()
	case !s.Agreed:
		e.Problem = "not ordered: agree to the authority's terms with 'trivet certificate " +
			"acme --agree'"
	case s.Challenge == challengeDNS:
		e.Problem = "not ordered: dns-01 by hand needs somebody, run 'trivet certificate " +
			"obtain " + e.Names[0] + "'"
	default:
		e.Problem = "about to be ordered"
	}
}
