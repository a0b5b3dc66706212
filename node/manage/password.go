package manage

import (
	"context"
	"time"

	"trivet/auth"
	"trivet/egress"
	"trivet/node/control"
	"trivet/storage"
)

// AppPassword is the request and the result of the operations on an app password.
type AppPassword struct {
	Address  string           `json:"address"`
	Name     string           `json:"name"`
	Scope    string           `json:"scope,omitempty"`
	Created  time.Time        `json:"created,omitzero"`
	Password string           `json:"password,omitempty"` // printed once, never sent
	Verifier storage.Verifier `json:"verifier,omitzero"`  // sent, never printed
}

func (d *Directory) setPassword(ctx context.Context, in PasswordChange) (storage.Account, error) {
	if err := d.storePassword(ctx, in); err != nil {
		return storage.Account{}, err
	}
	account, err := d.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return account, err
	}
	return account, d.endWebSessions(ctx, account.ID)
}

func (d *Directory) storePassword(ctx context.Context, in PasswordChange) error {
	const op = "set a password"

	var networks egress.Networks
	if err := networks.Set(in.CRAMNetworks); err != nil {
		return control.Invalid(op, "%v", err)
	}

	switch {
	case len(in.CRAM) > 0:
		return d.Store.SetPasswordCRAM(ctx, in.Address, in.Verifier, in.CRAM, networks...)
	case len(networks) > 0:
		return control.Invalid(op, "networks need CRAM-MD5; switch it on, or leave them out")
	}
	return d.Store.SetPassword(ctx, in.Address, in.Verifier)
}

// endWebSessions logs all browsers of an account out.
func (d *Directory) endWebSessions(ctx context.Context, account int64) error {
	sessions, err := d.Store.WebSessions(ctx, account)
	if err != nil || len(sessions) == 0 {
		return err
	}
	return d.Store.EndWebSessions(ctx, account, 0)
}

// saltOf returns an account's SCRAM salt and iteration count, which are not secret.
func (d *Directory) saltOf(ctx context.Context, in control.Named) (storage.Verifier, error) {
	if _, err := d.Store.AccountByAddress(ctx, in.Name); err != nil {
		return storage.Verifier{}, err
	}
	cred, err := d.Store.Credentials(ctx, in.Name)
	return storage.Verifier{Salt: cred.Verifier.Salt, Iterations: cred.Verifier.Iterations}, err
}

func (d *Directory) addAppPassword(ctx context.Context, in AppPassword) (AppPassword, error) {
	scope, err := auth.ParseScope(in.Scope)
	if err != nil {
		return AppPassword{}, control.Invalid("add an app password", "%v", err)
	}
	err = d.Store.AddAppPassword(ctx, in.Address, in.Name, string(scope), in.Verifier)
	return AppPassword{Address: in.Address, Name: in.Name, Scope: string(scope)}, err
}

func (d *Directory) listAppPasswords(
	ctx context.Context, in control.Named,
) ([]storage.AppPassword, error) {
	if _, err := d.Store.AccountByAddress(ctx, in.Name); err != nil {
		return nil, err
	}
	cred, err := d.Store.Credentials(ctx, in.Name)
	return append([]storage.AppPassword{}, cred.AppPasswords...), err
}

func (d *Directory) removeAppPassword(
	ctx context.Context, in AppPassword,
) (control.Removed, error) {
	return control.Removed{Removed: in.Name}, d.Store.RemoveAppPassword(ctx, in.Address, in.Name)
}
