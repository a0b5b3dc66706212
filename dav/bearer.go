package dav

import (
	"fmt"
	"net/http"

	"trivet/internal/auth/oauth"
)

var errScope = problem{http.StatusForbidden, "<D:need-privileges/>",
	"the token's scope does not cover this; log in again and ask for calendars and contacts"}

// treeScopes maps each tree of home sets to the OAuth scope that opens it.
var treeScopes = map[string]string{calendarsPath: oauth.Calendars, booksPath: oauth.Contacts}

// challengeBearer tells a client why its token was refused, and where to get one (RFC 9728).
func (r *request) challengeBearer(reason string) {
	var parameters string
	if oauth.Bearer(r.Request) != "" {
		parameters = fmt.Sprintf(", error=%q", reason)
	}
	if a := r.cfg.Auth(); a != nil && a.OpenIssuer(r.ctx) != "" {
		parameters += fmt.Sprintf(", resource_metadata=%q",
			oauth.Origin(r.Request)+oauth.ResourceMetadataPath+r.URL.EscapedPath())
	}
	if parameters != "" {
		r.w.Header().Add("WWW-Authenticate", `Bearer realm="Calendars and contacts"`+parameters)
	}
}
