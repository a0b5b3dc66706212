// Package recent gives the flag \Recent to the first session that is told of a message, and to no
// other (RFC 3501 section 2.3.2; IMAP4rev2 has no such flag).
//
// SELECT claims the messages that it finds by a command of the log, so that one session in the
// cluster gets them. Later arrivals are divided in memory among the sessions of this node, and
// claimed from the other nodes a moment later, all together: a command for each message would
// double the cost of an APPEND to the selected mailbox.
package recent
