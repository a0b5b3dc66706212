package auth

import (
	"bytes"
	"context"
	"fmt"
	"strings"
)

// The SASL mechanisms.
const (
	MechanismSCRAMPlus = "SCRAM-SHA-256-PLUS" // RFC 7677 with channel binding: needs TLS
	MechanismSCRAM     = "SCRAM-SHA-256"      // RFC 7677
	MechanismPlain     = "PLAIN"              // RFC 4616: only on a secure channel
	MechanismLogin     = "LOGIN"              // draft-murchison-sasl-login: only on a secure channel
	MechanismCRAM      = "CRAM-MD5"           // RFC 2195: only for accounts that have it switched on

	MechanismOAuthBearer = "OAUTHBEARER" // RFC 7628: only on a secure channel
	MechanismXOAuth2     = "XOAUTH2"     // the forerunner of OAUTHBEARER
)

// MaxMessageLength limits one client message in an exchange, in bytes.
const MaxMessageLength = 4096

// Exchange is one attempt to log in by SASL (RFC 4422). It is a sasl.Server of
// go-sasl, for one goroutine. A nil response to the first Next means that the
// client sent no initial response.
type Exchange struct {
	auth     *Authenticator
	ctx      context.Context // stored because go-sasl's interface takes no context
	channel  Channel
	step     step
	identity Identity
	limit    int // bytes of a message
}

// step handles one client message and returns the challenge and the next step, which is nil at the
// end.
type step func(e *Exchange, response []byte) (challenge []byte, next step, err error)

// Start begins an exchange with a mechanism, whose name is case-insensitive. ctx covers the whole
// exchange. Start fails with [ErrMechanism] for an unsupported mechanism. On an insecure channel, the
// exchange fails with [ErrInsecure] as early as it can tell that the account needs TLS.
func (a *Authenticator) Start(ctx context.Context, mechanism string, c Channel) (*Exchange, error) {
	e := &Exchange{auth: a, ctx: ctx, channel: c, limit: MaxMessageLength}
	mechanism = strings.ToUpper(mechanism)
	allowed := c.Secure

	switch mechanism {
	case MechanismPlain:
		e.step = plainMessage
	case MechanismLogin:
		e.step = loginUser
	case MechanismSCRAM:
		e.step, allowed = scramFirst, true // its first message has the user name, and no secret
		e.channel.BindingUnlisted = c.BindingUnlisted || !a.offersSCRAM(ctx, c)
	case MechanismSCRAMPlus:
		if !c.bound() {
			return nil, ErrMechanism
		}
		e.step = scramPlusFirst
	case MechanismCRAM:
		e.step, allowed = cramChallenge, c.Secure || a.offersCRAM(ctx, c)
	case MechanismOAuthBearer, MechanismXOAuth2:
		if _, tokens := a.offers(ctx); !tokens {
			return nil, ErrMechanism
		}
		e.step, e.limit = bearerMessage, maxBearerMessage
	default:
		return nil, ErrMechanism
	}

	if !allowed {
		e.step = refusal(mechanism)
	}
	return e, nil
}

// Next processes a client response. Once done is true, [Exchange.Identity] is valid. An error ends
// the exchange.
func (e *Exchange) Next(response []byte) (challenge []byte, done bool, err error) {
	if e.step == nil {
		return nil, false, fmt.Errorf("%w: the exchange is over", ErrMalformed)
	}
	challenge, next, err := e.take(response)
	e.step = next
	if err != nil {
		e.step = nil
		e.auth.observe(outcome(err))
		return nil, false, err
	}
	if next == nil {
		e.auth.observe(OutcomeSuccess)
	}
	return challenge, next == nil, nil
}

func (e *Exchange) take(response []byte) ([]byte, step, error) {
	if len(response) > e.limit {
		return nil, nil, fmt.Errorf("%w: longer than %d bytes", ErrMalformed, e.limit)
	}
	return e.step(e, response)
}

// Identity returns the authenticated identity. It is zero until Next reports done.
func (e *Exchange) Identity() Identity {
	if e.step != nil {
		return Identity{}
	}
	return e.identity
}

// plainMessage handles [authzid] NUL authcid NUL passwd (RFC 4616 section 2).
func plainMessage(e *Exchange, response []byte) ([]byte, step, error) {
	if response == nil {
		return []byte{}, plainMessage, nil
	}
	parts := bytes.Split(response, []byte{0})
	if len(parts) != 3 {
		return nil, nil, ErrMalformed
	}
	authz, user, password := string(parts[0]), string(parts[1]), string(parts[2])
	if !e.auth.actsAsSelf(authz, user) {
		return nil, nil, ErrCredentials
	}
	var err error
	e.identity, err = e.auth.password(e.ctx, e.channel, user, password)
	return nil, nil, err
}

// loginUser handles the user name of LOGIN, which some clients send as the initial response.
func loginUser(e *Exchange, response []byte) ([]byte, step, error) {
	if response == nil {
		return []byte("Username:"), loginUser, nil
	}
	return []byte("Password:"), loginPassword(string(response)), nil
}

func loginPassword(user string) step {
	return func(e *Exchange, response []byte) ([]byte, step, error) {
		var err error
		e.identity, err = e.auth.password(e.ctx, e.channel, user, string(response))
		return nil, nil, err
	}
}

// actsAsSelf reports whether the authorization identity is empty or equals user. Acting as another
// user is not supported.
func (a *Authenticator) actsAsSelf(authz, user string) bool {
	return authz == "" || canonical(a.complete(authz)) == canonical(a.complete(user))
}
