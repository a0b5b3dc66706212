package auth

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"trivet/internal/auth/oauth"
)

// maxBearerMessage replaces [MaxMessageLength] for tokens, which may list many groups.
const maxBearerMessage = 8 << 10

// parseBearer reads the message of OAUTHBEARER (RFC 7628 section 3.1) or XOAUTH2. They differ in
// their first field only.
func parseBearer(message string) (user, token string, ok bool) {
	fields, ended := strings.CutSuffix(message, "\x01\x01")
	first, fields, _ := strings.Cut(fields, "\x01")
	if user, ok = strings.CutPrefix(first, "user="); !ok {
		header := strings.Split(first, ",")
		if len(header) != 3 || header[0] != "n" && header[0] != "y" {
			return "", "", false
		}
		user = strings.TrimPrefix(header[1], "a=")
		user = strings.NewReplacer("=2C", ",", "=3D", "=").Replace(user)
	}
	for field := range strings.SplitSeq(fields, "\x01") {
		if value, is := strings.CutPrefix(field, "auth="); is {
			if scheme, rest, _ := strings.Cut(value, " "); strings.EqualFold(scheme, "Bearer") {
				token = rest
			}
			return user, token, ended
		}
	}
	return "", "", false
}

func bearerMessage(e *Exchange, response []byte) ([]byte, step, error) {
	if response == nil {
		return []byte{}, bearerMessage, nil
	}
	user, token, ok := parseBearer(string(response))
	if !ok {
		return nil, nil, ErrMalformed
	}
	var err error
	if e.identity, err = e.auth.token(e.ctx, e.channel, user, token); !errors.Is(err, ErrCredentials) {
		return nil, nil, err
	}
	// The client learns that it needs another token, and acknowledges that (section 3.2.2).
	failure := map[string]string{"status": "invalid_token", "schemes": "bearer"}
	if errors.Is(err, ErrScope) {
		failure["status"] = "insufficient_scope"
	}
	if issuer := e.auth.OpenIssuer(e.ctx); issuer != "" {
		failure["scope"], failure["openid-configuration"] = oauth.URN+oauth.Mail, issuer+oauth.DiscoveryPath
	}
	challenge, err := json.Marshal(failure)
	refuse := func(*Exchange, []byte) ([]byte, step, error) { return nil, nil, ErrCredentials }
	return challenge, refuse, err
}

// token checks a token of Trivet's own provider or, failing that, of the user's domain.
func (a *Authenticator) token(ctx context.Context, c Channel, user, token string) (Identity, error) {
	if token == "" { // no guess: the client asks where to get a token (section 4.3)
		return Identity{}, ErrCredentials
	}
	claimed, err := a.lookup(ctx, user)
	if err != nil {
		return Identity{}, err
	}
	if id, own, err := a.ownToken(ctx, c, claimed, token); own {
		return id, err
	}
	return a.federated(ctx, c, claimed, "token "+token, func() (Voucher, error) {
		return a.federation.Token(ctx, user, token)
	})
}
