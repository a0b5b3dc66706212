package sso

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"trivet/internal/auth/oauth"
)

var grantTypes = []string{"authorization_code", "refresh_token"}

// discovery returns the provider's metadata, for OpenID Connect and RFC 8414 alike.
func (p *pages) discovery(r *http.Request) (any, error) {
	self, err := p.Issuer.URL(r.Context())
	methods := []string{"client_secret_basic", "client_secret_post", "none"}
	metadata := map[string]any{
		"issuer":                                self,
		"authorization_endpoint":                self + oauth.AuthorizePath,
		"token_endpoint":                        self + oauth.TokenPath,
		"revocation_endpoint":                   self + "/oauth/revoke",
		"userinfo_endpoint":                     self + "/oauth/userinfo",
		"jwks_uri":                              self + "/oauth/keys",
		"scopes_supported":                      strings.Fields(oauth.Supported),
		"response_types_supported":              []string{"code"},
		"response_modes_supported":              []string{"query"},
		"grant_types_supported":                 grantTypes,
		"subject_types_supported":               []string{"public"},
		"id_token_signing_alg_values_supported": []string{"RS256"},
		"code_challenge_methods_supported":      []string{"S256"},
		"request_uri_parameter_supported":       false,
		"token_endpoint_auth_methods_supported": methods,

		"revocation_endpoint_auth_methods_supported":     methods,
		"authorization_response_iss_parameter_supported": true,
	}

	assistants, unreadable := p.allowsAssistants(r.Context())
	if assistants {
		metadata["scopes_supported"] = append(strings.Fields(oauth.Supported), oauth.MCP)
	}
	if assistants || p.openIssuer(r.Context()) != "" {
		metadata["registration_endpoint"] = self + "/oauth/register"
	}
	return metadata, cmp.Or(err, unreadable)
}

// resource returns the metadata of the resource whose path follows the well-known one (RFC 9728).
func (p *pages) resource(r *http.Request) (any, error) {
	self, err := p.Issuer.URL(r.Context())
	path := strings.TrimPrefix(r.URL.EscapedPath(), oauth.ResourceMetadataPath)
	scopes := oauth.AllData
	if strings.HasPrefix(path, "/dav") {
		scopes = oauth.Within(scopes, oauth.Calendars+" "+oauth.Contacts)
	} else if strings.Contains(path, "/jmap") {
		scopes = oauth.Within(scopes, oauth.Mail+" "+oauth.Contacts)
	} else if oauth.IsMCP(path) {
		scopes = oauth.MCP
	}
	return map[string]any{
		"resource":                 oauth.Origin(r) + path,
		"authorization_servers":    []string{self},
		"scopes_supported":         strings.Fields(scopes),
		"bearer_methods_supported": []string{"header"},
	}, err
}

func (p *pages) keys(r *http.Request) (any, error) { return p.Issuer.Keys(r.Context()) }

func (p *pages) openIssuer(ctx context.Context) string {
	if p.Host == nil {
		return ""
	}
	return p.Host.OpenIssuer(ctx)
}
