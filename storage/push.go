package storage

import "trivet/storage/push"

// Types re-exported from package [push], where they are documented.
type (
	PushSubscription = push.Subscription
	PushInbox        = push.Inbox
)
