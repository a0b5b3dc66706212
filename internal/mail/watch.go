package mail

import (
	"context"
	"slices"

	"trivet/storage"
)

// Watch returns a channel that receives a value after a mailbox has changed, until ctx ends. It
// watches the user's account and those that share mail with the user at the time of the call.
// Several changes may give one value.
func (u *User) Watch(ctx context.Context) <-chan struct{} {
	accounts := []int64{u.Account.ID}
	visible, _ := u.Mailboxes(ctx) // the caller's next read reports the error
	for _, b := range visible {
		accounts = append(accounts, b.AccountID)
	}
	changed := make(chan struct{}, 1)
	for _, account := range slices.Compact(accounts) {
		go forward(ctx, u.store.Watch(account, 0), changed)
	}
	return changed
}

func forward(ctx context.Context, w *storage.Watch, changed chan<- struct{}) {
	defer w.Close()
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.C:
		}
		select {
		case changed <- struct{}{}:
		default:
		}
	}
}
