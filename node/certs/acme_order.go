package certs

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/node/clock"
	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/storage"
)

// How the leader gets and renews certificates.
const (
	acmePoll = 2 * time.Second
	// An order that failed is tried again after acmeBackOff, then after twice as long each time, at
	// most acmeMostBackOff: authorities allow few failures an hour.
	acmeBackOff     = 5 * time.Minute
	acmeMostBackOff = 12 * time.Hour
)

// problemFolder, with a name behind it, says why there is no certificate for that name. It is in
// the state, so that every node can say so, and the next leader knows.
const problemFolder = "problems/"

// acmeProblem is an order that failed.
type acmeProblem struct {
	Error    string    `json:"error"`
	At       time.Time `json:"at"`
	Failures int       `json:"failures"` // in a row
}

// next is when it is tried again.
func (p acmeProblem) next() time.Time {
	pause := acmeMostBackOff
	if shift := max(p.Failures-1, 0); shift < 10 {
		pause = min(acmeBackOff<<shift, acmeMostBackOff)
	}
	return p.At.Add(pause)
}

// Run orders and renews certificates while this node leads.
func (m *Manager) Run(ctx context.Context) {
	clock.Every(ctx, acmePoll, m.AsLeader(0, func(ctx context.Context) {
		if err := m.orderDue(ctx); err != nil && ctx.Err() == nil {
			m.Log.Warn("certificates are not looked after; it is tried again", "error", err)
		}
	}))
}

// orderDue orders what is missing or is to be renewed.
func (m *Manager) orderDue(ctx context.Context) error {
	s, err := m.acmeSettings(ctx)
	if err != nil || !s.Agreed {
		return err
	}
	hosts, names, err := m.wantedNames(ctx, s)
	if err != nil {
		return err
	}
	client, err := m.ACME.current(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		got, err := m.ACME.got(ctx, client, name)
		if err != nil {
			return err
		}
		if m.Keyring.given(name) || got != nil && !m.toRenew(ctx, client, name, got) ||
			s.Challenge == challengeDNS || // somebody has to be there
			time.Now().Before(m.acmeProblem(ctx, name).next()) ||
			m.elsewhere(ctx, name, cluster.AddressesOf(ctx, m.Resolver, hosts)) != "" {
			continue
		}
		if !m.Leads() || ctx.Err() != nil {
			return nil
		}
		if err := m.orderOne(ctx, name, false); err != nil {
			m.Log.Warn("no certificate", "name", name, "error", err)
		}
	}
	return nil
}

// toRenew reports whether a certificate is to be renewed, by what the authority says now or said
// last.
func (m *Manager) toRenew(
	ctx context.Context, c *acmeClient, name string, leaf *x509.Certificate,
) bool {
	if err := m.ACME.askRenewal(ctx, c, name, leaf); err != nil && ctx.Err() == nil {
		m.Log.Info("the authority does not say when to renew a certificate", "error", err)
	}
	return m.Now().After(renewAt(leaf, m.ACME.renewal(ctx, c, name, leaf)))
}

// orderOne orders one certificate and writes down how it went.
func (m *Manager) orderOne(ctx context.Context, name string, force bool) error {
	err := m.ACME.order(ctx, name, force)
	path := problemFolder + name
	if err == nil {
		m.Keyring.refresh(ctx)
		m.Log.Info("there is a certificate", "name", name)
		return m.Store.DeleteCertificateFiles(ctx, path, nil)
	}
	if ctx.Err() != nil {
		return err // stopped, not refused
	}
	problem := m.acmeProblem(ctx, name)
	problem.Error, problem.At, problem.Failures = err.Error(), time.Now(), problem.Failures+1
	if value, encodeErr := json.Marshal(problem); encodeErr == nil {
		if writeErr := m.Store.PutCertificateFile(ctx, path, value, nil); writeErr != nil {
			m.Log.Warn("the failure of an order is not written down", "name", name,
				"error", writeErr)
		}
	}
	return err
}

// acmeProblem is the zero value when there is none.
func (m *Manager) acmeProblem(ctx context.Context, name string) (p acmeProblem) {
	if value, err := m.Store.CertificateFile(ctx, problemFolder+name); err == nil {
		_ = json.Unmarshal(value, &p) // of a later release, perhaps: then none
	}
	return p
}

// servicePrefixes are the names below a domain that mail clients and servers look for: MTA-STS (RFC
// 8461), Thunderbird, Outlook, and people.
var servicePrefixes = [...]string{"mta-sts.", "autoconfig.", "autodiscover.", "mail."}

// certificateName is a name that should have a certificate.
type certificateName struct {
	Name string
	Here bool   // its DNS leads to this cluster
	Why  string // when not
}

// wantedNames are the names of the hosts, those that clients look for below each domain, and those
// of the settings and the sites; each once.
func (m *Manager) wantedNames(
	ctx context.Context, s ACMESettings,
) (hosts []cluster.Host, names []string, err error) {
	if hosts, err = m.cluster.Hosts(ctx); err != nil {
		return nil, nil, err
	}
	domains, err := m.Store.Domains(ctx)
	if err != nil {
		return nil, nil, err
	}
	sites, err := m.Store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, nil, err
	}
	all := slices.Concat(cluster.HostNames(hosts), s.Names)
	for _, site := range sites.Sites {
		for _, e := range site.Environments {
			all = append(all, e.Hosts...)
		}
	}
	for _, d := range domains {
		for _, prefix := range servicePrefixes {
			all = append(all, prefix+d.Name)
		}
	}
	seen := make(map[string]bool, len(all))
	for _, name := range all {
		if !seen[name] {
			names, seen[name] = append(names, name), true
		}
	}
	return hosts, names, nil
}

// certificateNames are the wanted names, and whether they lead here.
func (m *Manager) certificateNames(ctx context.Context, s ACMESettings) ([]certificateName, error) {
	hosts, names, err := m.wantedNames(ctx, s)
	if err != nil {
		return nil, err
	}
	ours := cluster.AddressesOf(ctx, m.Resolver, hosts)
	var out []certificateName
	for _, name := range names {
		why := m.elsewhere(ctx, name, ours)
		out = append(out, certificateName{Name: name, Here: why == "", Why: why})
	}
	return out, nil
}

// elsewhere says why an authority would not find this cluster behind a name; empty: it would.
func (m *Manager) elsewhere(ctx context.Context, name string, ours []netip.Addr) string {
	if !strings.Contains(name, ".") {
		return "it has no domain, so no authority knows it"
	}
	found, err := m.Resolver.LookupNetIP(ctx, "ip", name)
	if err != nil {
		return err.Error()
	}
	for _, ip := range found {
		if !slices.Contains(ours, ip.Unmap()) {
			return fmt.Sprintf("its address %s is none of this cluster's", ip)
		}
	}
	return ""
}

// problems are those of all names.
func (m *Manager) problems(ctx context.Context) (map[string]acmeProblem, error) {
	files, err := m.Store.CertificateFiles(ctx, strings.TrimSuffix(problemFolder, "/"))
	if err != nil {
		return nil, err
	}
	all := map[string]acmeProblem{}
	for _, f := range files {
		name := strings.TrimPrefix(f.Name, problemFolder)
		all[name] = m.acmeProblem(ctx, name)
	}
	return all, nil
}

// forgetCertificate removes the certificate of a name, its key and its problems.
func (m *Manager) forgetCertificate(
	ctx context.Context, in control.Named,
) (control.Removed, error) {
	if m.Keyring.importedFor(in.Name) {
		return control.Removed{Removed: in.Name}, m.keepImported(ctx, nil)
	}
	files, err := m.Store.CertificateFiles(ctx, certificateFolder)
	if err != nil {
		return control.Removed{}, err
	}
	found := false
	for _, f := range files {
		if parts := strings.Split(f.Name, "/"); len(parts) == 4 && parts[2] == in.Name {
			found = true
			if err := m.Store.DeleteCertificateFiles(ctx, strings.Join(parts[:3], "/"),
				nil); err != nil {
				return control.Removed{}, err
			}
		}
	}
	if !found {
		return control.Removed{}, &storage.Error{
			Op:   "certificate of " + in.Name,
			Kind: storage.KindNotFound,
			Hint: "see 'trivet certificate list'",
		}
	}
	m.Keyring.refresh(ctx)
	return control.Removed{Removed: in.Name}, m.Store.DeleteCertificateFiles(ctx,
		problemFolder+in.Name, nil)
}
