// Package notify implements IMAP NOTIFY (RFC 5465), which reports events in unselected mailboxes,
// and events in the selected mailbox as they happen.
package notify
