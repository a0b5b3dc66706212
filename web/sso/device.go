package sso

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"

	"trivet/auth"
	"trivet/auth/issuer"
	"trivet/internal/auth/oauth"
	"trivet/storage"
	"trivet/storage/identity"
)

func remoteIP(r *http.Request) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // net/http sets a valid address
	return host
}

func grantOf(d identity.Device) issuer.Grant {
	if oauth.Has(d.Scope, oauth.MCP) {
		d.Scope = oauth.MCP
	}
	return issuer.Grant{Account: d.Account, Device: d.ID, AuthTime: d.AuthTime, Client: d.Client,
		Registration: d.Registration, Scope: d.Scope}
}

// addDevice exchanges a code, whose hash is given, for the first tokens of a new device.
func (p *pages) addDevice(
	r *http.Request, by client, c code, hash [sha256.Size]byte,
) (tokens issuer.Tokens, err error) {
	d := identity.Device{Account: c.Account, Name: c.DeviceName, Program: by.program, Client: by.id,
		Scope: c.Scope, Remote: remoteIP(r), Registration: c.Registration, AuthTime: c.AuthTime}
	if err := p.makeRoom(r, d.Account); err != nil {
		return tokens, err
	}
	var refresh string
	d.ID, refresh, err = p.Store.Identities.AddDeviceWithProof(r.Context(), d, hash, c.Session, proofOf(r, by))
	if storage.KindOf(err) == storage.KindTooLarge {
		return tokens, refusal(errGrant.Code, err.Error())
	} else if err != nil {
		return tokens, err
	}
	p.note(r, d, "oauth.device.add")
	tokens, err = p.Issuer.Issue(r.Context(), grantOf(d), c.Nonce)
	tokens.Refresh = refresh
	return tokens, err
}

// proofOf returns everything that makes a token request valid for its code.
func proofOf(r *http.Request, by client) string {
	return fmt.Sprintf("%q", []string{by.id, r.PostFormValue("code"), r.PostFormValue("code_verifier"),
		r.PostFormValue("redirect_uri")})
}

// revokeReplayed revokes the device that the same token request has created before, because two
// parties may have the code (RFC 6749 section 4.1.2). A code without its verifier revokes nothing:
// it can be read in a browser's history.
func (p *pages) revokeReplayed(r *http.Request, by client) error {
	d, err := p.Store.Identities.DeviceOfProof(r.Context(), proofOf(r, by))
	if err != nil || d.ID == 0 {
		return err
	}
	return p.remove(r, d, "oauth.device.reuse")
}

// refreshDevice renews a device's tokens. It rotates the refresh token last, so that a refused
// request changes nothing.
// A reused refresh token revokes the device, because two parties hold its tokens.
func (p *pages) refreshDevice(r *http.Request, by client) (tokens issuer.Tokens, err error) {
	ctx, token := r.Context(), r.PostFormValue("refresh_token")
	if err := p.Barrier(ctx); err != nil {
		return tokens, err
	}
	d, err := p.Store.Identities.DeviceOf(ctx, token)
	if err != nil || d.Client != by.id {
		return tokens, cmp.Or(err, error(errGrant))
	}
	if err := p.checkAge(r, d); err != nil {
		return tokens, err
	}
	if wrongTarget(d.Scope, r.PostForm["resource"]) {
		return tokens, errTarget
	}

	grant := grantOf(d)
	if grant.Scope != oauth.MCP {
		grant.Scope = oauth.Within(cmp.Or(r.PostFormValue("scope"), d.Scope), d.Scope)
	}
	if grant.Scope == "" {
		return tokens, refusal("invalid_scope", "the user has granted only "+d.Scope)
	}
	if tokens, err = p.Issuer.Issue(ctx, grant, ""); err != nil {
		return tokens, err
	}
	tokens.Refresh, err = p.Store.Identities.Refresh(ctx, token, remoteIP(r))
	if storage.KindOf(err) == storage.KindDenied {
		p.note(r, d, "oauth.device.reuse")
		err = refusal(errGrant.Code, err.Error())
	}
	return tokens, err
}

// revoke lets a program revoke its own device. An unknown token is no error (RFC 7009 section 2.2).
func (p *pages) revoke(r *http.Request) (any, error) {
	by, err := p.caller(r)
	if err != nil {
		return nil, err
	}
	d, err := p.deviceByToken(r.Context(), r.PostFormValue("token"))
	switch {
	case err != nil, d.ID == 0:
	case d.Client != by.id:
		err = refusal(errGrant.Code, "the token belongs to another client")
	default:
		err = p.remove(r, d, "oauth.device.revoke")
	}
	return struct{}{}, err
}

// deviceByToken returns the device of an access or refresh token; the zero value if there is none.
func (p *pages) deviceByToken(ctx context.Context, token string) (none identity.Device, err error) {
	if token == "" {
		return none, refusal("invalid_request", "the parameter token is missing")
	}
	if err := p.Barrier(ctx); err != nil {
		return none, err
	}
	for _, kind := range []issuer.Kind{issuer.Access, issuer.Refresh} {
		switch grant, err := p.Issuer.Parse(ctx, kind, token); {
		case errors.Is(err, auth.ErrCredentials):
		case err != nil:
			return none, err
		case grant.Device == 0:
			return none, refusal("unsupported_token_type", "this token ends with the user's web session")
		default:
			return p.Store.Identities.Device(ctx, grant.Account, grant.Device)
		}
	}
	return p.Store.Identities.DeviceOf(ctx, token)
}

// note records a change of a device in the journal.
func (p *pages) note(r *http.Request, d identity.Device, operation string) {
	owner, _ := p.Store.Account(context.WithoutCancel(r.Context()), d.Account) // the ID suffices
	p.Store.Note(storage.JournalEntry{Kind: storage.JournalChange, Account: d.Account,
		Address: owner.Address, Remote: remoteIP(r), Service: operation, Outcome: "done", Text: d.Name})
}
