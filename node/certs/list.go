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

// Entry describes a certificate, or a name that needs one and has none.
type Entry struct {
	Names    []string  `json:"names"`
	Source   string    `json:"source"` // file, imported, acme, self-signed; none
	Issuer   string    `json:"issuer,omitempty"`
	NotAfter time.Time `json:"not_after,omitzero"`
	RenewAt  time.Time `json:"renew_at,omitzero"` // when the leader renews it
	WarnAt   time.Time `json:"warn_at,omitzero"`  // when renewal is overdue
	Problem  string    `json:"problem,omitempty"` // why the certificate was not obtained or renewed
	NextTry  time.Time `json:"next_try,omitzero"`
}

// SourceNone marks a name that has no certificate.
const SourceNone = "none"

// List returns the certificates in order of preference, followed by the names that have none.
func (m *Manager) List(ctx context.Context, _ control.Nothing) ([]Entry, error) {
	return m.page(ctx, listRequest{}, paging.Request{})
}

type listRequest struct {
	Issued bool `json:"issued"` // omit the names that have no certificate
}

// page returns one page of the list. It resolves only the names on that page.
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

// issued returns an entry for each existing certificate.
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
		info := m.ACME.renewal(ctx, client, name, pair.Leaf)
		last.Names, last.RenewAt = []string{name}, renewAt(pair.Leaf, info)
		if client.settings.Challenge == challengeDNS {
			last.WarnAt = last.RenewAt // manual dns-01 is not renewed automatically
		}
		if p, ok := problems[name]; ok {
			last.Problem, last.NextTry = p.Error, p.next()
		}
	}
	add(m.Keyring.self.Load(), sourceSelfSigned)
	return list, nil
}

// explainMissing sets e.Problem to the reason why the name has no certificate. elsewhere is the
// reason why the name does not resolve to this cluster, if any.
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
		e.Problem = "not ordered: dns-01 needs a record published by hand; run 'trivet certificate " +
			"obtain " + e.Names[0] + "'"
	default:
		e.Problem = "about to be ordered"
	}
}
