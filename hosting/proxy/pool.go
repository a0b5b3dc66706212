package proxy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"trivet/hosting/rules"
)

const (
	// penalty is how long an upstream is tried last after a failed request.
	penalty = 10 * time.Second
	// maxRepeats limits the upstreams that receive one request, since the request may be what
	// crashes them.
	maxRepeats = 3
)

// ErrDrained is returned when no upstream accepts new visitors.
var ErrDrained = errors.New("all upstreams are drained")

// Pool balances requests over the upstreams of one rule.
type Pool struct {
	Rule *rules.Rule

	dial      Dial
	upstreams []*upstream
	cookie    string // name of the cookie, if the rule is sticky
	turn      atomic.Uint32
}

type upstream struct {
	url, base *url.URL
	id        string // in the cookie: the same on every node
	transport http.RoundTripper
	drained   bool
	unhealthy atomic.Bool               // by the last health check
	failed    atomic.Pointer[time.Time] // time of the last failed request
}

// NewPool returns the pool of a rule with upstreams.
func NewPool(rule *rules.Rule, t *Transports) *Pool {
	p := &Pool{Rule: rule, dial: t.dial, cookie: "trivet-upstream-" + digest(rule.Path)}
	for i, address := range rule.Upstreams {
		u := &upstream{url: address, id: digest(address.String()),
			drained: slices.Contains(rule.Drain, rule.Proxy[i])}
		u.transport, u.base = t.to(address, rule)
		p.upstreams = append(p.upstreams, u)
	}
	return p
}

func digest(text string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(text))) }

func (u *upstream) down() bool {
	failed := u.failed.Load()
	return u.unhealthy.Load() || failed != nil && time.Since(*failed) < penalty
}

// candidates returns the upstreams in the order to try: the visitor's sticky one, the healthy ones
// in rotation, then the rest as a last resort.
func (p *Pool) candidates(own string) []*upstream {
	var first, up, down []*upstream
	for _, u := range p.upstreams {
		switch {
		case u.id == own && !u.down():
			first = append(first, u)
		case u.drained:
		case u.down():
			down = append(down, u)
		default:
			up = append(up, u)
		}
	}
	turn := 0
	if first == nil && len(up) > 1 {
		turn = int(p.turn.Add(1) % uint32(len(up)))
	}
	return slices.Concat(first, up[turn:], up[:turn], down)
}

// RoundTrip implements [http.RoundTripper].
func (p *Pool) RoundTrip(r *http.Request) (*http.Response, error) {
	own := ""
	if c, err := r.Cookie(p.cookie); err == nil && p.Rule.Sticky {
		own = c.Value
	}
	failure, seen := ErrDrained, 0
	for _, u := range p.candidates(own) {
		response, err := u.transport.RoundTrip(u.address(r))
		if err == nil {
			p.adopt(response.Header, r, u, own)
			return response, nil
		}
		failure = fmt.Errorf("%s: %w", u.url, explain(err))
		if _, is := errors.AsType[unreached](err); !is {
			seen++
		}
		ended := context.Cause(r.Context())
		if errors.Is(ended, context.Canceled) || seen > 0 && !repeatable(r) {
			break // the client may have caused the failure
		}
		u.failed.Store(new(time.Now()))
		if ended != nil || seen == maxRepeats {
			break
		}
	}
	return nil, failure
}

func repeatable(r *http.Request) bool {
	return r.Body == nil && (r.Method == http.MethodGet || r.Method == http.MethodHead)
}

// address returns a copy of a request, addressed to the upstream.
func (u *upstream) address(r *http.Request) *http.Request {
	out := r.WithContext(r.Context())
	out.URL = &url.URL{Scheme: u.base.Scheme, Host: u.base.Host, RawQuery: r.URL.RawQuery,
		Path:    strings.TrimSuffix(u.base.Path, "/") + r.URL.Path,
		RawPath: strings.TrimSuffix(u.base.EscapedPath(), "/") + r.URL.EscapedPath()}
	if r.Body != nil {
		out.Body = io.NopCloser(r.Body) // keep the body open for a retry at the next upstream
	}
	return out
}

// adopt rewrites an upstream's response header: it removes the internal address from Location and
// sets the sticky cookie.
func (p *Pool) adopt(h http.Header, r *http.Request, u *upstream, own string) {
	scheme := r.Header.Get("X-Forwarded-Proto")
	if to, err := url.Parse(h.Get("Location")); err == nil && to.Host == u.base.Host {
		to.Scheme, to.Host = scheme, cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host)
		to.RawPath = p.prefix() + strings.TrimPrefix(to.EscapedPath(), strings.TrimSuffix(u.base.EscapedPath(), "/"))
		to.Path = p.prefix() + strings.TrimPrefix(to.Path, strings.TrimSuffix(u.base.Path, "/"))
		h.Set("Location", to.String())
	}
	if p.Rule.Sticky && u.id != own {
		cookie := http.Cookie{Name: p.cookie, Value: u.id, Path: "/", HttpOnly: true,
			Secure: scheme == "https", SameSite: http.SameSiteLaxMode}
		h.Add("Set-Cookie", cookie.String())
	}
}
