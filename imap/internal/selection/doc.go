// Package selection keeps an IMAP client's picture of its selected mailbox.
//
// A [View] is the mailbox as the client was told it is: UIDs in the order of sequence numbers.
// Storage moves on by itself; [Selection.Poll] tells the client at the moments the protocol allows,
// which is the only way sequence numbers change. [Selection.Each] reads messages a batch at a time,
// so nothing of the database is held while a client is written to.
package selection
