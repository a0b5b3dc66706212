package manage

import (
	"context"
	"time"

	"trivet/node/control"
	"trivet/storage"
)

func (d *Directory) vacationOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"vacation.set": patching(d.currentVacation, func(
			ctx context.Context, v storage.Vacation,
		) (storage.Vacation, error) {
			return v, d.Store.SetVacation(ctx, v)
		}),
		"vacation.show": control.Op(func(
			ctx context.Context, in control.Named,
		) (storage.Vacation, error) {
			return d.vacation(ctx, in.Name)
		}),
	}
}

func (d *Directory) vacation(ctx context.Context, address string) (storage.Vacation, error) {
	account, err := d.Store.AccountByAddress(ctx, address)
	if err != nil {
		return storage.Vacation{}, err
	}
	v, err := d.Store.Vacation(ctx, account.ID)
	v.Address = account.Address
	return v, err
}

// currentVacation returns the automatic reply that a change starts from. It returns the defaults if
// the last one has expired, so that the next does not inherit its end date.
func (d *Directory) currentVacation(ctx context.Context, address string) (storage.Vacation, error) {
	v, err := d.vacation(ctx, address)
	if v.Text == "" || !v.Until.IsZero() && v.Until.Before(time.Now()) {
		v = storage.Vacation{Every: storage.DefaultVacationEvery}
	}
	return v, err
}
