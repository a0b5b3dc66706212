package auth

import (
	"errors"
	"strings"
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
	claimed, err := e.auth.lookup(e.ctx, user)
	if err != nil {
		return nil, nil, err
	}
	e.identity, err = e.auth.federated(e.ctx, e.channel, claimed, func() (Voucher, error) {
		return e.auth.federation.Token(e.ctx, user, token)
	})
	if !errors.Is(err, ErrCredentials) {
		return nil, nil, err
	}
	// The client learns that it needs another token, and acknowledges that (section 3.2.2).
	refuse := func(*Exchange, []byte) ([]byte, step, error) { return nil, nil, ErrCredentials }
	return []byte(`{"status":"invalid_token","schemes":"bearer"}`), refuse, nil
}
