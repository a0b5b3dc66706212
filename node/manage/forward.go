package manage

import (
	"context"

	mailpart "trivet/internal/mail/part"
	"trivet/node/control"
	"trivet/storage"
)

func (d *Directory) forwardOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"forward.set": patching(d.currentForward, func(
			ctx context.Context, in storage.Forward,
		) (storage.Forward, error) {
			return in, mailpart.SetForward(ctx, d.Store, in)
		}),
		"forward.list": control.Op(func(
			ctx context.Context, _ control.Nothing,
		) ([]storage.Forward, error) {
			return d.Store.Forwards(ctx)
		}),
	}
}

func (d *Directory) currentForward(ctx context.Context, address string) (storage.Forward, error) {
	return forwardOf(ctx, d.Store, address)
}

func forwardOf(ctx context.Context, s *storage.Store, address string) (storage.Forward, error) {
	account, err := s.AccountByAddress(ctx, address)
	if err != nil {
		return storage.Forward{}, err
	}
	return mailpart.CurrentForward(ctx, s, account)
}
