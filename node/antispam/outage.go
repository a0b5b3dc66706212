package antispam

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/dns"
	"trivet/internal/base/dnserr"
	"trivet/smtp"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/engine"
)

// Outage returns what DMARC needs while lookups fail, or nil if the node is set to do without the DNS.
func (s *Service) Outage() smtp.Outage {
	if s.Settings.Resolver == dns.Off {
		return nil
	}
	return &outage{service: s}
}

// outage implements [smtp.Outage]. Clients in the local networks are exempt, so that printers and
// monitors can write while the line is down.
type outage struct {
	service   *Service
	published sync.Map // the last answer for the DMARC record of each hosted domain, as []string
}

func (o *outage) isLocal(ctx context.Context, client netip.Addr) bool {
	settings, _ := o.service.Senders.Settings(ctx) // the defaults come with an error
	return slices.ContainsFunc(settings.Local, func(p netip.Prefix) bool { return p.Contains(client) })
}

// attemptsKept is the least time for which a first attempt is remembered after the latest.
const attemptsKept = 24 * time.Hour

// Waited keeps the attempts in the greylist, so that all nodes count the same hour.
func (o *outage) Waited(ctx context.Context, a *smtp.Authenticity) (time.Duration, bool) {
	if o.isLocal(ctx, a.IP) {
		return 0, false
	}

	s, now := o.service, o.service.Now()
	who := storage.Contact{Network: "dmarc:" + a.DMARC.Domain, Sender: engine.Clip(strings.ToLower(a.MailFrom), storage.MaxReputationName)}
	noteErr := s.Store.NoteContacts(ctx, []storage.GreylistContact{{Contact: who, At: now}})

	entry, known, err := s.Store.Greylisted(ctx, who)
	if !known {
		s.Log.Warn("cannot record a deferral for DMARC", "error", errors.Join(noteErr, err))
		return 0, true
	}
	return now.Sub(entry.First), true
}

func (o *outage) Policies(client netip.Addr) dmarc.Resolver {
	return ownPolicies{o.service.Resolver, o, client}
}

// ownPolicies is a resolver whose lookups of the hosted domains' DMARC records do not fail.
type ownPolicies struct {
	*dns.Resolver
	outage *outage
	client netip.Addr
}

// advisedRecord has the policy of 'trivet domain dns'. It stands in for a record that was never seen.
var advisedRecord = []string{"v=DMARC1; p=quarantine"}

func (p ownPolicies) LookupTXT(ctx context.Context, name string) ([]string, error) {
	texts, err := p.Resolver.LookupTXT(ctx, name)

	ctx = context.WithoutCancel(ctx) // the lookup may have used up the time
	known, _ := p.outage.service.Senders.current(ctx)
	switch {
	case !slices.Contains(known.domains, strings.TrimPrefix(name, "_dmarc.")):
		return texts, err
	case err == nil, dnserr.IsNotFound(err):
		p.outage.published.Store(name, texts)
		return texts, err
	case p.outage.isLocal(ctx, p.client):
		return nil, err
	}

	if last, seen := p.outage.published.Load(name); seen {
		return last.([]string), nil
	}
	return advisedRecord, nil
}
