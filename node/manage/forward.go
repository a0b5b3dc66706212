package manage

import (
	"cmp"
	"context"
	"encoding/json"

	accountpart "trivet/internal/feature/account/part"
	mailpart "trivet/internal/mail/part"
	"trivet/node/control"
	"trivet/storage"
)

func (d *Directory) forwardOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"forward.set":  control.Op(d.setForward),
		"forward.list": control.Op(d.listForwards),
	}
}

// forwardChange leaves nil fields unchanged. But new targets are no longer local only, unless it says so.
type forwardChange struct {
	Address   string          `json:"address"`
	Targets   json.RawMessage `json:"targets"` // null ends the forward
	Keep      *bool           `json:"keep"`
	LocalOnly *bool           `json:"local_only"`
}

func (d *Directory) setForward(ctx context.Context, in forwardChange) (storage.Forward, error) {
	f, err := forwardOf(ctx, d.Store, in.Address)
	if err != nil {
		return f, err
	}

	f.Address = in.Address
	if in.Targets != nil {
		f.LocalOnly = false
		if err := json.Unmarshal(in.Targets, &f.Targets); err != nil {
			return f, control.Invalid("read the request", "%w", err)
		}
	}
	f.Keep, f.LocalOnly = *cmp.Or(in.Keep, &f.Keep), *cmp.Or(in.LocalOnly, &f.LocalOnly)
	return f, mailpart.SetForward(ctx, d.Store, f)
}

// listForwards lists the forwards of all accounts, or of the named one.
func (d *Directory) listForwards(ctx context.Context, in control.Named) ([]accountpart.Forwarding, error) {
	return accountpart.Forwards(ctx, d.Store, in.Name)
}

func forwardOf(ctx context.Context, s *storage.Store, address string) (storage.Forward, error) {
	account, err := s.AccountByAddress(ctx, address)
	if err != nil {
		return storage.Forward{}, err
	}
	return mailpart.CurrentForward(ctx, s, account)
}
