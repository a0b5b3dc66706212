package queue

import "trivet/storage/directory"

// Internals for the external tests, which use a whole store.

const (
	MaxRecipient = directory.MaxRecipient
)

type (
	OldLease = oldLease
)
