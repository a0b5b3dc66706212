// Package selection tracks an IMAP client's view of its selected mailbox.
//
// A [View] holds the UIDs, in sequence-number order, as last reported to the client.
// [Selection.Poll] reports changes when the protocol allows, and is the only way that sequence
// numbers change. [Selection.Each] reads messages in batches, so no database connection is held
// while writing to a client.
package selection
