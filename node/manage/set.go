package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
	"trivet/node/control"
	"trivet/storage"
)

// Creation is an [AccountRequest] that may create its account, as those of the API and of a settings file do.
type Creation struct {
	AccountRequest
	Create bool `json:"create"`
}

// accountRequest adds what tokens of the API must not change. The API refuses all keys that its own
// request lacks.
type accountRequest struct {
	Creation
	Admin          *bool `json:"admin"`
	RemovePassword bool  `json:"remove_password"`
}

// Disables reports whether the request is to disable its account.
func (w Wanted) Disables() bool { return w.Disabled != nil && *w.Disabled }

func (d *Directory) setAccount(ctx context.Context, in accountRequest) (Provisioned, error) {
	if in.RemovePassword && in.Password != "" {
		return Provisioned{}, control.Invalid(opProvision, "give either a password or --remove-password")
	}
	if err := d.checkNoPassword(ctx, in); err != nil {
		return Provisioned{}, err
	}

	// A mistyped address must not hide that a leaver still logs in, or become an administrator.
	in.mustExist = in.Admin != nil || !in.Create && (!in.RemovePassword || in.Disables())
	in.admin = in.Admin
	in.removePassword = in.RemovePassword
	in.NoPassword = in.NoPassword || in.RemovePassword

	if in.RemovePassword {
		return d.removePassword(ctx, in.Wanted, in.BulkOptions)
	}
	return d.provision(ctx, []Wanted{in.Wanted}, in.BulkOptions, false)
}

// checkNoPassword refuses --no-password where it could only be mistaken for --remove-password.
func (d *Directory) checkNoPassword(ctx context.Context, in accountRequest) error {
	if !in.NoPassword || in.Create || in.RemovePassword || in.Password != "" {
		return nil
	}

	has, err := accountpart.HasPassword(ctx, d.Store, in.Address)
	if has {
		return control.Invalid(opProvision, "--no-password is for new accounts; to end the password of %s, give --remove-password", in.Address)
	}
	if storage.KindOf(err) == storage.KindNotFound {
		return nil // the plan reports it
	}
	return err
}

// removePassword also ends and names the account's other credentials, if it has a password. They end before the
// password, so that a run which fails can be repeated, and again afterwards, since a login may have made new ones.
func (d *Directory) removePassword(ctx context.Context, w Wanted, o BulkOptions) (Provisioned, error) {
	planned, err := d.provision(ctx, []Wanted{w}, BulkOptions{NoPassword: true, DryRun: true}, false)
	if err != nil {
		return planned, err
	}
	if len(planned.Changes) == 0 || !slices.Contains(planned.Changes[0].Fields, noPassword) {
		return d.provision(ctx, []Wanted{w}, o, false)
	}

	account, err := d.Store.AccountByAddress(ctx, planned.Changes[0].Address)
	if err != nil {
		return Provisioned{}, err
	}
	ended, err := feature.Credentials(ctx, d.Store, account)
	if err == nil && !o.DryRun {
		err = feature.EndCredentials(ctx, d.Store, account)
	}
	if err != nil {
		return Provisioned{}, fmt.Errorf("%s still has its password; repeat this: %w", account.Address, err)
	}

	done, err := d.provision(ctx, []Wanted{w}, o, false)
	for i := range done.Changes {
		done.Changes[i].Ended = ended
	}
	if o.DryRun {
		return done, err
	}
	return done, errors.Join(err, feature.EndCredentials(ctx, d.Store, account))
}
