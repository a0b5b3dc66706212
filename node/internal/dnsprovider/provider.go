package dnsprovider

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/dns"
)

// The kinds of providers.
const (
	kindRFC2136    = "rfc2136"
	kindCloudflare = "cloudflare"
	kindGandi      = "gandi"
)

// Kinds lists the values of [Provider.Kind].
var Kinds = []string{kindRFC2136, kindCloudflare, kindGandi}

// requestTimeout limits one reading or one change of a zone.
const requestTimeout = 45 * time.Second

// Provider gives access to one zone. [Store.New] and the other methods of the store return one.
type Provider struct {
	Zone string `json:"zone"`
	Kind string `json:"kind"`
	// Server is the HOST:PORT that takes dynamic updates.
	Server string `json:"server,omitempty"`
	// NameServers are the HOST:PORT of the servers that must answer with a new record before it is
	// relied on. If there are none, those of the zone's NS records are asked.
	NameServers []string `json:"name_servers,omitempty"`

	credentials credentials
	newResolver func() (*dns.Resolver, error)
}

// backend is the protocol or API of a provider.
type backend interface {
	// check fails if the credentials give no access to the zone. It changes nothing.
	check(ctx context.Context) error
	// list returns the records of the given names.
	list(ctx context.Context, names []string) ([]Record, error)
	// change removes records that list returned as present, and adds others. If it fails, the zone
	// is as before, as far as the backend can achieve that.
	change(ctx context.Context, present, remove, add []Record) error
	// setTTL changes the TTL of records that list returned.
	setTTL(ctx context.Context, records []Record, ttl int) error
}

// use calls do with the provider's backend, and words its error.
func (p Provider) use(ctx context.Context, do func(context.Context, backend) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var b backend = updateServer{p}
	if p.Kind != kindRFC2136 {
		b = newAPI(p)
	}
	err := do(ctx, b)
	if err == nil {
		return nil
	}
	// A provider's message may repeat the request.
	text := strings.ReplaceAll(err.Error(), p.credentials.Secret, "…")
	return fmt.Errorf("zone %s (%s): %.500s", p.Zone, p.Kind, text)
}

// Check returns an error unless the provider accepts the credentials for the zone.
func (p Provider) Check(ctx context.Context) error {
	return p.use(ctx, func(ctx context.Context, b backend) error { return b.check(ctx) })
}

// Records returns the A, AAAA, CNAME, MX, SRV and TXT records of the given names.
func (p Provider) Records(ctx context.Context, names []string) (records []Record, err error) {
	err = p.use(ctx, func(ctx context.Context, b backend) error {
		records, err = b.list(ctx, names)
		return err
	})
	return records, err
}

// Change removes and adds records, and leaves all others as they are. It skips what is done
// already, so it can be repeated. An added record takes the TTL of the records beside it.
func (p Provider) Change(ctx context.Context, remove, add []Record) error {
	names := Names(slices.Concat(remove, add))
	return p.use(ctx, func(ctx context.Context, b backend) error {
		before, err := b.list(ctx, names)
		if err != nil {
			return err
		}
		going, coming, err := difference(before, remove, add)
		if err != nil || len(going)+len(coming) == 0 {
			return err
		}
		if err := b.change(ctx, before, going, coming); err != nil {
			return err
		}
		after, err := b.list(ctx, names)
		if err != nil {
			return err
		}
		return verify(after, going, coming)
	})
}

// LeastTTL returns the shortest TTL that the provider accepts, in seconds.
func (p Provider) LeastTTL() int {
	switch p.Kind {
	case kindCloudflare:
		return 60
	case kindGandi:
		return 300
	}
	return 1
}

// SetAddressTTL changes the TTL of a name's A and AAAA records.
func (p Provider) SetAddressTTL(ctx context.Context, name string, ttl int) error {
	return p.use(ctx, func(ctx context.Context, b backend) error {
		outdated := func() ([]Record, error) {
			all, err := b.list(ctx, []string{name})
			return slices.DeleteFunc(all, func(r Record) bool { return !r.IsAddress() || r.TTL == ttl }), err
		}
		records, err := outdated()
		if err != nil || len(records) == 0 {
			return err
		}
		if err := b.setTTL(ctx, records, ttl); err != nil {
			return err
		}
		if records, err = outdated(); len(records) > 0 {
			return fmt.Errorf("%s still has the TTL %d; change it at the provider", records[0], records[0].TTL)
		}
		return err
	})
}

// difference returns the present records that are to be removed, and the records that have yet to
// be added.
func difference(present, remove, add []Record) (going, coming []Record, err error) {
	var staying []Record
	for _, r := range present {
		if r.In(remove) {
			going = append(going, r)
		} else {
			staying = append(staying, r)
		}
	}
	for _, r := range add {
		if r.In(staying) {
			continue
		}
		if i := slices.IndexFunc(staying, r.excludes); i >= 0 {
			return nil, nil, fmt.Errorf("%s cannot be added beside its %s record %s", r,
				staying[i].Type, staying[i].Value)
		}
		if i := slices.IndexFunc(staying, r.sameSet); i >= 0 {
			r.TTL = staying[i].TTL // a set has one TTL (RFC 2181 section 5.2)
		}
		coming = append(coming, r)
	}
	return going, coming, nil
}

func verify(present, removed, added []Record) error {
	var errs []error
	for _, r := range removed {
		if r.In(present) {
			errs = append(errs, fmt.Errorf("the change was accepted, but %s is still there", r))
		}
	}
	for _, r := range added {
		if !r.In(present) {
			errs = append(errs, fmt.Errorf("the change was accepted, but %s is missing", r))
		}
	}
	return errors.Join(errs...)
}
