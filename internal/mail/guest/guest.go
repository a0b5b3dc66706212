// Package guest names the user who changes a mailbox that another account has shared. The name travels
// in the context.
package guest

import "context"

// Level is the feature level from which log commands name the guest.
const Level = 14

type key struct{}

// With returns the context for a user's changes to the mailboxes of owner.
func With(ctx context.Context, user, owner int64) context.Context {
	if user == owner {
		return ctx
	}
	return context.WithValue(ctx, key{}, user)
}

// Of returns the account that a command names as its guest, or 0.
func Of(ctx context.Context) int64 {
	account, _ := ctx.Value(key{}).(int64)
	return account
}

// Layout returns the layout of a command that has a result of [Of].
func Layout(account int64) uint8 {
	if account == 0 {
		return 1
	}
	return 2
}
