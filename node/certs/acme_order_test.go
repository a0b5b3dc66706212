package certs

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	acmeprotocol "github.com/mholt/acmez/v3/acme"

	"trivet/internal/testkit/knot"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/pebble"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/internal/dnsprovider"
	"trivet/node/nodetest"
	"trivet/node/pki"
	"trivet/node/replica"
)

// ordering is a node that orders by dns-01 from Pebble, with its zone on a real name server.
type ordering struct {
	*Manager
	t     *testing.T
	dns   *knot.Server
	clock string

	noAdvice atomic.Bool // the next request for renewal information fails

	mu     sync.Mutex
	orders []string // the name of each new order, and " replaces" if it names a certificate
	// refuse, if not nil, answers an order in place of the CA and returns true, or returns false.
	refuse func(w http.ResponseWriter, order string) bool
}

func newOrdering(t *testing.T, names ...string) *ordering {
	need.FullRun(t)
	o := &ordering{t: t, clock: filepath.Join(t.TempDir(), "clock")}
	o.dns = knot.Start(t, map[string][]string{"example.org": {"mail A 127.0.0.1",
		"_acme-challenge.shop.eu CNAME shop.acme", `_acme-challenge TXT "of somebody else"`}})
	t.Setenv("TRIVET_CLOCK_FILE", o.clock)
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0")
	logger, store := log.New(io.Discard, "", 0), db.NewMemoryStore()
	front := wfe.New(logger, store, va.New(logger, 0, 0, false, o.dns.Address, store),
		ca.New(logger, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {}}), nil,
		false, false, 0, 0)
	server := httptest.NewTLSServer(o.watch(pebble.WithPaddedSerials(front.Handler(), store)))
	t.Cleanup(server.Close)
	o.start(nodetest.Replica(t, func(s *config.Settings) {
		s.Resolver, s.Hostname = config.Text(o.dns.Address), "mail.example.org"
	}))
	provider, err := o.providers().New(dnsprovider.Provider{Zone: "example.org", Kind: "rfc2136",
		Server: o.dns.Address, NameServers: []string{o.dns.Address}}, knot.Key)
	o.must(err)
	o.must(o.providers().Put(t.Context(), provider))
	o.change(ACMEChange{Agreed: new(true), Directory: new(server.URL + wfe.DirectoryPath),
		Challenge: new(challengeDNS), Names: &names,
		Roots: new(string(pki.EncodePEM(pki.PEMCertificate, server.Certificate().Raw)))})
	return o
}

// start makes a manager that knows only the replicated state, as after a restart or on a new leader.
func (o *ordering) start(r *replica.Replica) {
	members := cluster.New(r, nil)
	o.Manager = New(r, members)
	members.Certificates = o.Manager
	o.must(o.Load())
}

func (o *ordering) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *ordering) change(change ACMEChange) {
	_, err := o.changeACME(o.t.Context(), change)
	o.must(err)
}

func (o *ordering) watch(authority http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		if strings.Contains(r.URL.Path, "renewalInfo") && o.noAdvice.Swap(false) {
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if r.URL.Path != "/order-plz" || !o.noteOrder(w, body) {
			authority.ServeHTTP(w, r)
		}
	})
}

func (o *ordering) noteOrder(w http.ResponseWriter, body []byte) (refused bool) {
	var signed struct{ Payload string }
	var order acmeprotocol.Order
	json.Unmarshal(body, &signed)
	payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
	json.Unmarshal(payload, &order)
	text := order.Identifiers[0].Value
	if order.Replaces != "" {
		text += " replaces"
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.orders = append(o.orders, text)
	return o.refuse != nil && o.refuse(w, text)
}

// refusing makes the CA answer the orders that end with suffix with a problem.
func (o *ordering) refusing(suffix string, status int, kind, detail, retryAfter string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refuse = func(w http.ResponseWriter, order string) bool {
		if !strings.HasSuffix(order, suffix) {
			return false
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"type":"urn:ietf:params:acme:error:%s","detail":%q}`, kind, detail)
		return true
	}
}

// ordered checks the orders since the last call.
func (o *ordering) ordered(want ...string) {
	o.t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Equal(o.orders, want) {
		o.t.Errorf("got orders %q, want %q", o.orders, want)
	}
	o.orders = nil
}

// round sets the clock ahead, and lets the leader order what is due.
func (o *ordering) round(ahead string) {
	o.t.Helper()
	o.must(os.WriteFile(o.clock, []byte(ahead), 0o600))
	o.must(o.orderDue(o.t.Context()))
}

func (o *ordering) force(name string) (problem string) {
	o.t.Helper()
	results, err := o.obtainCertificates(o.t.Context(), ObtainRequest{[]string{name}, true})
	o.must(err)
	return results[0].Problem
}

func (o *ordering) entry(name string) Entry {
	o.t.Helper()
	list, err := o.List(o.t.Context(), control.Nothing{})
	o.must(err)
	if i := slices.IndexFunc(list, func(e Entry) bool { return e.Names[0] == name }); i >= 0 {
		return list[i]
	}
	return Entry{}
}

const host = "mail.example.org"

func TestRenewalNamesTheReplacedCertificate(t *testing.T) {
	o := newOrdering(t)
	renew := func(orders ...string) {
		t.Helper()
		if problem := o.force(host); problem != "" {
			t.Errorf("%q: %s", orders, problem)
		}
		o.ordered(orders...)
	}
	renew(host)
	renew(host + " replaces")
	o.change(ACMEChange{Email: new("Other+acme@example.org")})
	renew(host)
	o.refusing(" replaces", http.StatusConflict, "alreadyReplaced", "", "")
	renew(host+" replaces", host)
	o.refusing(" replaces", http.StatusBadRequest, "malformed", "unknown certificate", "")
	renew(host+" replaces", host)
}

func TestRetryAfterHoldsAllOrders(t *testing.T) {
	o := newOrdering(t, "www.example.org")
	o.refusing("", http.StatusTooManyRequests, "rateLimited", "too many new orders for this account", "10800")
	o.round("0s")
	o.ordered(host)
	o.start(o.Replica)
	o.round("2h59m")
	if problem := o.force("www.example.org"); !strings.Contains(problem, "asks to wait until") {
		t.Errorf("an order by hand: %q", problem)
	}
	o.ordered()
	for _, name := range []string{host, "www.example.org"} {
		if e := o.entry(name); time.Until(e.HeldUntil).Round(time.Hour) != 3*time.Hour ||
			!e.NextTry.Equal(e.HeldUntil) || !strings.Contains(e.Problem, "too many new orders") {
			t.Errorf("got %+v", e)
		}
	}
	o.refusing("", http.StatusServiceUnavailable, "serverInternal", "", "3600")
	o.round("3h2m")
	o.ordered(host)
	o.refusing("nothing", 0, "", "", "")
	o.round("4h")
	o.ordered()
	o.noAdvice.Store(true) // asked for between the issuing and the storing of a certificate
	o.round("4h4m")
	o.ordered(host, "www.example.org")
	if e := o.entry(host); e.Source != SourceACME || e.Problem != "" {
		t.Errorf("got %+v", e)
	}
}

func TestScopeOfRateLimits(t *testing.T) {
	manager := &Manager{Replica: &replica.Replica{Now: time.Now}}
	// Whether an order is held: the failed one, a new name and a renewal in its domain, another domain.
	for detail, want := range map[string][4]bool{
		`too many new orders (300) from this account`:                           {true, true, true, true},
		`too many new registrations (10) from this IP address`:                  {true, true, true, true},
		`too many certificates (50) already issued for "example.org" in 168h`:   {true, true, false, false},
		`too many certificates (5) already issued for this exact set of names`:  {true, false, false, false},
		`too many failed authorizations (5) for "a.example.org" in the last 1h`: {true, false, false, false},
		`slow down with a.example.org`:                                          {true, false, false, false},
	} {
		o := &attempt{acme: &ACME{manager: manager}, name: "a.example.org"}
		h, asked := o.hold(fmt.Errorf("order: %w",
			acmeprotocol.Problem{Type: acmeprotocol.ProblemTypeRateLimited, Detail: detail}))
		got := [4]bool{h.covers("a.example.org", true), h.covers("b.example.org", false),
			h.covers("b.example.org", true), h.covers("badexample.org", false)}
		if !asked || got != want {
			t.Errorf("%s: got %v, want %v", detail, got, want)
		}
	}
}

func TestUnattendedDNS01(t *testing.T) {
	const wildcard, delegated = "*.example.org", "shop.eu.example.org"
	o := newOrdering(t, delegated, "*.Example.ORG", "*.example.com")
	o.change(ACMEChange{Challenge: new(ChallengeAuto)})
	ctx := t.Context()
	// An order that was cut off has left its record.
	o.must((&providerSolver{manager: o.Manager, name: delegated}).Present(ctx, acmeprotocol.Challenge{}))
	if len(o.dns.Values("shop.acme.example.org", "TXT")) != 1 {
		t.Error("the challenge did not follow the alias")
	}
	o.round("0s")
	o.ordered(wildcard, delegated) // the wildcard covers the host
	o.dns.Want("_acme-challenge.example.org", "TXT", "of somebody else")
	o.dns.Want("shop.acme.example.org", "TXT")
	for name, want := range map[string]string{"": wildcard, "www.example.org": wildcard,
		delegated: delegated} {
		if pair, err := o.Keyring.Named(ctx, name); err != nil || pair.Leaf.DNSNames[0] != want {
			t.Errorf("%q does not get the certificate of %s: %v", name, want, err)
		}
	}
	if e := o.entry("*.example.com"); !strings.Contains(e.Problem, "needs a DNS provider") {
		t.Errorf("without a provider: %+v", e)
	}
	if e := o.entry(wildcard); !e.WarnAt.After(e.RenewAt) || o.entry(host).Source != "" {
		t.Errorf("got %+v and %+v", e, o.entry(host))
	}
	_, err := o.forgetCertificate(ctx, control.Named{Name: wildcard})
	o.must(err)

	// The node has no listener for the CA, so only the retry succeeds.
	o.change(ACMEChange{Names: &[]string{}})
	o.round("0s")
	o.round("6m")
	o.ordered(host, host)
	if e := o.entry(host); e.Source != SourceACME {
		t.Errorf("got %+v", e)
	}
}
