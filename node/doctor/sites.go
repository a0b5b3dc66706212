package doctor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"

	"trivet/hosting"
	"trivet/internal/base/permit"
	"trivet/node/health"
	"trivet/web"
)

func ofSites(key string, args ...any) web.Phrase {
	return web.NewPhrase("sites.finding-"+key, args...)
}

// sites examines the name, the certificate and the upstreams of every site.
func (d *checkup) sites(ctx context.Context) []health.Finding {
	all, err := d.node.Store.Sites.Catalogue(ctx)
	if err != nil {
		return failing(web.NewPhrase("sites.title"), err)(ctx)
	}
	var questions []question
	for _, site := range all.Sites {
		for _, e := range site.Environments {
			for _, host := range e.Hosts {
				host = strings.Replace(host, "*", "any-name", 1)
				questions = append(questions, func(ctx context.Context) []health.Finding {
					return append(d.siteName(ctx, host), d.siteCertificate(ctx, host))
				})
			}
		}
	}
	if len(all.Sites) > 0 {
		questions = append(questions, d.siteChanges, d.upstreams, d.outsideBackups, d.sandbox)
	}
	return inParallel(ctx, questions)
}

func (d *checkup) siteName(ctx context.Context, host string) []health.Finding {
	f := health.Finding{Check: ofSites("name", host), Status: health.Warn}
	for _, node := range d.hosts {
		if strings.HasSuffix("."+host, "."+node.Name) && node.Name != "localhost" {
			f.Found, f.Advice = ofSites("below-node", node.Name), ofSites("rename-node")
			return []health.Finding{f}
		}
	}
	if d.in.Offline {
		return nil
	}
	found, err := d.public.LookupNetIP(ctx, "ip", host)
	foreign := slices.IndexFunc(found, func(a netip.Addr) bool {
		return !slices.Contains(d.ours, a.Unmap())
	})
	advice := ofSites("point", d.node.PublicName())
	switch {
	case err != nil:
		f.Found, f.Advice = web.Verbatim(err.Error()), advice
	case foreign >= 0:
		f.Found, f.Advice = ofSites("elsewhere", found[foreign].String()), advice
	default:
		f.Status, f.Found = health.OK, ofSites("here")
	}
	return []health.Finding{f}
}

// siteCertificate checks that a certificate covers host. [checkup.certificates] reports expiry and
// failed orders.
func (d *checkup) siteCertificate(ctx context.Context, host string) health.Finding {
	f := health.Finding{Check: health.Say("certificate-of", host), Status: health.OK,
		Found: ofSites("covered")}
	keyring := d.node.certs.Keyring
	if pair, err := keyring.Named(ctx, host); err != nil || keyring.IsSelfSigned(pair) ||
		pair.Leaf.VerifyHostname(host) != nil {
		f.Status, f.Found, f.Advice = health.Warn, ofSites("uncovered"), ofSites("see-certificates")
	}
	return f
}

// siteChanges names what the sites do differently than under an earlier release.
func (d *checkup) siteChanges(ctx context.Context) (all []health.Finding) {
	changes, err := hosting.Changes(ctx, d.node.Store)
	if err != nil {
		return failing(web.NewPhrase("sites.title"), err)(ctx)
	}
	for _, c := range changes {
		name := c.Site + " (" + c.Environment + ")"
		f := health.Finding{ID: c.Kind + " " + name, Check: ofSites("name", name), Status: health.OK,
			Found: ofSites(c.Kind, strings.Join(c.Names, ", "))}
		if !c.Harmless {
			f.Status, f.Advice = health.Warn, ofSites(c.Kind+"-advice")
		}
		all = append(all, f)
	}
	return all
}

// upstreams checks the upstreams of reverse proxies. Offline, it contacts only those that the node
// health-checks anyway.
func (d *checkup) upstreams(ctx context.Context) (all []health.Finding) {
	for host, results := range d.node.Sites.CheckUpstreams(ctx, !d.in.Offline) {
		for _, h := range results {
			f := health.Finding{Check: ofSites("upstream", h.Upstream, host), Status: health.OK,
				Found: ofSites("answers")}
			if h.Err != nil {
				f.Status, f.Found = health.Warn, web.Verbatim(h.Err.Error())
				f.Advice = adviceFor(h.Err, "start")
			}
			all = append(all, f)
		}
	}
	slices.SortFunc(all, func(a, b health.Finding) int {
		return strings.Compare(a.Check.String(), b.Check.String())
	})
	return all
}

// adviceFor returns the advice for an upstream or a root that cannot be used.
func adviceFor(err error, otherwise string) web.Phrase {
	if missing, is := errors.AsType[*permit.MissingGroup](err); is {
		return ofSites("join-group", missing.Group, missing.User)
	}
	if errors.Is(err, fs.ErrPermission) {
		return ofSites("permit")
	}
	return ofSites(otherwise)
}

// outsideBackups lists the site directories that backups do not include. It warns if this node cannot
// read one.
func (d *checkup) outsideBackups(ctx context.Context) []health.Finding {
	all := []health.Finding{
		{Check: ofSites("backups"), Status: health.OK, Found: ofSites("backed-up")},
	}
	for _, root := range d.node.Sites.Roots(ctx) {
		f := health.Finding{Check: ofSites("root", root), Status: health.OK,
			Found: ofSites("root-apart")}
		_, err := os.Stat(root)
		if err = cmp.Or(permit.Check(root, permit.Search), err); err != nil {
			f.Status, f.Found, f.Advice = health.Warn, web.Verbatim(err.Error()), adviceFor(err, "copy-root")
		}
		all = append(all, f)
	}
	return all
}

// sandbox checks the application sandbox. A problem is only a warning, because mail does not depend
// on it.
func (d *checkup) sandbox(ctx context.Context) []health.Finding {
	f := health.Finding{Check: ofSites("sandbox"), Status: health.Warn}
	switch landlock, err := d.node.Sandbox(ctx); {
	case err != nil:
		f.Found, f.Advice = web.Verbatim(err.Error()), ofSites("allow-sandbox")
	case !landlock:
		f.Found, f.Advice = ofSites("no-landlock"), ofSites("enable-landlock")
	default:
		f.Status, f.Found = health.OK, ofSites("sandboxed")
	}
	return []health.Finding{f}
}
