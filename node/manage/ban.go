package manage

import (
	"context"

	"trivet/node/control"
	"trivet/storage"
)

// BanChange is the request of `ban add`.
type BanChange struct {
	storage.Ban
	Force bool `json:"force,omitempty"`
}

func (d *Directory) banOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"ban.list": control.Op(func(ctx context.Context, _ control.Nothing) ([]storage.Ban, error) {
			return d.Store.Bans(ctx)
		}),
		"ban.add": control.Op(func(ctx context.Context, in BanChange) (storage.Ban, error) {
			return in.Ban, d.Store.AddBan(ctx, in.Ban, in.Force)
		}),
		"ban.lift": control.Op(func(ctx context.Context, in storage.Ban) (control.Removed, error) {
			return control.Removed{Removed: in.Network.String()}, d.Store.LiftBan(ctx, in.Network)
		}),
	}
}
