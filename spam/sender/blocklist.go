package sender

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"trivet/internal/base/dnserr"
	"trivet/spam"
	"trivet/spam/threat"
)

// Resolver performs the DNS lookups for blocklists.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// ListKind says whether a blocklist lists IP addresses or domains.
type ListKind string

// The kinds of lists.
const (
	ListAddresses ListKind = "ip"     // the client's address (RFC 5782 section 2.1)
	ListDomains   ListKind = "domain" // domains of the sender, the client and links (section 3)
)

// List is a DNS blocklist.
type List struct {
	Zone   string   `json:"zone"`
	Kind   ListKind `json:"kind"`
	Points float64  `json:"points"` // for an answer that is not in Codes
	// Codes maps answers, as addresses or prefixes within 127.0.0.0/8, to points.
	Codes map[string]float64 `json:"codes,omitempty"`
}

// Defaults and limits of blocklist lookups.
const (
	// DefaultListPoints is the score of a listing unless another is configured.
	DefaultListPoints = 2.5
	// maxListed bounds the domains of a message that are looked up in each list.
	maxListed = 10
	// maxListQuestions limits the concurrent queries for one message.
	maxListQuestions = 20
)

// check validates the list's settings.
func (l List) check() error {
	if l.Kind != ListAddresses && l.Kind != ListDomains {
		return fmt.Errorf("the kind of a blocklist must be %s or %s", ListAddresses, ListDomains)
	}
	if l.Zone == "" || len(l.Zone) > 200 || !strings.Contains(l.Zone, ".") || strings.ContainsAny(l.Zone, " /@:*") {
		return fmt.Errorf("%q is not a valid DNS zone", l.Zone)
	}
	if len(l.Codes) > MaxCodes || !(l.Points >= -spam.MaxPoints && l.Points <= spam.MaxPoints) {
		return fmt.Errorf("the list %s has points beyond %d, or more than %d codes", l.Zone, spam.MaxPoints, MaxCodes)
	}
	for code, points := range l.Codes {
		p, err := codePrefix(code)
		if err != nil || !listing.Contains(p.Addr()) || !(points >= -spam.MaxPoints && points <= spam.MaxPoints) {
			return fmt.Errorf("the list %s: %q is not an answer in 127.0.0.0/8, or has points beyond %d", l.Zone, code, spam.MaxPoints)
		}
	}
	return nil
}

func codePrefix(code string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(code); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	return netip.ParsePrefix(code)
}

var (
	// listing is the range of valid answers (RFC 5782 section 2.3). Other answers come from
	// expired, parked domains or from resolvers that hijack failed lookups.
	listing = netip.MustParsePrefix("127.0.0.0/8")
	// refusals are the answers with which lists refuse a resolver or a query.
	refusals = []netip.Prefix{
		netip.MustParsePrefix("127.255.255.0/24"),
		netip.MustParsePrefix("127.0.0.1/32"), // RFC 5782 section 5
		netip.MustParsePrefix("127.0.0.255/32"),
		netip.MustParsePrefix("127.0.1.255/32"),
	}
)

// points returns the points of an answer, from the most specific matching code.
func (l List) points(a netip.Addr) float64 {
	best, points := -1, l.Points
	for code, p := range l.Codes {
		if prefix, err := codePrefix(code); err == nil && prefix.Contains(a) && prefix.Bits() > best {
			best, points = prefix.Bits(), p
		}
	}
	return points
}

// judge returns the highest points among a list's answers. ok is false if no answer is a listing.
func (l List) judge(answers []netip.Addr) (points float64, code netip.Addr, ok bool) {
	for _, a := range answers {
		a = a.Unmap()
		if !listing.Contains(a) || within(a, refusals) {
			continue
		}
		if p := l.points(a); !ok || p > points {
			points, code, ok = p, a, true
		}
	}
	return points, code, ok
}

// reversed returns the DNS labels under which blocklists list an address.
func reversed(a netip.Addr) string {
	a = a.Unmap()
	if a.Is4() {
		b := a.As4()
		return fmt.Sprintf("%d.%d.%d.%d", b[3], b[2], b[1], b[0])
	}
	b := a.As16()
	digits := []byte(hex.EncodeToString(b[:]))
	slices.Reverse(digits)
	return strings.Join(strings.Split(string(digits), ""), ".")
}

// question is the lookup of one name in one list.
type question struct {
	list List
	what string // the address or domain, for display
	name string // the labels to query
}

// listQueries returns the distinct blocklist lookups for a message.
func listQueries(m *spam.Message, lists []List, links []threat.Link) []question {
	var out []question
	var domains []string
	for _, l := range lists {
		if l.Kind == ListAddresses {
			if m.IP.IsValid() {
				out = append(out, question{l, m.IP.String(), reversed(m.IP)})
			}
			continue
		}
		if domains == nil {
			domains = messageDomains(m, links)
		}
		for _, d := range domains {
			out = append(out, question{l, d, d})
		}
	}
	return out
}

// messageDomains returns the organisational domains of a message's sender, client and links, in
// that order.
func messageDomains(m *spam.Message, links []threat.Link) []string {
	out := []string{}
	add := func(name string) {
		name = strings.ToLower(strings.TrimSuffix(name, "."))
		if _, err := netip.ParseAddr(name); err == nil || !strings.Contains(name, ".") {
			return
		}
		if name = threat.Organization(name); !slices.Contains(out, name) && len(out) < maxListed {
			out = append(out, name)
		}
	}
	for _, address := range []string{m.Sender(), m.MailFrom} {
		if i := strings.LastIndexByte(address, '@'); i >= 0 {
			add(address[i+1:])
		}
	}
	add(m.Reverse)
	for _, l := range links {
		add(l.Host)
	}
	return out
}

// listed queries the lists concurrently, and returns a reason for each list that matches. Failed
// lookups are ignored.
func listed(ctx context.Context, r Resolver, questions []question, o Observer) []spam.Reason {
	reasons := make([]spam.Reason, len(questions))
	slots := make(chan struct{}, maxListQuestions)
	var wait sync.WaitGroup
	for i, q := range questions {
		slots <- struct{}{}
		wait.Go(func() {
			defer func() { <-slots }()
			answers, err := r.LookupNetIP(ctx, "ip4", q.name+"."+q.list.Zone)
			points, code, ok := q.list.judge(answers)
			o.ListAnswered(q.list.Zone, outcomeOf(err, ok))
			if ok {
				reasons[i] = spam.Reason{Name: "list." + q.list.Zone, Points: points, Text: fmt.Sprintf("%s is listed by %s (%s)", q.what, q.list.Zone, code)}
			}
		})
	}
	wait.Wait()
	return worst(reasons)
}

// outcomeOf classifies the result of a lookup.
func outcomeOf(err error, listed bool) ListOutcome {
	switch {
	case listed:
		return Listed
	case err == nil:
		return ListRefuses
	case dnserr.IsNotFound(err):
		return NotListed
	}
	return ListFails
}

// worst keeps only the highest-scoring reason of each name, so that ten bad links do not count ten
// times.
func worst(reasons []spam.Reason) []spam.Reason {
	byName := map[string]spam.Reason{}
	for _, r := range reasons {
		if known, there := byName[r.Name]; r.Name != "" && (!there || r.Points > known.Points) {
			byName[r.Name] = r
		}
	}
	out := slices.Collect(maps.Values(byName))
	slices.SortFunc(out, func(a, b spam.Reason) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// ListTest queries the test entries of RFC 5782 section 5: 127.0.0.2 or TEST must be listed, and
// 127.0.0.1 or INVALID must not. It returns a description of the problem, or "".
func ListTest(ctx context.Context, r Resolver, l List) string {
	there, absent := "2.0.0.127", "1.0.0.127"
	if l.Kind == ListDomains {
		there, absent = "test", "invalid"
	}
	answers, err := r.LookupNetIP(ctx, "ip4", there+"."+l.Zone)
	switch {
	case dnserr.IsNotFound(err):
		return "its standard test entry is missing: the resolver hides it, or the list refuses this resolver"
	case err != nil:
		return "it does not answer: " + err.Error()
	}
	if _, _, ok := l.judge(answers); !ok {
		return fmt.Sprintf("it answers %v, which is not a listing: it may refuse this resolver", answers)
	}
	answers, err = r.LookupNetIP(ctx, "ip4", absent+"."+l.Zone)
	if err == nil {
		if _, _, ok := l.judge(answers); ok {
			return "it lists everything"
		}
		return ""
	}
	if !dnserr.IsNotFound(err) {
		return "it does not answer: " + err.Error()
	}
	return ""
}
