package oauth

import (
	"encoding/base64"
	"net/http"
	"strings"
)

// Bearer returns the token in a request's Authorization field (RFC 6750), or "".
func Bearer(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

const apiTokenPrefix = "trivet_jmap_"

// APIToken returns an app password as a bearer token, for JMAP programs that have no field for a
// user name.
func APIToken(address, password string) string {
	return apiTokenPrefix + base64.RawURLEncoding.EncodeToString([]byte(address+"\x00"+password))
}

// ParseAPIToken is the inverse of [APIToken].
func ParseAPIToken(token string) (address, password string, ok bool) {
	encoded, ok := strings.CutPrefix(token, apiTokenPrefix)
	decoded, err := base64.RawURLEncoding.DecodeString(encoded)
	if !ok || err != nil {
		return "", "", false
	}
	return strings.Cut(string(decoded), "\x00")
}
