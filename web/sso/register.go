package sso

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"trivet/internal/auth/oauth"
)

// registered is the response to a registration. Every client gets the same method and types,
// whichever it has asked for (RFC 7591 section 3.2.1).
type registered struct {
	oauth.Registration
	ID            string   `json:"client_id"`
	AuthMethod    string   `json:"token_endpoint_auth_method"`
	GrantTypes    []string `json:"grant_types"`
	ResponseTypes []string `json:"response_types"`
}

// register gives a program a client ID. It stores nothing.
func (p *pages) register(r *http.Request) (any, error) {
	const invalid = "invalid_client_metadata"
	open := p.openIssuer(r.Context()) != ""
	assistants, err := p.allowsAssistants(r.Context())
	if err != nil {
		return nil, err
	}

	var self oauth.Registration
	malformed := json.NewDecoder(r.Body).Decode(&self) != nil
	self.Redirects = usableRedirects(self.Redirects)
	assistant := assistants && registersAssistant(self, open)
	switch {
	case !open && !assistant:
		return nil, refusal("access_denied", "ask the administrator to run 'trivet sso oauth on', or 'trivet assistant on' for an assistant")
	case malformed:
		return nil, refusal(invalid, "send the metadata of RFC 7591 as JSON of at most 16 KiB")
	case assistant:
		self.Scope = oauth.MCP
	case self.Scope != "" && len(oauth.Data(self.Scope)) == 0:
		return nil, refusal(invalid, "the scope needs one or more of "+oauth.AllData)
	default:
		self.Scope = oauth.Within(self.Scope, oauth.Supported)
	}

	id, err := self.ClientID()
	if errors.Is(err, oauth.ErrRedirect) {
		return nil, refusal("invalid_redirect_uri", err.Error())
	} else if err != nil {
		return nil, refusal(invalid, err.Error())
	}
	return registered{self, id, "none", grantTypes, []string{"code"}}, nil
}

// usableRedirects drops the URIs that no client may have, unless none would be left. The response tells the
// client which were registered (RFC 7591 section 3.2.1).
func usableRedirects(all []string) []string {
	usable := slices.DeleteFunc(slices.Clone(all), func(uri string) bool { return !oauth.Native(uri) && oauth.HostOfRedirect(uri) == "" })
	if len(usable) == 0 {
		return all
	}
	return usable
}
