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

// Timing of the leader's certificate orders.
const (
	acmePoll = 2 * time.Second
	// A failed order is retried after acmeBackOff, doubling up to acmeMaxBackOff, because CAs allow
	// only a few failures per hour.
	acmeBackOff    = 5 * time.Minute
	acmeMaxBackOff = 12 * time.Hour
)

// problemFolder is the prefix of the files that record each name's last failed order. They are
// replicated, so that every node can report them and the next leader keeps the back-off.
const problemFolder = "problems/"

// acmeProblem records a failed order.
type acmeProblem struct {
	Error    string    `json:"error"`
	At       time.Time `json:"at"`
	Failures int       `json:"failures"` // consecutive
}

// next returns the time of the next retry.
func (p acmeProblem) next() time.Time {
	pause := acmeMaxBackOff
	if shift := max(p.Failures-1, 0); shift < 10 {
		pause = min(acmeBackOff<<shift, acmeMaxBackOff)
	}
	return p.At.Add(pause)
}

// Run orders and renews certificates while this node leads.
func (m *Manager) Run(ctx context.Context) {
	clock.Every(ctx, acmePoll, m.AsLeader(0, func(ctx context.Context) {
		if err := m.orderDue(ctx); err != nil && ctx.Err() == nil {
			m.Log.Warn("cannot order or renew certificates; will retry", "error", err)
		}
	}))
}

// orderDue orders the certificates that are missing or due for renewal.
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
		got, err := m.ACME.storedLeaf(ctx, client, name)
		if err != nil {
			return err
		}
		if m.Keyring.given(name) || got != nil && !m.toRenew(ctx, client, name, got) ||
			s.Challenge == challengeDNS || // needs the operator
			time.Now().Before(m.acmeProblem(ctx, name).next()) ||
			m.elsewhere(ctx, name, cluster.AddressesOf(ctx, m.Resolver, hosts)) != "" {
			continue
		}
		if !m.Leads() || ctx.Err() != nil {
			return nil
		}
		if err := m.orderOne(ctx, name, false); err != nil {
			m.Log.Warn("cannot obtain a certificate", "name", name, "error", err)
		}
	}
	return nil
}

// toRenew reports whether a certificate is due for renewal, using the CA's latest renewal
// information.
func (m *Manager) toRenew(
	ctx context.Context, c *acmeClient, name string, leaf *x509.Certificate,
) bool {
	if err := m.ACME.askRenewal(ctx, c, name, leaf); err != nil && ctx.Err() == nil {
		m.Log.Info("cannot get renewal information from the certificate authority", "error", err)
	}
	return m.Now().After(renewAt(leaf, m.ACME.renewal(ctx, c, name, leaf)))
}

// orderOne orders one certificate and records the outcome.
func (m *Manager) orderOne(ctx context.Context, name string, force bool) error {
	err := m.ACME.order(ctx, name, force)
	path := problemFolder + name
	if err == nil {
		m.Keyring.refresh(ctx)
		m.Log.Info("certificate is ready", "name", name)
		return m.Store.DeleteCertificateFiles(ctx, path, nil)
	}
	if ctx.Err() != nil {
		return err // cancelled, not refused
	}
	problem := m.acmeProblem(ctx, name)
	problem.Error, problem.At, problem.Failures = err.Error(), time.Now(), problem.Failures+1
	if value, encodeErr := json.Marshal(problem); encodeErr == nil {
		if writeErr := m.Store.PutCertificateFile(ctx, path, value, nil); writeErr != nil {
			m.Log.Warn("cannot record a failed certificate order", "name", name,
				"error", writeErr)
		}
	}
	return err
}

// acmeProblem returns the last failed order for name, or the zero value.
func (m *Manager) acmeProblem(ctx context.Context, name string) (p acmeProblem) {
	if value, err := m.Store.CertificateFile(ctx, problemFolder+name); err == nil {
		_ = json.Unmarshal(value, &p) // ignore a format of a later release
	}
	return p
}

// servicePrefixes are the host names under a domain that are tried by MTA-STS (RFC 8461),
// Thunderbird, Outlook and users.
var servicePrefixes = [...]string{"mta-sts.", "autoconfig.", "autodiscover.", "mail."}

// certificateName is a name that should have a certificate.
type certificateName struct {
	Name string
	Here bool   // the name resolves to this cluster
	Why  string // the reason if it does not
}

// wantedNames returns the hosts and the distinct names that need a certificate: those of the hosts,
// the settings and the sites, and the service names under each domain.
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

// certificateNames returns the names that need a certificate, and whether each resolves to this
// cluster.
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

// elsewhere returns the reason why a CA would not reach this cluster at name, or "" if it would.
func (m *Manager) elsewhere(ctx context.Context, name string, ours []netip.Addr) string {
	if !strings.Contains(name, ".") {
		return "the name is not fully qualified, so no certificate authority can validate it"
	}
	found, err := m.Resolver.LookupNetIP(ctx, "ip", name)
	if err != nil {
		return err.Error()
	}
	for _, ip := range found {
		if !slices.Contains(ours, ip.Unmap()) {
			return fmt.Sprintf("its address %s does not belong to this cluster", ip)
		}
	}
	return ""
}

// problems returns the last failed order of each name.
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

// forgetCertificate removes a name's certificate, key and failure record.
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
