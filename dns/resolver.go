package dns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/net/idna"
	"golang.org/x/sync/singleflight"

	"trivet/internal/base/textutil"
)

// Defaults and fixed limits.
const (
	DefaultTimeout      = 2 * time.Second // for one query to one server
	DefaultAttempts     = 3               // queries before a lookup fails
	DefaultConcurrency  = 256             // concurrent queries
	DefaultCacheEntries = 20_000          // cached answers

	maxNameBytes  = 253 // RFC 1035 section 2.3.4, as text
	maxLabelBytes = 63
	maxAliases    = 10  // length of a CNAME chain
	maxRecords    = 200 // records read from one reply
)

// Config configures a [Resolver]. With the zero value there are no servers, and every lookup fails
// with a temporary error.
type Config struct {
	Servers  []string // IP addresses with ports, tried in this order
	Trusted  bool     // trust the AD bit of servers that are not on loopback
	Timeout  time.Duration
	Attempts int

	Concurrency  int
	CacheEntries int
	Clock        func() time.Time // for the cache; nil means time.Now
}

// Resolver looks up DNS names. It is safe for concurrent use. Even without a context deadline, a
// lookup takes at most Timeout times Attempts, plus one Timeout to probe a server that seems to be
// down. Create it with [New].
type Resolver struct {
	cfg     Config
	servers []*server
	cache   *cache
	flight  singleflight.Group
	slots   chan struct{} // semaphore for queries in flight
	check   func() error  // see SetCheck
}

// New returns a Resolver. Zero numbers in cfg select the defaults.
func New(cfg Config) *Resolver {
	cfg.Timeout = cmp.Or(cfg.Timeout, DefaultTimeout)
	cfg.Attempts = cmp.Or(cfg.Attempts, DefaultAttempts)
	cfg.Concurrency = cmp.Or(cfg.Concurrency, DefaultConcurrency)
	cfg.CacheEntries = cmp.Or(cfg.CacheEntries, DefaultCacheEntries)
	if cfg.Clock == nil {
		cfg.Clock = time.Now
	}
	r := &Resolver{cfg: cfg, cache: newCache(cfg.CacheEntries, cfg.Clock), slots: make(chan struct{}, cfg.Concurrency)}
	r.check = func() error { return nil }
	for _, address := range cfg.Servers {
		r.servers = append(r.servers, &server{address: address, trusted: cfg.Trusted || onLoopback(address), clock: cfg.Clock})
	}
	return r
}

// SetCheck makes queries fail, without being sent, whenever check returns an error. Call it before
// the first lookup.
func (r *Resolver) SetCheck(check func() error) { r.check = check }

func onLoopback(address string) bool {
	addrPort, err := netip.ParseAddrPort(address)
	return err == nil && addrPort.Addr().Unmap().IsLoopback()
}

// answer is the result of a query. It is shared and must not be modified.
type answer struct {
	records []dns.RR // of the queried type, in the server's order
	name    string   // the end of the CNAME chain, which owns the records
	secure  bool     // validated by a trusted server
	absence absence
	failure *net.DNSError // set if no server answered
	ttl     time.Duration
	bytes   int
}

// absence is the kind of a negative answer.
type absence uint8

const (
	present absence = iota
	noData          // the name exists, without records of the type
	noName          // NXDOMAIN
)

// find returns the answer to a query, from the cache if possible.
func (r *Resolver) find(ctx context.Context, qtype uint16, name string) (*answer, error) {
	name, ok := queryName(name)
	if !ok {
		return nil, notFound(name, "no such host")
	}
	q := question{qtype, name}
	a := r.cache.get(q)
	if a == nil {
		var err error
		if a, err = r.askOnce(ctx, q); err != nil {
			return nil, err
		}
	}
	if a.failure != nil {
		return nil, a.failure
	}
	return a, nil
}

// askOnce queries the servers, or joins an identical query in flight, and caches the answer. The
// query continues after ctx ends, because other callers may be waiting for it.
func (r *Resolver) askOnce(ctx context.Context, q question) (*answer, error) {
	if err := r.check(); err != nil {
		return nil, failure(q.name, "", err)
	}
	flight := r.flight.DoChan(q.key(), func() (any, error) {
		if a := r.cache.get(q); a != nil { // cached since the caller looked
			return a, nil
		}
		own, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.cfg.Timeout*time.Duration(r.cfg.Attempts))
		defer cancel()
		a := r.resolve(own, q)
		if a.failure == nil || !errors.Is(a.failure, errBusy) {
			r.cache.put(q, a)
		}
		return a, nil
	})
	select {
	case result := <-flight:
		return result.Val.(*answer), nil
	case <-ctx.Done():
		return nil, failure(q.name, "", ctx.Err())
	}
}

// resolve queries for q, and follows CNAME chains that the server left incomplete.
func (r *Resolver) resolve(ctx context.Context, q question) *answer {
	select {
	case r.slots <- struct{}{}:
		defer func() { <-r.slots }()
	case <-ctx.Done():
		return &answer{failure: failure(q.name, "", errBusy)}
	}
	whole := &answer{name: q.name, secure: true, ttl: maxTTL}
	for range maxAliases {
		part := r.ask(ctx, question{q.qtype, whole.name})
		if part.failure != nil {
			return part
		}
		whole.secure = whole.secure && part.secure
		whole.ttl = min(whole.ttl, part.ttl)
		whole.bytes += part.bytes
		unfinished := part.absence == noData && part.name != whole.name
		whole.name, whole.records, whole.absence = part.name, part.records, part.absence
		if !unfinished {
			return whole
		}
	}
	return &answer{failure: failure(q.name, "", errAliases)}
}

// queryName returns name in lower case, with A-labels and a final dot, and reports whether it is
// valid.
func queryName(name string) (string, bool) {
	plain := strings.TrimSuffix(name, ".")
	if len(plain) > 4*maxNameBytes { // too long even as UTF-8; IDNA conversion takes quadratic time
		return name, false
	}
	if !textutil.IsASCII(plain) {
		// Not idna.Lookup, which refuses the underscore of _dmarc and _domainkey.
		ascii, err := idna.New(idna.MapForLookup(), idna.StrictDomainName(false)).ToASCII(plain)
		if err != nil {
			return name, false
		}
		plain = ascii
	}
	if plain == "" {
		return ".", name == "."
	}
	if len(plain) > maxNameBytes {
		return name, false
	}
	for label := range strings.SplitSeq(plain, ".") {
		if label == "" || len(label) > maxLabelBytes {
			return name, false
		}
	}
	return escape(strings.ToLower(plain)) + ".", true
}

// escape escapes a name as the DNS library escapes names in replies, so that the two can be
// compared. Names in mail are untrusted text, in which a backslash is an ordinary byte.
func escape(name string) string {
	if strings.IndexFunc(name, func(r rune) bool { return r <= ' ' || r >= 0x7f || isSpecial(byte(r)) }) < 0 {
		return name
	}
	var out strings.Builder
	for i := range len(name) {
		switch c := name[i]; {
		case c < ' ' || c > '~':
			fmt.Fprintf(&out, `\%03d`, c)
		case isSpecial(c):
			out.WriteString(`\` + string(c))
		default:
			out.WriteByte(c)
		}
	}
	return out.String()
}

// isSpecial reports whether c must be escaped with a backslash in a name.
func isSpecial(c byte) bool { return strings.IndexByte(` '@;()"\`, c) >= 0 }
