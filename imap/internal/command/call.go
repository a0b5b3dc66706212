package command

import (
	"trivet/imap/wire"
	"trivet/storage"
)

// Call is a running command. The embedded Decoder is positioned at the space before its arguments.
type Call struct {
	*wire.Decoder
	Tag  string
	Name string // in upper case: "FETCH", "UID FETCH"
	UID  bool   // the command and its responses use UIDs, not sequence numbers
	Code string // response code of the tagged OK; may be empty
	Text string // text of the tagged OK; empty: "NAME completed"
	// Limit is the MESSAGELIMIT response code (RFC 9738), set if not all messages were processed.
	Limit string
	// Owner caches the owner of the mailbox being appended to.
	Owner *storage.Account
}
