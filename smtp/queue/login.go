package queue

import (
	"context"
	"slices"
	"strings"
	"time"

	"trivet/internal/auth/remoteauth"
	"trivet/storage"
)

// tokenAge is how long an OAuth access token is used for further connections.
const tokenAge = 5 * time.Minute

// logIn authenticates to a relay (RFC 4954). An administrator must mend a refusal, so it is temporary.
func (q *Queue) logIn(ctx context.Context, c *client, relay *storage.QueueRoute) error {
	switch {
	case c.tls == nil:
		return &sessionError{reply: localReply(454, "4.7.11", "a password is not sent without TLS")}
	case relay.OAuth != "" && q.cfg.Token != nil:
		return q.logInWithOAuth(ctx, c, relay)
	case c.offers("PLAIN"):
		return c.authenticate(relay.Password, "AUTH PLAIN "+encode64("\x00"+relay.User+"\x00"+relay.Password))
	case c.offers("LOGIN"):
		return c.authenticate(relay.Password, "AUTH LOGIN", encode64(relay.User), encode64(relay.Password))
	case c.offers("XOAUTH2"), c.offers("OAUTHBEARER"):
		return &sessionError{reply: localReply(454, "4.7.11", "the server takes no password; set the route with --oauth")}
	}

	return &sessionError{reply: localReply(454, "4.7.11", "the server offers neither PLAIN nor LOGIN")}
}

// logInWithOAuth tries the last token, and then a new one.
func (q *Queue) logInWithOAuth(ctx context.Context, c *client, relay *storage.QueueRoute) error {
	key := func() string { return "token " + relay.User + " " + relay.OAuth }
	if last, known := q.hints.get(key(), q.cfg.Now()); known {
		if c.presentToken(relay.User, last.token) == nil {
			return nil
		}
	}

	token, err := q.cfg.Token(ctx, relay)
	if err != nil {
		return &sessionError{reply: localReply(454, "4.7.8", "%v", err)}
	}
	q.hints.put(key(), hint{until: q.cfg.Now().Add(tokenAge), token: token})
	return c.presentToken(relay.User, token)
}

// presentToken logs in with XOAUTH2 or OAUTHBEARER (RFC 7628). The last response acknowledges
// the challenge with which a server explains a refusal.
func (c *client) presentToken(user, token string) error {
	bearer := "\x01auth=Bearer " + token + "\x01\x01"
	switch {
	case c.offers("XOAUTH2"):
		return c.authenticate(token, "AUTH XOAUTH2 "+encode64("user="+user+bearer), "")
	case c.offers("OAUTHBEARER"):
		name := strings.NewReplacer("=", "=3D", ",", "=2C").Replace(user)
		return c.authenticate(token, "AUTH OAUTHBEARER "+encode64("n,a="+name+","+bearer), encode64("\x01"))
	}

	return &sessionError{reply: localReply(454, "4.7.11", "the server offers neither XOAUTH2 nor OAUTHBEARER")}
}

func (c *client) offers(mechanism string) bool {
	return slices.Contains(strings.Fields(c.ext.auth), mechanism)
}

// authenticate sends lines for as long as the server asks for more. Its error omits the secret and
// the responses, which some servers echo.
func (c *client) authenticate(secret string, lines ...string) (err error) {
	var r reply
	secrets := []string{secret}
	for _, line := range lines {
		secrets = append(secrets, line[strings.LastIndexByte(line, ' ')+1:])
		r, err = c.command(c.limits.Command, line)
		if err != nil || r.positive() {
			return err
		}
		if r.code/100 != 3 {
			break
		}
	}

	r.lines = []string{remoteauth.Redact(strings.Join(r.lines, " / "), secrets...)}
	return &sessionError{reply: localReply(454, "4.7.8", "the server refused our login: %s", r)}
}
