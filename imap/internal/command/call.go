package command

import (
	"trivet/imap/wire"
	"trivet/storage"
)

// Call is one command while it runs. The embedded Decoder stands at its arguments, before the space.
type Call struct {
	*wire.Decoder
	Tag  string
	Name string // in upper case: "FETCH", "UID FETCH"
	UID  bool   // numbers are UIDs, and so are those in responses
	Code string // response code of the tagged OK; may be empty
	Text string // its text; empty: "NAME completed"
	// Limit is the response code that says that not all messages were processed (RFC 9738); empty: they were
	Limit string
	// Owner is whose mailbox is appended to, read once for all messages; nil: not yet
	Owner *storage.Account
}
