package feature

import (
	"context"
	"errors"

	"trivet/storage"
)

// Lockout is one run of 'trivet account lock'. The account is already disabled, unless only its
// credentials end.
type Lockout struct {
	Store   *storage.Store
	Account storage.Account
	// Found lists something for the owner to review.
	Found func(kind string, item Item)

	// These count what was revoked or stopped.
	Sessions, AppPasswords, Devices, Tokens, Links, Scheduled int
}

// Harmless is the [Data.Lock] of what gives a thief neither access nor mail.
func Harmless(context.Context, *Lockout, Data) error { return nil }

// Review is the [Data.Lock] that lists the items, because only the owner can tell which of them
// a thief has added. The administration needs the message "lock.kind-KIND".
func Review(ctx context.Context, l *Lockout, d Data) error {
	items, err := d.List(ctx, l.Store, l.Account)
	for _, item := range items {
		l.Found(d.Kind, item)
	}
	return err
}

// Suspend returns the [Data.Lock] that switches off the items which forward mail, and lists all.
func Suspend(switchOff Action) func(context.Context, *Lockout, Data) error {
	return func(ctx context.Context, l *Lockout, d Data) error {
		items, err := d.List(ctx, l.Store, l.Account)
		for _, item := range items {
			if item.Forwards && !item.Suspended {
				failure := switchOff(ctx, l.Store, l.Account, item)
				item.Suspended = failure == nil
				err = errors.Join(err, failure)
			}
			l.Found(d.Kind, item)
		}
		return err
	}
}

// RevokeEach calls revoke for each item, and counts those that it succeeds for. An item that has gone
// meanwhile is no failure.
func RevokeEach[T any](items []T, count *int, revoke func(T) error) (err error) {
	for _, item := range items {
		if failure := revoke(item); failure == nil {
			*count++
		} else if storage.KindOf(failure) != storage.KindNotFound {
			err = errors.Join(err, failure)
		}
	}
	return err
}
