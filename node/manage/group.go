package manage

import (
	"context"

	"trivet/node/control"
	"trivet/storage"
)

func (d *Directory) groupOperations() map[string]control.Operation {
	type setter = func(context.Context, storage.Group) (storage.Group, error)
	changing := func(change func(context.Context, storage.Group) error) setter {
		return func(ctx context.Context, g storage.Group) (storage.Group, error) {
			if err := change(ctx, g); err != nil {
				return storage.Group{}, err
			}
			return d.Store.Group(ctx, g.Address)
		}
	}
	return map[string]control.Operation{
		"group.add": control.Op(changing(d.Store.CreateGroup)),
		"group.set": patching(d.Store.Group, changing(d.Store.SetGroup)),
		"group.list": control.Op(func(
			ctx context.Context, _ control.Nothing,
		) ([]storage.Group, error) {
			return d.Store.Groups(ctx)
		}),
		"group.show": control.Op(func(
			ctx context.Context, in control.Named,
		) (storage.Group, error) {
			return d.Store.Group(ctx, in.Name)
		}),
		"group.remove": control.Op(d.removing(d.Store.RemoveGroup)),
	}
}
