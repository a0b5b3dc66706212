package issuer

import (
	"context"
	"errors"

	"trivet/auth"
	"trivet/storage/identity"
)

// Vouch checks an access token for a login, as [auth.TokenIssuer] describes.
func (i *Issuer) Vouch(ctx context.Context, token string) (v auth.Voucher, own bool, err error) {
	g, err := i.Parse(ctx, Access, token)
	if err != nil {
		return v, !errors.Is(err, auth.ErrCredentials), err
	}
	s, err := i.current(ctx, g)
	v = auth.Voucher{Address: s.account.Address, SecondFactor: true, Scope: g.Scope}
	if g.Device != 0 {
		v.Credential = i.deviceCredential(s.device)
	} else {
		v.Credential = i.tokenCredential(token, g)
	}
	return v, true, err
}

// tokenCredential lets a connection last as long as its token.
func (i *Issuer) tokenCredential(token string, g Grant) *auth.Credential {
	return &auth.Credential{Kind: auth.KindToken, Name: g.Client, Expires: g.expires, Session: g.Session,
		Valid: func(ctx context.Context) (bool, error) {
			_, _, err := i.Verify(ctx, Access, token)
			if errors.Is(err, auth.ErrCredentials) {
				return false, nil
			}
			return err == nil, err
		}}
}

// deviceCredential lets a connection last as long as its device, so that a long download or IDLE
// does not end when the token expires.
func (i *Issuer) deviceCredential(d identity.Device) *auth.Credential {
	return &auth.Credential{Kind: auth.KindToken, Name: d.Name, Device: d.ID,
		Valid: func(ctx context.Context) (bool, error) {
			now, err := i.store.Identities.Device(ctx, d.Account, d.ID)
			return now.ID != 0, err
		}}
}
