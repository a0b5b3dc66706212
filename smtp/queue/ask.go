package queue

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/textutil"
	"trivet/storage"
)

const (
	// calloutTimeout limits a recipient callout to the primary MX. An SMTP client is waiting.
	calloutTimeout = 10 * time.Second
	// maxCallouts limits concurrent callouts.
	maxCallouts = 16
	// calloutCacheAge is how long a callout's result is cached.
	calloutCacheAge = 5 * time.Minute
)

// Answer is the primary MX's reply to a recipient callout.
type Answer struct {
	Code     int    // 250 if accepted; 0 if the MX gave no usable reply
	Enhanced [3]int // zero if absent
	Text     string // one printable line
}

// Ask checks, with the null sender, whether the primary MX of address's domain accepts the
// recipient. A backup MX uses it to avoid accepting mail that would bounce. If this server is
// itself the primary MX, the answer is a refusal.
func (q *Queue) Ask(ctx context.Context, address string) Answer {
	domain, err := storage.CanonicalDomain(textutil.DomainOf(address))
	if err != nil {
		return answerOf(localReply(553, "5.1.3", "%v", err))
	}

	now := q.cfg.Now()
	if n, known := q.hints.get("asked "+address, now); known {
		return answerOf(n.response)
	}
	if _, down := q.hints.whyDown(domain, now); down || q.hints.paused("mute "+domain, now) {
		return Answer{}
	}

	ctx, cancel := context.WithTimeout(ctx, calloutTimeout)
	defer cancel()

	select {
	case q.callouts <- struct{}{}:
	case <-ctx.Done():
		return answerOf(localReply(451, "4.3.2", "too many recipient checks in progress, try again"))
	}

	mute := func() { q.hints.pause("mute "+domain, now.Add(q.cfg.Limits.DestinationPause)) }
	result := make(chan reply, 1)
	go func() { // may outlive the timeout, until its current SMTP step times out
		defer func() { <-q.callouts }()
		result <- q.ask(ctx, domain, address)
	}()

	select {
	case r := <-result:
		if r.code == 0 {
			mute()
		}
		if r.positive() || r.permanent() {
			q.hints.put("asked "+address, hint{until: now.Add(calloutCacheAge), response: r})
		}
		return answerOf(r)
	case <-ctx.Done():
		mute()
		return Answer{}
	}
}

// ask performs a callout. It returns a reply with code 0 if the primary MX gives no answer.
func (q *Queue) ask(ctx context.Context, domain, address string) reply {
	r, refusal := q.findRoute(ctx, domain, routeOptions{})
	switch {
	case refusal != nil && refusal.permanent():
		return *refusal
	case refusal != nil || r.local:
		return reply{}
	}

	for _, h := range r.hosts {
		if h.pref != r.hosts[0].pref { // another backup MX does not know the recipients either
			break
		}

		if c, err := q.connectHost(ctx, r, h, addressSet{}); err == nil {
			defer c.quit()
			response := c.verifyRecipient(address)
			if r.relay != nil && response.blamesRoute() {
				break
			}
			return response
		}
	}
	return reply{}
}

// verifyRecipient returns the server's reply to RCPT TO without sending a message.
func (c *client) verifyRecipient(address string) reply {
	c.deadline = time.Now().Add(calloutTimeout)
	if r, err := c.command(calloutTimeout, "MAIL FROM:<>"); err != nil || !r.positive() {
		return reply{}
	}

	r, err := c.command(calloutTimeout, "RCPT TO:<"+c.path(address)+">")
	if err != nil || r.isTransient(false) {
		return reply{}
	}
	return r
}

func answerOf(r reply) Answer {
	a := Answer{Code: r.code, Text: printable(strings.Join(r.lines, " / "))}
	for i, part := range strings.SplitN(r.enhanced, ".", 3) {
		a.Enhanced[i], _ = strconv.Atoi(part) // already validated as digits
	}
	return a
}

// RoutesTo reports whether the route for a domain leads to an IP address.
func (q *Queue) RoutesTo(ctx context.Context, domain string, ip netip.Addr) bool {
	r, refusal := q.findRoute(ctx, domain, routeOptions{})
	if refusal != nil || r.relay == nil {
		return false
	}

	addresses, _ := q.addresses(ctx, r, r.hosts[0])
	return slices.Contains(addresses, netip.AddrPortFrom(ip, r.relay.Port))
}
