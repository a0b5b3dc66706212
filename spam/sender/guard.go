package sender

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"trivet/internal/base/textutil"
	"trivet/spam"
	"trivet/spam/sign"
	"trivet/spam/threat"
	"trivet/storage"
)

// Store is the subset of [storage.Store] that this package uses.
type Store interface {
	Writer
	Greylisted(ctx context.Context, who storage.Contact) (storage.GreylistEntry, bool, error)
	Reputations(ctx context.Context, wanted []storage.ReputationCount) ([]storage.Reputation, error)
	SenderKnownTo(ctx context.Context, account int64, address string) (storage.SenderKnown, error)
	KnownSenders(ctx context.Context, account int64, how storage.SenderKnown, limit int) ([]storage.KnownSender, error)
	SpamChoiceOf(ctx context.Context, account int64) (storage.SpamChoice, error)
	KnownGeneration() uint64
}

// Host supplies the server's settings to the checks.
type Host struct {
	Settings func(ctx context.Context) (Settings, error)
	// Names returns the names of the nodes and the hosted domains, in lower case.
	Names func(ctx context.Context) ([]string, error)
	// Domains returns the hosted domains.
	Domains func(ctx context.Context) ([]string, error)
	// Lists returns the lists of package sign with the operator's additions. If nil, the built-in
	// lists are used.
	Lists func(ctx context.Context) *sign.Lists
}

func (h Host) lists(ctx context.Context) *sign.Lists {
	if h.Lists == nil {
		return sign.Shipped()
	}
	return h.Lists(ctx)
}

// Guard runs the checks that are common to all recipients of an incoming message. It is a
// [spam.Check] and a [spam.Personal], and must also be the last [spam.Reviewer].
type Guard struct {
	Host     Host
	Store    Store
	Resolver Resolver
	Ledger   *Ledger
	Rates    *Rates
	Observer Observer // may be nil

	mu       sync.Mutex
	facts    map[*spam.Message]facts // between Check and Review
	archives chan struct{}           // semaphore for scanning archives
}

// facts holds what Check has found out about the sender of a message.
type facts struct {
	identities []storage.ReputationCount
	disliked   bool // one of them has a bad reputation
}

const (
	// maxFacts limits the messages tracked between Check and Review.
	maxFacts = 2000
	// maxOpened limits the messages whose archives are scanned at once, which takes memory and CPU.
	maxOpened = 4
)

// Check implements [spam.Check].
func (g *Guard) Check(ctx context.Context, m *spam.Message) ([]spam.Reason, error) {
	settings, err := g.Host.Settings(ctx)
	names, nameErr := g.Host.Names(ctx)
	domains, domainErr := g.Host.Domains(ctx)
	lists, body := g.Host.lists(ctx), threat.BodyOf(m)
	body.Links = lists.WithoutCountedClicks(m, body.Links)
	links := body.Links
	local := !m.IP.IsValid() || within(m.IP, settings.Local)

	// The sender decides how long lookups and archives take, so nothing else waits behind either.
	listings := g.askLists(ctx, m, settings.Lists, links)
	who := named(m, lists, linkHosts(links, lists), local)
	known, repErr := g.reputation(ctx, who)

	reasons := origin(m, names, local)
	files, fileErr := g.files(ctx, m)
	reasons = append(reasons, files...)
	author := threat.AuthorOf(m.Structure.Envelope, m.Domain != "")
	hosted := organizations(domains)
	reasons = append(reasons, threat.Phishing(author, links, hosted)...)
	allowForList(m, reasons)

	form := isOwnForm(m, author.Name, hosted, lists, reasons)
	excused := func(r spam.Reason) bool { return form && blamesReplyTo(r) }
	reasons = slices.DeleteFunc(reasons, excused)

	signs := lists.FindAdjusted(m, author, body, func(group []spam.Reason) []spam.Reason {
		allowForList(m, group)
		return withoutImplied(slices.DeleteFunc(group, excused), reasons)
	})
	reasons = append(reasons, signs...)
	reasons = withoutImplied(reasons, reasons)

	if n := g.Rates.count(m.IP, m.Received, !m.Trial); settings.Rate > 0 && n > settings.Rate && !local {
		reasons = append(reasons, spam.Reason{Name: "rate", Points: min(3, 1+math.Log10(float64(n)/float64(settings.Rate))),
			Text: fmt.Sprintf("%d messages from %s in %v", n, Network(m.IP), RateWindow)})
	}

	reasons = append(reasons, listings()...)
	if !m.Trial {
		g.keep(m, facts{who, slices.ContainsFunc(known, func(r spam.Reason) bool { return r.Points > 0 })})
	}
	return append(reasons, known...), errors.Join(err, nameErr, domainErr, fileErr, repErr)
}

// files checks a message's attachments. A message with archives waits for a free scanning slot, and
// is deferred if ctx ends first.
func (g *Guard) files(ctx context.Context, m *spam.Message) ([]spam.Reason, error) {
	opened, archives := false, g.archiveSlots()
	reasons, err := threat.Attachments(m.Structure.Root, m.Raw, func() error {
		select {
		case archives <- struct{}{}:
			opened = true
			return nil
		case <-ctx.Done():
			return fmt.Errorf("%w: too many archives are being scanned", spam.ErrTemporary)
		}
	})
	if opened {
		<-archives
	}
	return reasons, err
}

// archiveSlots returns the semaphore that limits concurrent archive scans.
func (g *Guard) archiveSlots() chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.archives == nil {
		g.archives = make(chan struct{}, maxOpened)
	}
	return g.archives
}

func organizations(domains []string) []string {
	out := make([]string, 0, len(domains))
	for _, d := range domains {
		out = append(out, threat.Organization(d))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// linkHosts returns the distinct organisational domains and IP addresses of links, except shared
// hosts.
func linkHosts(links []threat.Link, lists *sign.Lists) []string {
	var out []string
	seen := map[string]bool{}
	for _, l := range links {
		host := l.Host
		if seen[host] || len(out) == maxListed {
			continue
		}
		seen[host] = true
		if lists.Shared(host) {
			continue
		}
		if _, err := netip.ParseAddr(host); err != nil {
			host = threat.Organization(host)
		}
		if !slices.Contains(out, host) {
			out = append(out, host)
		}
	}
	return out
}

func (g *Guard) keep(m *spam.Message, found facts) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.facts == nil {
		g.facts = map[*spam.Message]facts{}
	}
	if len(g.facts) < maxFacts {
		g.facts[m] = found
	}
}

func (g *Guard) taken(m *spam.Message) []storage.ReputationCount {
	g.mu.Lock()
	defer g.mu.Unlock()
	who := g.facts[m].identities
	delete(g.facts, m)
	return who
}

// vouched returns the organisational domain of the reverse path if SPF passes, or else "".
func vouched(m *spam.Message) string {
	if m.SPF != "pass" {
		return ""
	}
	return threat.Organization(strings.ToLower(textutil.DomainOf(m.MailFrom)))
}

// named returns the identities whose reputation applies to a message. The From address counts only
// if it is authenticated. Otherwise the SPF-authorised domain counts, unless DMARC failed. Shared
// domains and the networks of large providers have no reputation.
func named(
	m *spam.Message, lists *sign.Lists, hosts []string, local bool,
) []storage.ReputationCount {
	var out []storage.ReputationCount
	add := func(kind storage.ReputationKind, name string) {
		if name != "" && len(name) <= storage.MaxReputationName {
			out = append(out, storage.ReputationCount{Kind: kind, Name: name})
		}
	}
	switch {
	case m.Domain != "":
		add(storage.ReputationAddress, m.Sender())
		if lists.Shared(m.Domain) {
			add(storage.ReputationEarned, m.Sender())
		} else {
			add(storage.ReputationDomain, m.Organization)
			add(storage.ReputationEarned, m.Organization)
		}
	case m.DMARC != "fail" && !lists.Shared(vouched(m)):
		add(storage.ReputationDomain, vouched(m))
	}
	if !local && !lists.Shared(strings.ToLower(m.Reverse)) {
		add(storage.ReputationNetwork, Network(m.IP))
	}
	for _, h := range hosts {
		add(storage.ReputationURLHost, h)
	}
	return out
}

// weights limits the points of each kind of reputation, against and in favour of a message.
var weights = map[storage.ReputationKind]struct{ against, favour float64 }{
	storage.ReputationAddress: {2.5, 2}, storage.ReputationDomain: {1.5, 1},
	storage.ReputationNetwork: {1.5, 0}, storage.ReputationURLHost: {2, 0},
}

// leastKnown is the decayed message count below which a reputation is ignored.
const leastKnown = 3

// leastEarned is the weight of one message after two half-lives.
const leastEarned = 0.25

// reputation returns the reasons for the reputations of some identities.
func (g *Guard) reputation(
	ctx context.Context, wanted []storage.ReputationCount,
) ([]spam.Reason, error) {
	if len(wanted) == 0 {
		return nil, nil
	}
	found, err := g.Store.Reputations(ctx, wanted)
	return reputationReasons(found, wanted), err
}

// Review implements [spam.Reviewer]. It counts for reputations what does not rest on the filter's own
// opinion: a virus, and mail from a sender that a recipient has chosen. A deferred message is counted
// when it is retried.
func (g *Guard) Review(_ context.Context, m *spam.Message, verdicts []spam.Verdict) error {
	identities := g.taken(m)
	var infected, welcome bool
	for _, v := range verdicts {
		if v.Had || v.Action == spam.Defer {
			return nil
		}
		infected = infected || hasReason(v, "virus")
		chosen := hasReason(v, "sender.known") || hasReason(v, spam.ReasonAllowed)
		welcome = welcome || chosen && v.Action == spam.Accept
	}
	for _, who := range identities {
		switch {
		case !infected && welcome:
			g.Ledger.count(who.Kind, who.Name, storage.ReputationUnit, 0)
		case infected && who.Kind != storage.ReputationURLHost && who.Kind != storage.ReputationEarned:
			g.Ledger.count(who.Kind, who.Name, 0, storage.ReputationUnit) // anybody can link to a host
		}
	}
	return nil
}

// Learn counts a user's label for the reputations of a message's network, linked hosts and reverse
// path. The store counts it for a proven author. relabelled takes back a count of the opposite label.
// The label also counts as the own of m.Recipients, for all identities.
func (g *Guard) Learn(ctx context.Context, m *spam.Message, unwanted, relabelled bool) error {
	settings, err := g.Host.Settings(ctx)
	if err != nil {
		return err
	}
	var good, bad int64 = storage.ReputationUnit, 0
	if relabelled {
		bad = -storage.ReputationUnit
	}
	if unwanted {
		good, bad = bad, good
	}
	lists := g.Host.lists(ctx)
	links := lists.WithoutCountedClicks(m, threat.BodyOf(m).Links)
	for _, who := range named(m, lists, linkHosts(links, lists), within(m.IP, settings.Local)) {
		if m.Domain == "" || who.Kind == storage.ReputationNetwork || who.Kind == storage.ReputationURLHost {
			g.Ledger.count(who.Kind, who.Name, good, bad)
		}
		for _, to := range m.Recipients {
			if who.Kind != storage.ReputationEarned {
				g.Ledger.count(ownKind(who.Kind, to.Account), who.Name, good, bad)
			}
		}
	}
	return nil
}

func hasReason(v spam.Verdict, name string) bool {
	return slices.ContainsFunc(v.Reasons, func(r spam.Reason) bool { return r.Name == name })
}
