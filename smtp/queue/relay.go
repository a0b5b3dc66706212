package queue

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"trivet/internal/base/lazyregexp"
	"trivet/storage"
)

// relayFor returns the configured relay, or nil. The destination's route takes precedence, then
// that of the sender's domain, then the default route.
func (q *Queue) relayFor(ctx context.Context, domain string, options routeOptions) (*storage.QueueRoute, error) {
	if options.sender != "" {
		if r, err := q.cfg.Store.SenderRouteFor(ctx, options.sender, domain); err != nil || r != nil {
			return r, err
		}
	}
	return q.cfg.Store.RouteFor(ctx, domain)
}

// relayRoute directs r through a configured relay. The destination's MX records and TLS policies do
// not apply, and the relay may have a private address.
func (q *Queue) relayRoute(r *route, relay *storage.QueueRoute) (*route, *reply) {
	h := &host{name: relay.Host, port: relay.Port}
	if a, err := netip.ParseAddr(relay.Host); err == nil {
		h.literal = a.Unmap()
	}

	switch relay.TLS {
	case "verify":
		r.needs = assuredName
	case "starttls":
		h.encrypt = true
	}

	r.relay = relay
	r.hosts = []*host{h}
	r.policy = policy{}
	return r, nil
}

// hostsFile finds the relays that are only in the system's hosts file. It asks no DNS server.
var hostsFile = net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}}

// routeFault returns the reply that keeps mail queued until a route works. The store's RouteFault
// finds it by its first words.
func routeFault(relay *storage.QueueRoute, cause reply) reply {
	direction := "for"
	if relay.Sender {
		direction = "from"
	}
	return localReply(451, "4.3.5", "the route %s %s through %s, port %d, fails: %s",
		direction, relay.Domain, relay.Host, relay.Port, cause)
}

// noRelaying matches the words with which servers refuse a domain that is not theirs.
const noRelaying = `relay(ing)? (access )?(denied|not (permitted|allowed)|prohibited)|` +
	`(unable to|not permitted to|do not) relay|allowed rcpthosts`

var relayDenied = lazyregexp.New(`(?i)` + noRelaying)

// accountTrouble matches the replies with which relays refuse all mail of an account.
var accountTrouble = lazyregexp.New(`(?i)` + noRelaying +
	// It has not logged in, or is not recognized.
	`|^53[0458] |^5\d\d 5\.7\.(8|57|64|139) |authentication (is )?required|not authenticated|invalid credentials|` +
	`client host rejected: access denied|not authorized to perform|authenticate first|` +
	// It has used up a quota, or the mailbox that keeps its sent mail is full.
	`^5\d\d 5\.(1\.90|7\.23[236]) |Submission(\.Exception:)?(QuotaExceeded|MapiExceptionShutoffQuota)|` +
	`(daily|hourly|monthly) ([a-z]+ ){0,3}(quota|limit)|(sending|relay) (quota|limit)|credits exceeded|` +
	`exceeded .{0,40}(mails|messages|failures) per (hour|day|month)|` +
	// It is suspended.
	`^550 5\.2\.25[1-5] |^5\d\d 5\.7\.(50[123]|705|708|750) |OutboundSpamException|InvalidLicense|` +
	`your (\w+ )?account (is|was|has been) (\w+ )?(suspended|disabled|not (yet )?activated)|unusual sending activity|` +
	`sending (is )?(paused|suspended|disabled)|bad outbound sender`)

// blamesRoute reports whether a relay's reply is about the route's account, not about the message.
func (r reply) blamesRoute() bool { return !r.positive() && accountTrouble.MatchString(r.String()) }
