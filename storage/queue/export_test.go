package queue

import "trivet/storage/directory"

// What the tests, which go through a whole store, need from inside.

const (
	MaxRecipient = directory.MaxRecipient
)

type (
	OldLease = oldLease
)
