package sso

import (
	"context"
	"net/http"
	"slices"

	"trivet/internal/auth/oauth"
	"trivet/web"
)

// An assistant is a device of the client [oauth.AssistantClient]. Its stored scope has its user's
// choice, and its tokens have only the scope [oauth.MCP].

// chooser asks a user what an assistant may read.
type chooser interface {
	// View returns the consent page.
	View(*http.Request, *web.Visit, oauth.Consent) (web.View, error)
	// Scope returns the scope for the posted form, or "" if it has no valid choice.
	Scope(*http.Request, *web.Visit) (string, error)
}

var errTarget = refusal("invalid_target", "an assistant's only resource is "+oauth.MCPPath+" of this server")

func (p *pages) allowsAssistants(ctx context.Context) (bool, error) {
	c, err := p.Store.Identities.Client(ctx, oauth.AssistantClient)
	return c.ID != 0 && p.Assistants != nil, err
}

// admitAsAssistant lets a program that has registered itself act as an assistant, if those are allowed.
func (p *pages) admitAsAssistant(ctx context.Context, c *client) error {
	if p.Assistants == nil {
		return nil
	}

	stored, err := p.Store.Identities.Client(ctx, oauth.AssistantClient)
	c.asAssistant = stored.ID
	if !c.open() {
		c.OAuthClient = stored
	}
	return err
}

// registersAssistant reports whether a program is to get only the scope of assistants. Others can
// still ask for that scope, because many assistants register without one.
func registersAssistant(self oauth.Registration, openToMail bool) bool {
	switch {
	case slices.ContainsFunc(self.Redirects, func(uri string) bool { return !oauth.Native(uri) }):
		return true
	case len(oauth.Data(self.Scope)) > 0:
		return !openToMail && oauth.Has(self.Scope, oauth.MCP)
	}
	return !openToMail || self.Scope != ""
}

// asksForMCP reports whether a request is an assistant's. A mail program may ask for every scope
// that it has discovered.
func (q request) asksForMCP() bool {
	named := oauth.Has(q.Get("scope"), oauth.MCP)
	data := len(oauth.Data(q.Get("scope"))) > 0

	switch {
	case slices.ContainsFunc(q.Values["resource"], oauth.IsMCP):
		return true
	case !q.client.open():
		return named || !data
	}
	return named && !data
}

// wrongTarget reports whether an assistant names a resource that its token would not open.
func wrongTarget(scope string, resources []string) bool {
	return oauth.Has(scope, oauth.MCP) && slices.ContainsFunc(resources, func(r string) bool { return !oauth.IsMCP(r) })
}

// leadsToStranger reports whether the redirect URI is a web site that anybody may have registered.
func (q request) leadsToStranger() bool {
	return q.client.Name == oauth.AssistantClient && !oauth.Native(q.Get("redirect_uri"))
}
