package web

import (
	"slices"
	"strings"

	"trivet/internal/auth/oauth"
)

// clientOAuth describes the OAuth provider in the autoconfig document.
type clientOAuth struct {
	Issuer   string `xml:"issuer"`
	Scope    string `xml:"scope"`
	AuthURL  string `xml:"authURL"`
	TokenURL string `xml:"tokenURL"`
	ClientID string `xml:"clientID"`
}

// withOAuth adds OAuth to the document unless issuer is empty. Only Thunderbird is told to prefer
// it: without the add-on it falls back to the password, where another program may give up.
func (c clientConfig) withOAuth(issuer, userAgent string) clientConfig {
	if issuer == "" {
		return c
	}

	c.OAuth = &clientOAuth{issuer, oauth.AllData, issuer + oauth.AuthorizePath,
		issuer + oauth.TokenPath, oauth.OpenClient}
	rank := 1
	if strings.Contains(userAgent, " Thunderbird/") {
		rank = 0
	}

	for _, servers := range [][]clientServer{c.Provider.Incoming, c.Provider.Outgoing} {
		for i, s := range servers {
			servers[i].Authentication = slices.Insert(s.Authentication, rank, "OAuth2")
		}
	}

	for _, dav := range []*clientDAV{c.Book, c.Calendar} {
		if dav != nil {
			dav.Authentication = append(dav.Authentication, "OAuth2")
		}
	}
	return c
}
