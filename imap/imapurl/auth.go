package imapurl

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/url"
	"strings"
	"time"
)

// tokenVersion is the prefix of a token and identifies its algorithm, HMAC-SHA256.
const tokenVersion = "01"

// Mechanism is the only supported URLAUTH mechanism.
const Mechanism = "INTERNAL"

// Authorised is a URL with what authorises it:
//
//	imap://ann%40example.org@mail.example.org/INBOX/;UID=20/;SECTION=1.2
//	;EXPIRE=2026-12-24T18:00:00Z;URLAUTH=user+bob%40example.org:internal:01…
//
// The name of the server is as the client knows it, and says nothing here.
type Authorised struct {
	URL
	Owner   string    // address of the account whose rights apply when the URL is fetched
	Expires time.Time // zero: never
	Access  string    // access identifier: "submit", "user", "authuser" or "anonymous"
	User    string    // the user named by a "submit" or "user" access identifier
	rump    string    // the part of the URL from which the token is computed
	Token   string    // empty until the URL is authorised
}

// ParseAuthorised reads a URL with URLAUTH, with or without its token.
func ParseAuthorised(text string) (u Authorised, ok bool) {
	scheme, rest, _ := strings.Cut(text, "://")
	server, path, found := strings.Cut(rest, "/")
	if !strings.EqualFold(scheme, "imap") || !found || !IsText(text) {
		return u, false
	}
	user, host, _ := strings.Cut(server, "@")
	user, _, _ = strings.Cut(user, ";") // ";AUTH=…" only matters to a client that logs in
	var err error
	if u.Owner, err = url.PathUnescape(user); err != nil || u.Owner == "" || host == "" {
		return u, false
	}
	path, access, found := cutFold("/"+path, ";URLAUTH=")
	if !found {
		return u, false
	}
	access, authorisation, authorised := strings.Cut(access, ":")
	u.rump = text
	if authorised {
		u.rump = strings.TrimSuffix(text, ":"+authorisation)
		var mechanism string
		mechanism, u.Token, _ = strings.Cut(authorisation, ":")
		if !strings.EqualFold(mechanism, Mechanism) || u.Token == "" {
			return u, false
		}
	}
	path, expires, limited := cutFold(path, ";EXPIRE=")
	if limited {
		if u.Expires, err = time.Parse(time.RFC3339, strings.ToUpper(expires)); err != nil {
			return u, false
		}
	}
	u.URL, ok = Parse(path)
	return u, ok && u.readAccess(access)
}

// readAccess reads an access identifier (RFC 4467 section 3).
func (u *Authorised) readAccess(text string) bool {
	access, user, named := strings.Cut(text, "+")
	u.Access = strings.ToLower(access)
	var err error
	if u.User, err = url.PathUnescape(user); err != nil {
		return false
	}
	switch u.Access {
	case "submit", "user":
		return u.User != ""
	case "authuser", "anonymous":
		return !named
	}
	return false
}

// Sign returns the URL with the token that key gives it.
func (u Authorised) Sign(key []byte) string {
	return u.rump + ":" + strings.ToLower(Mechanism) + ":" + tokenOf(key, u.rump)
}

// Verify reports whether the URL's token was made with key.
func (u Authorised) Verify(key []byte) bool {
	return hmac.Equal([]byte(tokenOf(key, u.rump)), []byte(strings.ToLower(u.Token)))
}

// tokenOf computes the token for a rump URL (one without a token).
func tokenOf(key []byte, rump string) string {
	mac := hmac.New(sha256.New, key)
	_, _ = io.WriteString(mac, rump)
	return tokenVersion + hex.EncodeToString(mac.Sum(nil))
}
