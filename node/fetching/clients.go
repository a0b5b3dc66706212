package fetching

import (
	"context"

	"trivet/internal/auth/remoteauth"
	"trivet/internal/feature/fetch"
	"trivet/node/control"
)

// The operations on the OAuth clients by which users log in at other providers.
var (
	SetClient = control.Spec[client, Clients]{Name: "fetch.client.set", Args: "HOST FILE",
		Summary: "Let users log in at an IMAP host with the OAuth client in a JSON file"}
	ListClients = control.Spec[control.Nothing, Clients]{Name: "fetch.client.list",
		Summary: "List the hosts at which users can log in, and show the redirect URI"}
	RemoveClient = control.Spec[control.Named, control.Removed]{Name: "fetch.client.remove", Args: "HOST",
		Summary: "Remove the OAuth client for a host; fetching that uses it fails"}
)

type client struct {
	Name string `json:"name"`
	File []byte `json:"file" cli:"file"`
}

// Clients lists the hosts that have a client, and the URI to register at their providers.
type Clients struct {
	Hosts       []string `json:"hosts"`
	RedirectURI string   `json:"redirect_uri"`
}

func (p *Part) setClient(ctx context.Context, in client) (Clients, error) {
	c, err := remoteauth.Parse(in.File)
	if err != nil {
		return Clients{}, control.Invalid("set the OAuth client", "%w", err)
	}
	if _, err := p.replica.PageURL(fetch.CallbackPath); err != nil {
		return Clients{}, err
	}
	if err := p.Service.SetClient(ctx, in.Name, &c); err != nil {
		return Clients{}, err
	}
	return p.listClients(ctx, control.Nothing{})
}

func (p *Part) listClients(ctx context.Context, _ control.Nothing) (Clients, error) {
	hosts, err := p.Service.SignInHosts(ctx)
	uri, _ := p.replica.PageURL(fetch.CallbackPath) // empty without pages
	return Clients{append([]string{}, hosts...), uri}, err
}

func (p *Part) removeClient(ctx context.Context, in control.Named) (control.Removed, error) {
	return control.Removed{Removed: in.Name}, p.Service.SetClient(ctx, in.Name, nil)
}
