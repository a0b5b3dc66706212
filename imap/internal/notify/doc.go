// Package notify answers the IMAP command NOTIFY (RFC 5465): a client is told of what happens in
// mailboxes that are not selected, and at once of what happens in the one that is.
package notify
