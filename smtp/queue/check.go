package queue

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"trivet/internal/mail/bounce"
	"trivet/storage"
)

// checkTimeout limits each step of a check. Somebody is waiting.
const checkTimeout = 8 * time.Second

// CheckRoute connects to a relay, logs in and offers an envelope, but sends no message. It returns
// what it saw, and an error if mail could not take the route.
func CheckRoute(ctx context.Context, cfg Config, relay *storage.QueueRoute, from, to string) (seen []string, _ error) {
	cfg.Limits = DefaultLimits()
	cfg.Limits.Connect = checkTimeout
	cfg.Limits.Greeting = checkTimeout
	cfg.Limits.Command = checkTimeout
	q := New(cfg)
	defer q.kill()

	r, _ := q.relayRoute(&route{domain: relay.Domain}, relay)
	c, err := q.connectHost(ctx, r, r.hosts[0], addressSet{})
	if errors.Is(err, os.ErrDeadlineExceeded) && replyOf(err).enhanced == "4.4.2" && !relay.ImplicitTLS {
		return nil, fmt.Errorf("%s accepts the connection but is silent; it may need implicit TLS", relay.Host)
	}
	if err != nil {
		return nil, errors.New(replyOf(err).String())
	}
	defer c.quit()

	seen = []string{fmt.Sprintf("%s greets: %s", c.remote, c.greeting), "the connection has " + c.assured.String()}
	if relay.User != "" {
		seen = append(seen, "logged in as "+relay.User)
	}

	if strings.Contains(relay.User, "@") { // many providers take no other sender
		from = relay.User
	}
	for _, sender := range []string{from, relay.SendAs} {
		t := &transaction{message: storage.QueueMessage{Sender: sender}, recipients: []storage.QueueRecipient{{Address: to}},
			body: &outgoing{source: bytesSource{}}, replies: make([]reply, 1)}
		if _, err := c.envelope(t); err != nil {
			return seen, errors.New(replyOf(err).String())
		}
		c.reset()

		response := t.replies[0]
		line := fmt.Sprintf("from <%s> to <%s>: %s", sender, to, response)
		switch {
		case sender == "" && response.command == bounce.Mail:
			line += "; bounces and automatic replies need --send-as"
		case sender != "" && (response.blamesRoute() || response.command == bounce.Mail):
			return seen, errors.New(line)
		}
		seen = append(seen, line)
		if c.broken {
			break
		}
	}
	return seen, nil
}
