package manage

import (
	"context"
	"time"

	"trivet/node/control"
)

// Factors lists an account's second factors, without their secrets.
type Factors struct {
	Address string   `json:"address"`
	Factors []Factor `json:"factors"`
	Codes   int      `json:"recovery_codes"` // number of unused codes
	// OpenPassword reports whether the password alone still works for mail and SQL logins.
	OpenPassword bool `json:"open_password"`
}

// Factor is a second factor, without its secret.
type Factor struct {
	Name    string    `json:"name"`
	Kind    string    `json:"kind"`
	Created time.Time `json:"created"`
	Used    time.Time `json:"used,omitzero"`
}

func (d *Directory) factorOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"factor.list":   control.Op(d.listFactors),
		"factor.remove": control.Op(d.removeFactors),
	}
}

func (d *Directory) listFactors(ctx context.Context, in control.Named) (Factors, error) {
	account, err := d.Store.AccountByAddress(ctx, in.Name)
	if err != nil {
		return Factors{}, err
	}
	have, err := d.Store.SecondFactor(ctx, account.ID)
	out := Factors{
		Address:      account.Address,
		Factors:      []Factor{},
		Codes:        len(have.Codes),
		OpenPassword: have.OpenPassword,
	}
	for _, f := range have.Factors {
		out.Factors = append(out.Factors, Factor{
			Name:    f.Name,
			Kind:    f.Kind.String(),
			Created: f.Created,
			Used:    f.Used,
		})
	}
	return out, err
}

// removeFactors removes an account's second factors. It also ends its web sessions, which whoever
// has the lost device may be using.
func (d *Directory) removeFactors(ctx context.Context, in control.Named) (control.Removed, error) {
	account, err := d.Store.AccountByAddress(ctx, in.Name)
	if err == nil {
		err = d.Store.RemoveFactors(ctx, account.ID)
	}
	if err == nil {
		err = d.Store.EndWebSessions(ctx, account.ID, 0)
	}
	if err != nil {
		return control.Removed{}, err
	}
	return control.Removed{Removed: account.Address}, nil
}
